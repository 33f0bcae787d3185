// Lines over the last hour, a chart for each measure and a line for each member.

import { fill, h, s } from './dom.js'

/** @typedef {import('./state.js').Past} Past */
/** @typedef {import('./state.js').Point} Point */

const width = 600
const height = 130
const hour = 3600
const late = 30 // seconds after which a value is no longer current
const least = 300 // seconds that a chart covers, of a member that has just begun

/**
 * A measure is null where nothing was measured.
 *
 * @typedef {(p: Point) => number | null} Measure
 */

/** @param {import('./state.js').Rate} r */
const time = (r) => (r.perSecond > 0 ? r.mean : null)

/** @type {{title: string, unit: string, of: Measure}[]} */
const charts = [
	{ title: 'Writes per second', unit: '/s', of: (p) => p.write.perSecond },
	{ title: 'Write latency', unit: ' ms', of: (p) => time(p.write) },
	{ title: 'Linearizable reads per second', unit: '/s', of: (p) => p.read.perSecond },
	{ title: 'WAL fsync latency', unit: ' ms', of: (p) => time(p.flush) },
]

/** round returns a number above n that people like to read. @param {number} n */
function round(n) {
	const power = 10 ** Math.floor(Math.log10(Math.max(n, 0.1)))
	return ([1, 2, 5, 10].find((x) => x * power >= n) ?? 10) * power
}

/** @param {number} n */
const short = (n) => (n >= 100 ? Math.round(n).toLocaleString('en') : String(Number(n.toPrecision(2))))

/**
 * path returns a line with a gap where the member did not run, or nothing was measured.
 *
 * @param {Point[]} points @param {Measure} of
 * @param {number} now @param {number} span in seconds @param {number} top
 */
function path(points, of, now, span, top) {
	let line = ''
	let before = 0
	for (const p of points) {
		const x = width * (1 - (now - p.time) / span)
		const y = of(p)
		if (x >= 0 && y !== null) {
			line += `${p.time - before > late ? 'M' : 'L'}${x.toFixed(1)} ${(height * (1 - y / top)).toFixed(1)}`
			before = p.time
		}
	}
	return line
}

/** stroke returns the classes of a line: six colours, and then the same dashed. @param {number} i */
const stroke = (i) => `line s${(i % 6) + 1}${i >= 6 ? ' dashed' : ''}`

/**
 * @param {Element} to
 * @param {Past} past
 */
export function drawPast(to, past) {
	const names = Object.keys(past).sort()
	const now = Math.max(0, ...names.map((n) => past[n]?.at(-1)?.time ?? 0))
	if (now === 0) {
		fill(to, h('p', { class: 'quiet' }, 'The first values appear ten seconds after startup.'))
		return
	}
	const first = Math.min(...names.map((n) => past[n]?.[0]?.time ?? now))
	const span = Math.min(hour, Math.max(least, now - first))
	fill(to, ...charts.map(({ title, unit, of }) => {
		const top = round(Math.max(0.1, ...names.flatMap((n) => (past[n] ?? []).map((p) => of(p) ?? 0))))
		const latest = names.map((n) => {
			const p = past[n]?.at(-1)
			const value = p && now - p.time <= late ? of(p) : null
			return value === null ? `${n}: none` : `${n} ${short(value)}${unit}`
		})
		return h('figure', null,
			h('figcaption', null, title),
			s('svg', { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', role: 'img',
				'aria-label': `${title}: now ${latest.join(', ')}` },
				s('path', { class: 'axis', d: `M0 0H${width}M0 ${height / 2}H${width}M0 ${height}H${width}` }),
				...names.map((n, i) => s('path', { class: stroke(i), d: path(past[n] ?? [], of, now, span, top) }))),
			h('div', { class: 'scale quiet', 'aria-hidden': 'true' },
				h('span', null, span === hour ? 'an hour ago' : `${Math.round(span / 60)} minutes ago`),
				h('span', null, `top: ${short(top)}${unit}`), h('span', null, 'now')),
			h('ul', { class: 'legend', 'aria-hidden': 'true' }, ...names.map((_, i) => h('li', null,
				s('svg', { viewBox: '0 0 20 8' }, s('path', { class: stroke(i), d: 'M0 4H20' })), latest[i]))))
	}))
}
