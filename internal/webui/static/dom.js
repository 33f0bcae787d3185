// What all pages need to build their elements.

/**
 * @typedef {Node | string | number | null | undefined | false} Child
 */

/**
 * h creates an element. Strings among the children become text, never markup. Names that begin with "on" are listeners,
 * and values of false, null and undefined leave an attribute out.
 *
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Record<string, unknown> | null} [attributes]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, attributes, ...children) {
	const element = document.createElement(tag)
	set(element, attributes)
	element.append(...present(children))
	return element
}

/**
 * s creates an element of SVG, with the same rules as h.
 *
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag
 * @param {Record<string, unknown> | null} [attributes]
 * @param {...Child} children
 * @returns {SVGElementTagNameMap[K]}
 */
export function s(tag, attributes, ...children) {
	const element = document.createElementNS('http://www.w3.org/2000/svg', tag)
	set(element, attributes)
	element.append(...present(children))
	return element
}

/**
 * @param {Element} element
 * @param {Record<string, unknown> | null} [attributes]
 */
function set(element, attributes) {
	for (const [name, value] of Object.entries(attributes ?? {})) {
		if (name.startsWith('on')) {
			element.addEventListener(name.slice(2), /** @type {EventListener} */ (value))
		} else if (value !== false && value !== null && value !== undefined) {
			element.setAttribute(name, value === true ? '' : String(value))
		}
	}
}

/**
 * @param {Child[]} children
 * @returns {(Node | string)[]}
 */
function present(children) {
	return children.filter((c) => c !== null && c !== undefined && c !== false)
		.map((c) => (c instanceof Node ? c : String(c)))
}

/**
 * find returns the element with an ID, which the page has.
 *
 * @param {string} id
 * @returns {HTMLElement}
 */
export function find(id) {
	const element = document.getElementById(id)
	if (!element) {
		throw new Error(`the page has no element ${id}`)
	}
	return element
}

/**
 * fill gives an element new children, unless it has the same ones already: so a focus and a selection stay where they
 * are, and a screen reader reads only what changed.
 *
 * @param {Element} element
 * @param {...Child} children
 */
export function fill(element, ...children) {
	const next = document.createElement('div')
	next.append(...present(children))
	adapt(element, next)
}

/**
 * adapt makes the children of an element equal to those of another one, and keeps what it can.
 *
 * @param {Element} element
 * @param {Element} next
 */
function adapt(element, next) {
	const wanted = [...next.childNodes]
	wanted.forEach((child, i) => {
		const old = element.childNodes[i]
		if (!old) {
			element.append(child)
		} else if (old.isEqualNode(child)) {
			return
		} else if (old instanceof Element && child instanceof Element && alike(old, child)) {
			for (const a of [...old.attributes]) {
				if (!child.hasAttribute(a.name)) {
					old.removeAttribute(a.name)
				}
			}
			for (const a of [...child.attributes]) {
				if (old.getAttribute(a.name) !== a.value) {
					old.setAttribute(a.name, a.value)
				}
			}
			adapt(old, child)
		} else {
			old.replaceWith(child)
		}
	})
	while (element.childNodes.length > wanted.length) {
		element.lastChild?.remove()
	}
}

/**
 * alike reports whether one element can become the other. Listeners do not move, so elements that have any carry a
 * data-key that says what they do.
 *
 * @param {Element} a
 * @param {Element} b
 */
function alike(a, b) {
	return a.tagName === b.tagName && a.getAttribute('data-key') === b.getAttribute('data-key')
}
