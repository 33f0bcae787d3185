// The picture of a run: a lane for each replica, an event in each row, and messages as arrows between them. Only the
// rows that can be seen are drawn, so a run may have any length.

/**
 * @typedef {object} RunEvent
 * @property {number} seq
 * @property {number} t time in nanoseconds
 * @property {string} kind
 * @property {number} [node]
 * @property {number} [from]
 * @property {number} [to]
 * @property {string} [msg]
 * @property {number} [timer]
 * @property {number} [sent] number of the event in which the message left
 * @property {string} [role]
 * @property {{kind: string}[]} [effects]
 * @property {boolean} [commits] in place of the effects
 * @property {string} [note]
 * @property {string[]} [lines] in words
 * @property {number} [action]
 */

/** @typedef {{from: number, to: number, msg: string, sent: number}} Flying */
/**
 * @typedef {object} Arrow
 * @property {number} top
 * @property {number} bottom
 * @property {number} from
 * @property {number} to
 * @property {'came' | 'lost' | 'flies'} kind
 */

const rowHeight = 24
const headHeight = 26
const timeWidth = 74
const maxHeight = 8e6 // pixels: browsers cut off elements that are a few times as high
const block = 64 // rows that share a list of the arrows that cross them

/** Lanes draws a run into an element that scrolls. */
export class Lanes {
	/**
	 * @param {HTMLElement} place
	 * @param {(index: number) => void} chosen is told which event was selected
	 */
	constructor(place, chosen) {
		this.place = place
		this.chosen = chosen
		this.canvas = document.createElement('canvas')
		this.canvas.setAttribute('aria-hidden', 'true')
		this.space = document.createElement('div')
		place.replaceChildren(this.canvas, this.space)
		/** @type {RunEvent[]} */
		this.events = []
		/** @type {Arrow[][]} */
		this.blocks = []
		/** @type {Uint8Array} */
		this.past = new Uint8Array() // 1 for each event that led to the selected one
		/** @type {Record<string, string> | undefined} */
		this.ink = undefined
		this.replicas = 0
		this.selected = -1
		this.stretch = 1 // pixels of the picture for each that is scrolled
		this.wrong = false
		this.drawn = false
		place.addEventListener('scroll', () => this.redraw())
		place.addEventListener('keydown', (e) => this.key(e))
		this.canvas.addEventListener('click', (e) => {
			this.select(Math.floor((e.offsetY - headHeight + this.top()) / rowHeight))
		})
		new ResizeObserver(() => this.redraw()).observe(place)
		matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => {
			this.ink = undefined
			this.redraw()
		})
	}

	/**
	 * show takes the events of a run, and the messages that are on their way after it.
	 *
	 * @param {RunEvent[]} events
	 * @param {Flying[]} flying
	 * @param {boolean} wrong whether the last event broke a promise
	 * @param {number} [select] the event that is selected; else the last
	 */
	show(events, flying, wrong, select = events.length - 1) {
		const grown = events.length >= this.events.length
		this.events = events
		this.wrong = wrong
		this.replicas = 0
		this.blocks = Array.from({ length: Math.ceil(events.length / block) + 1 }, () => [])
		events.forEach((e, i) => {
			this.replicas = Math.max(this.replicas, e.node ?? 0, e.from ?? 0, e.to ?? 0)
			if ((e.kind === 'deliver' || e.kind === 'drop') && e.from) {
				const to = e.node || e.to || 0
				if (to !== e.from) {
					this.add({ top: (e.sent || i) - 1, bottom: i, from: e.from, to,
						kind: e.kind === 'deliver' ? 'came' : 'lost' })
				}
			}
		})
		for (const f of flying) {
			this.add({ top: f.sent - 1, bottom: events.length, from: f.from, to: f.to, kind: 'flies' })
		}
		this.fit()
		if (grown) {
			this.place.scrollTop = this.place.scrollHeight
		}
		this.select(select)
	}

	/** fit makes room to scroll through all events. */
	fit() {
		const hidden = Math.max(headHeight + (this.events.length + 2) * rowHeight - this.place.clientHeight, 0)
		this.stretch = Math.max(hidden / maxHeight, 1)
		this.canvas.style.height = `${this.place.clientHeight}px`
		this.space.style.height = `${hidden / this.stretch}px`
	}

	/** top returns how many pixels of the picture are above what can be seen. */
	top() { return this.place.scrollTop * this.stretch }

	/** cause selects the sending of the selected event's message, or else the last event that led to it. */
	cause() {
		if (this.selected > 0) {
			const sent = this.events[this.selected].sent
			this.select(sent ? sent - this.events[0].seq : this.past.lastIndexOf(1, this.selected - 1))
		}
	}

	/** colours returns those of the style sheet, whose variables a canvas does not know. */
	colours() {
		const probe = this.place.appendChild(document.createElement('i'))
		const all = ['text', 'quiet', 'line', 'accent', 'bad', 'good', 'card', 'raised'].map((name) => {
			probe.style.color = `var(--${name})`
			return [name, getComputedStyle(probe).color]
		})
		probe.remove()
		return /** @type {Record<string, string>} */ (Object.fromEntries(all))
	}

	/** @param {Arrow} a */
	add(a) {
		for (let b = Math.floor(Math.max(a.top, 0) / block); b <= Math.floor(a.bottom / block); b++) {
			this.blocks[b]?.push(a)
		}
	}

	/** @param {KeyboardEvent} e */
	key(e) {
		const page = Math.floor(this.place.clientHeight / rowHeight) - 2
		const by = { ArrowUp: -1, ArrowDown: 1, PageUp: -page, PageDown: page, Home: -Infinity, End: Infinity }[e.key]
		if (by !== undefined) {
			e.preventDefault()
			this.select(Math.min(Math.max(this.selected + by, 0), this.events.length - 1))
		}
	}

	/** @param {number} index */
	select(index) {
		if (index >= this.events.length || index < 0 && this.events.length > 0) {
			return
		}
		this.selected = index
		this.past = causes(this.events, index)
		const top = index * rowHeight
		const view = this.place.clientHeight - headHeight - rowHeight
		if (top < this.top()) {
			this.place.scrollTop = top / this.stretch
		} else if (top > this.top() + view) {
			this.place.scrollTop = (top - view) / this.stretch
		}
		this.chosen(index)
		this.redraw()
	}

	redraw() {
		if (!this.drawn) {
			this.drawn = true
			requestAnimationFrame(() => {
				this.drawn = false
				this.draw()
			})
		}
	}

	draw() {
		const width = this.place.clientWidth
		const height = this.place.clientHeight
		const scale = devicePixelRatio
		const c = this.canvas.getContext('2d')
		if (!c || !width) {
			return
		}
		if (this.canvas.width !== Math.floor(width * scale) || this.canvas.height !== Math.floor(height * scale)) {
			this.canvas.width = width * scale
			this.canvas.height = height * scale
			this.canvas.style.width = `${width}px`
			this.fit()
		}
		const style = getComputedStyle(this.place)
		const ink = this.ink ??= this.colours()
		c.setTransform(scale, 0, 0, scale, 0, 0)
		c.clearRect(0, 0, width, height)
		c.font = `12px ${style.fontFamily}`
		c.textBaseline = 'middle'
		const top = this.top()
		const lane = (width - timeWidth) / Math.max(this.replicas, 1)
		/** @param {number} id */
		const x = (id) => timeWidth + (id - 0.75) * lane
		/** @param {number} i */
		const y = (i) => headHeight + (i + 0.5) * rowHeight - top
		const first = Math.max(Math.floor(top / rowHeight) - 1, 0)
		const last = Math.min(first + Math.ceil(height / rowHeight) + 2, this.events.length)
		this.backdrop(c, ink, width, height, x, y)
		/** @type {Set<Arrow>} */
		const arrows = new Set()
		for (let b = Math.floor(first / block); b <= Math.floor(last / block); b++) {
			this.blocks[b]?.forEach((a) => arrows.add(a))
		}
		for (const a of arrows) {
			this.arrow(c, ink, a, x, y)
		}
		for (let i = first; i < last; i++) {
			this.event(c, ink, i, x, y(i), width)
		}
		c.fillStyle = ink.card
		c.fillRect(0, 0, width, headHeight)
		c.fillStyle = ink.text
		c.textAlign = 'center'
		for (let id = 1; id <= this.replicas; id++) {
			c.fillText(lane < 70 ? String(id) : `replica ${id}`, x(id), headHeight / 2)
		}
	}

	/**
	 * @param {CanvasRenderingContext2D} c
	 * @param {Record<string, string>} ink
	 * @param {number} width
	 * @param {number} height
	 * @param {(id: number) => number} x
	 * @param {(i: number) => number} y
	 */
	backdrop(c, ink, width, height, x, y) {
		c.fillStyle = ink.raised
		c.fillRect(0, y(this.selected) - rowHeight / 2, width, rowHeight)
		c.strokeStyle = ink.line
		c.lineWidth = 1
		for (let id = 1; id <= this.replicas; id++) {
			c.beginPath()
			c.moveTo(x(id), headHeight)
			c.lineTo(x(id), height)
			c.stroke()
		}
	}

	/**
	 * @param {CanvasRenderingContext2D} c
	 * @param {Record<string, string>} ink
	 * @param {Arrow} a
	 * @param {(id: number) => number} x
	 * @param {(i: number) => number} y
	 */
	arrow(c, ink, a, x, y) {
		const led = this.past[a.bottom]
		c.strokeStyle = c.fillStyle = a.kind === 'lost' ? ink.bad : led ? ink.accent : ink.quiet
		c.globalAlpha = led || a.kind !== 'came' ? 1 : 0.45
		c.setLineDash(a.kind === 'flies' ? [4, 4] : [])
		const [x1, y1, x2, y2] = [x(a.from), y(a.top), x(a.to), y(a.bottom)]
		c.beginPath()
		c.moveTo(x1, y1)
		c.lineTo(x2, y2)
		c.stroke()
		c.setLineDash([])
		const angle = Math.atan2(y2 - y1, x2 - x1)
		c.beginPath()
		c.moveTo(x2, y2)
		c.lineTo(x2 - 8 * Math.cos(angle - 0.4), y2 - 8 * Math.sin(angle - 0.4))
		c.lineTo(x2 - 8 * Math.cos(angle + 0.4), y2 - 8 * Math.sin(angle + 0.4))
		c.fill()
		c.globalAlpha = 1
	}

	/**
	 * @param {CanvasRenderingContext2D} c
	 * @param {Record<string, string>} ink
	 * @param {number} i
	 * @param {(id: number) => number} x
	 * @param {number} y
	 * @param {number} width
	 */
	event(c, ink, i, x, y, width) {
		const e = this.events[i]
		const wrong = this.wrong && i === this.events.length - 1 || e.kind === 'violation'
		const at = e.node || e.to || 0
		c.globalAlpha = this.past[i] || wrong ? 1 : 0.6
		c.fillStyle = ink.quiet
		c.textAlign = 'right'
		c.fillText(e.t < 1e9 ? `${(e.t / 1e6).toFixed(1)} ms` : `${(e.t / 1e9).toFixed(3)} s`, timeWidth - 10, y)
		c.fillStyle = wrong || ['crash', 'drop', 'cut', 'losedisk', 'flushfail'].includes(e.kind) ? ink.bad :
			e.commits || e.effects?.some((f) => f.kind === 'Commit' || f.kind === 'Answer') ? ink.good : ink.accent
		if (at) {
			c.beginPath()
			c.arc(x(at), y, wrong ? 7 : 4, 0, 7)
			c.fill()
		}
		c.fillStyle = wrong ? ink.bad : ink.text
		c.textAlign = 'left'
		const text = label(e) // it has the row to itself, and stands left of its lane if the right has no room
		const size = c.measureText(text).width
		const left = !at ? timeWidth : x(at) + 11 + size > width ? x(at) - 11 - size : x(at) + 11
		c.strokeStyle = i === this.selected ? ink.raised : ink.card // so that no arrow strikes it out
		c.lineWidth = 4
		c.lineJoin = 'round'
		c.strokeText(text, left, y)
		c.fillText(text, left, y)
		c.globalAlpha = 1
	}
}

/**
 * label says in a word or two what an event is.
 *
 * @param {RunEvent} e
 */
function label(e) {
	switch (e.kind) {
		case 'deliver':
			return e.from === e.node ? `own ${e.msg}` : e.msg ?? ''
		case 'drop':
			return `lost: ${e.msg}`
		case 'timeout':
			return `timer ${e.timer ?? ''}`
		case 'sync':
			return 'disk wrote'
	}
	return e.kind
}

/**
 * causes returns the events without which one could not have happened as it did: those before it at the same replica,
 * and the sending of the messages that came there. A violation is at no replica: any event before it may be a cause.
 *
 * @param {RunEvent[]} events numbered without a gap
 * @param {number} index
 */
export function causes(events, index) {
	const past = new Uint8Array(events.length)
	/** @type {Set<number | undefined>} */
	const replicas = new Set()
	past[index] = 1
	if (events[index]?.kind === 'violation') {
		return past.fill(1, 0, index)
	}
	for (let i = index; i >= 0; i--) {
		const e = events[i]
		if (past[i] || replicas.has(e.node)) {
			past[i] = 1
			if (e.node) {
				replicas.add(e.node)
			}
			if (e.sent) {
				past[e.sent - events[0].seq] = 1
			}
		}
	}
	return past
}
