// Keys with their history, and leases. All comes from the API that other clients use, with the rights of whoever logs
// in.

import { h } from './dom.js'

/**
 * @typedef {object} KV
 * @property {string} key in base64, like the value
 * @property {string} [value]
 * @property {string} create_revision
 * @property {string} mod_revision
 * @property {string} version
 * @property {string} [lease]
 *
 * @typedef {{kvs?: KV[], count?: string, header: {revision: string}}} Range
 */

const most = 100 // keys of a list
const step = 10 // versions that one press of a button brings
const longest = 1 << 16 // bytes of a value that are shown

/** The token of whoever has logged in. It is gone when the tab is. */
let token = ''

/** @param {Uint8Array} bytes */
const base64 = (bytes) => btoa(Array.from(bytes, (b) => String.fromCharCode(b)).join(''))

/** @param {string} text */
const bytesOf = (text) => Uint8Array.from(atob(text), (c) => c.charCodeAt(0))

/** encode returns text as the API takes it. @param {string} text */
const encode = (text) => base64(new TextEncoder().encode(text))

/** readable returns bytes as text, or as hexadecimal digits if they are none. @param {string} [data] */
function readable(data) {
	const all = bytesOf(data ?? '')
	const bytes = all.subarray(0, longest)
	const rest = all.length > longest ? ` … and ${all.length - longest} bytes more` : ''
	try {
		return new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: rest !== '' }) + rest
	} catch {
		return Array.from(bytes, (b) => b.toString(16).padStart(2, '0')).join(' ') + rest
	}
}

/** next returns the end of the keys that begin with a prefix. @param {string} prefix */
function next(prefix) {
	const bytes = new TextEncoder().encode(prefix)
	for (let i = bytes.length - 1; i >= 0; i--) {
		const b = bytes[i] ?? 0
		if (b < 255) {
			const end = bytes.slice(0, i + 1)
			end[i] = b + 1
			return base64(end)
		}
	}
	return base64(new Uint8Array(1)) // all keys
}

class Refused extends Error {}

/**
 * @param {string} method
 * @param {object} request
 * @returns {Promise<any>}
 */
async function call(method, request) {
	const response = await fetch(`../v3/${method}`, { method: 'POST', body: JSON.stringify(request),
		headers: token ? { Authorization: token } : {} })
	const text = await response.text()
	if (response.ok) {
		return JSON.parse(text)
	}
	let message = text
	try {
		message = JSON.parse(text).message ?? text
	} catch {
		// It is text for people.
	}
	if (/user name is empty|invalid auth token|token is not provided/.test(message)) {
		token = ''
		throw new Refused(message)
	}
	throw new Error(message)
}

/** field returns an input with its label. @param {string} label @param {Record<string, unknown>} attributes */
function field(label, attributes) {
	return h('label', null, label, h('input', { autocomplete: 'off', spellcheck: 'false', ...attributes }))
}

/** @type {Element | undefined} */
let open

/** openKeys shows the keys, and asks for a login if the API does. @param {Element} to */
export function openKeys(to) {
	if (open === to && token) {
		return
	}
	open = to
	void list(to, '')
}

/** @param {Element} to @param {string} said */
function login(to, said) {
	const status = h('p', { role: 'status', class: 'bad' }, said)
	const form = h('form', { class: 'row' }, field('User', { name: 'name', required: true, autocomplete: 'username' }),
		field('Password', { name: 'password', type: 'password', autocomplete: 'current-password' }),
		h('button', { class: 'main' }, 'Log in'))
	form.addEventListener('submit', async (e) => {
		e.preventDefault()
		const data = new FormData(form)
		try {
			token = (await call('auth/authenticate', { name: data.get('name'), password: data.get('password') })).token
			await list(to, '')
		} catch (error) {
			status.textContent = `You are not logged in: ${/** @type {Error} */ (error).message}`
		}
	})
	to.replaceChildren(h('section', { class: 'card' }, h('h2', null, 'Log in to see keys'),
		h('p', { class: 'quiet' }, 'Authentication is enabled. You see what your user may read.'), form, status))
	form.querySelector('input')?.focus()
}

/** @param {Element} to @param {string} prefix */
async function list(to, prefix) {
	/** @type {Range} */
	let found
	try {
		found = await call('kv/range', { key: encode(prefix) || base64(new Uint8Array(1)), range_end: next(prefix),
			limit: most, keys_only: true })
	} catch (error) {
		if (error instanceof Refused) {
			login(to, '')
			return
		}
		found = { header: { revision: '0' } }
		show(to, prefix, found, /** @type {Error} */ (error).message)
		return
	}
	show(to, prefix, found, '')
}

/** @param {Element} to @param {string} prefix @param {Range} found @param {string} problem */
function show(to, prefix, found, problem) {
	const detail = h('section', { class: 'card', 'aria-label': 'Key', 'aria-live': 'polite' },
		h('p', { class: 'quiet' }, 'Choose a key to see its value and history.'))
	const all = Number(found.count ?? 0)
	const keys = found.kvs ?? []
	const said = problem || (all === 0 ? 'No key has that prefix.' : `${all} ${all === 1 ? 'key' : 'keys'}` +
		(keys.length < all ? `, the first ${keys.length} of them here` : '') + `, at revision ${found.header.revision}`)
	const form = h('form', { class: 'row', role: 'search' },
		field('Key prefix', { name: 'prefix', value: prefix }), h('button', null, 'Show'))
	form.addEventListener('submit', (e) => {
		e.preventDefault()
		void list(to, String(new FormData(form).get('prefix')))
	})
	const names = h('ul', { class: 'list' }, ...keys.map((kv) => h('li', null,
		h('button', { type: 'button', 'aria-pressed': 'false', onclick: (/** @type {Event} */ e) => {
			for (const b of names.querySelectorAll('button')) {
				b.setAttribute('aria-pressed', String(b === e.currentTarget))
			}
			void history(detail, kv.key)
		} }, readable(kv.key)))))
	const leases = h('section', { class: 'card' }, h('h2', null, 'Leases'))
	to.replaceChildren(h('div', { class: 'keys' }, h('section', { class: 'card' }, h('h2', null, 'Keys'), form,
		h('p', { role: 'status', class: problem ? 'bad' : 'quiet' }, said), names), detail), leases)
	void showLeases(leases)
}

/** history shows the value of a key, and those before it. @param {Element} to @param {string} key */
async function history(to, key) {
	const versions = h('ol', { class: 'versions' })
	const more = h('button', { type: 'button' }, 'Show the previous version')
	const said = h('p', { class: 'quiet' })
	let revision = '0' // the current one
	const load = async (/** @type {number} */ n) => {
		for (; n > 0; n--) {
			/** @type {Range} */
			const found = await call('kv/range', { key, revision })
			const kv = found.kvs?.[0]
			if (!kv) {
				said.textContent = 'The key was deleted.'
				more.remove()
				return
			}
			const lease = kv.lease && kv.lease !== '0' && `, lease ${BigInt(kv.lease).toString(16)}`
			versions.append(h('li', null,
				h('p', { class: 'quiet' }, `Version ${kv.version}, revision ${kv.mod_revision}`, lease),
				h('pre', { class: 'value', tabindex: 0 }, readable(kv.value))))
			if (kv.version === '1') {
				said.textContent = `It was created in revision ${kv.create_revision}.`
				more.remove()
				return
			}
			revision = String(BigInt(kv.mod_revision) - 1n)
		}
	}
	const safely = async (/** @type {number} */ n) => {
		try {
			await load(n)
		} catch (error) {
			said.textContent = `No earlier version is available: ${/** @type {Error} */ (error).message}`
			more.remove()
		}
	}
	more.addEventListener('click', () => void safely(step))
	to.replaceChildren(h('h2', { class: 'mono' }, readable(key)), versions, more, said)
	await safely(1)
}

/** @param {Element} to */
async function showLeases(to) {
	try {
		/** @type {{leases?: {ID: string}[]}} */
		const found = await call('lease/leases', {})
		const all = found.leases ?? []
		/** @type {{ID: string, TTL: string, grantedTTL: string, keys?: string[]}[]} */
		const details = await Promise.all(
			all.slice(0, 50).map((l) => call('lease/timetolive', { ID: l.ID, keys: true })))
		if (details.length === 0) {
			to.append(h('p', { class: 'quiet' }, 'There are none.'))
			return
		}
		to.append(h('div', { class: 'scrolls', tabindex: 0, role: 'region', 'aria-label': 'Leases' }, h('table', null,
			h('thead', null, h('tr', null, ...['Lease', 'Ends in', 'Keys'].map((t) => h('th', { scope: 'col' }, t)))),
			h('tbody', null, ...details.map((l) => h('tr', null,
				h('th', { scope: 'row', class: 'mono' }, BigInt(l.ID).toString(16)),
				h('td', null, `${l.TTL} of ${l.grantedTTL} s`),
				h('td', { class: 'mono' }, (l.keys ?? []).map(readable).join(', ') || 'none')))))))
		if (all.length > details.length) {
			to.append(h('p', { class: 'quiet' }, `The first ${details.length} of ${all.length}.`))
		}
	} catch (error) {
		to.append(h('p', { class: 'quiet' }, `You may not see them: ${/** @type {Error} */ (error).message}`))
	}
}

