// The dashboard of a running cluster.

import { drawPast } from './chart.js'
import { showControl } from './control.js'
import { fill, find, h } from './dom.js'
import { openKeys } from './keys.js'
import { listen } from './listen.js'

/** @typedef {import('./state.js').State} State */
/** @typedef {import('./state.js').Member} Member */

/** size formats bytes with a binary unit. @param {number} n */
function size(n) {
	const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB']
	let i = 0
	for (; n >= 1024 && i < units.length - 1; i++) {
		n /= 1024
	}
	return `${n >= 100 || i === 0 ? Math.round(n) : n.toFixed(1)} ${units[i]}`
}

const count = new Intl.NumberFormat('en')

/** replication describes a member's lag. @param {Member} m @param {Member | undefined} leader */
function replication(m, leader) {
	if (m.error) {
		return null
	}
	if (m.protocol === 'nakamoto') {
		return `at entry ${m.applied}`
	}
	if (m === leader) {
		return 'leads'
	}
	if (!leader) {
		return m.leader ? `at entry ${m.applied}` : 'knows no leader'
	}
	// A member's own index counts: a new leader does not know that of a member which it has never reached.
	const entries = Math.max(0, (leader.applied ?? 0) - (m.applied ?? 0))
	const lag = leader.behind?.[m.name]
	if (entries === 0 || (lag && lag.seconds < 1 && !m.partitioned)) {
		return 'up to date'
	}
	return `${count.format(entries)} ${entries === 1 ? 'entry' : 'entries'} behind` +
		(lag ? `, ${Math.round(lag.seconds)} s` : '')
}

/** @param {Member} m @param {Member | undefined} leader */
function role(m, leader) {
	if (m.error) {
		return h('span', { class: 'tag bad' }, 'no answer')
	}
	if (m.partitioned) {
		return h('span', { class: 'tag warn' }, 'partitioned')
	}
	if (m.protocol === 'nakamoto') {
		return h('span', { class: m.leader ? 'tag good' : 'tag warn' }, 'miner')
	}
	if (m === leader) {
		return h('span', { class: 'tag good' }, 'leader')
	}
	return h('span', { class: 'tag' }, m.learner ? 'learner' : 'follower')
}

/** @param {State} state */
function showMembers(state) {
	const led = state.members.find((m) => !m.error && m.name === state.leader)
	const head = ['Member', 'Role', 'Replication', 'Disk free', 'Data', 'Leases', 'Watches', 'Notice']
	const numbers = ['Disk free', 'Data', 'Leases', 'Watches']
	fill(find('members'),
		h('thead', null, h('tr', null,
			...head.map((t) => h('th', { scope: 'col', class: numbers.includes(t) && 'number' }, t)))),
		h('tbody', null, ...state.members.map((m) => {
			const tight = m.diskFree !== undefined && m.diskReserve !== undefined && m.diskFree < 3 * m.diskReserve
			const alarms = (m.alarms ?? []).map((a) => `alarm ${a}`)
			const notice = m.error ?? [...alarms, m.waits].filter(Boolean).join('; ')
			const number = (/** @type {Child} */ text, /** @type {string} */ kind = '') =>
				h('td', { class: `number ${kind}` }, text)
			return h('tr', null,
				h('th', { scope: 'row' },
					h('span', { class: 'name' }, m.name), h('div', { class: 'quiet mono' }, m.url)),
				h('td', null, role(m, led)),
				h('td', null, replication(m, led) ?? '–'),
				number(m.error ? '–' : size(m.diskFree ?? 0), tight ? 'bad' : ''),
				number(m.error ? '–' : size(m.stored ?? 0)),
				number(m.error ? '–' : count.format(m.leases ?? 0)),
				number(m.error ? '–' : count.format(m.watches ?? 0)),
				h('td', { class: m.error || alarms.length ? 'wide bad' : 'wide quiet' }, notice || 'nothing pending'))
		})))
}

/** @typedef {import('./dom.js').Child} Child */

const severities = { critical: 'bad', warning: 'warn', advice: '' }

/** @param {State} state */
function showFindings(state) {
	if (!state.findings) {
		return
	}
	if (state.findings.length === 0) {
		fill(find('findings'), h('p', { class: 'good' }, 'Nothing is wrong.'))
		return
	}
	fill(find('findings'), h('ul', { class: 'findings' }, ...state.findings.map((f) => h('li', null,
		h('span', { class: `tag ${severities[f.severity] ?? ''}` }, f.severity),
		h('div', null, h('p', null, f.text), h('p', { class: 'quiet' }, f.fix))))))
}

/** @param {State} state */
function showZones(state) {
	find('zones').hidden = !state.zones
	if (!state.zones) {
		return
	}
	fill(find('zones-body'), h('p', null, state.zones.summary),
		h('ul', { class: 'findings' }, ...state.zones.rows.map((z) => h('li', null,
			h('span', { class: `tag ${z.survived ? 'good' : 'warn'}` }, z.survived ? 'survived' : 'fatal'),
			h('div', null, h('p', null, `${z.zone}: ${z.members.join(', ')}`),
				h('p', { class: 'quiet' }, z.text ? `Without it, ${z.text}.` : ''))))))
}

/** @param {State} state */
function showNotes(state) {
	if (state.notes.length === 0) {
		fill(find('notes'), h('li', { class: 'quiet' }, 'Nothing yet.'))
		return
	}
	const today = new Date().toDateString()
	fill(find('notes'), ...state.notes.map((n) => {
		const at = new Date(n.time)
		const text = at.toDateString() === today ? at.toLocaleTimeString() : at.toLocaleString()
		return h('li', { class: n.kind }, h('time', { datetime: n.time }, text), h('span', null, n.text))
	}))
}

/** @param {State} state */
function show(state) {
	const summary = find('summary')
	summary.className = `notice ${state.level}`
	fill(summary, state.summary)
	document.title = state.level === 'good' ? 'Althing' : `${state.level === 'bad' ? 'Down' : 'Warning'} · Althing`
	showControl(state.control)
	showMembers(state)
	showZones(state)
	showFindings(state)
	showNotes(state)
}

/** view shows the part of the page that the address names. */
function view() {
	const name = location.hash === '#keys' ? 'keys' : 'cluster'
	for (const v of ['cluster', 'keys']) {
		find(v).hidden = v !== name
	}
	for (const a of document.querySelectorAll('nav a')) {
		if (a.getAttribute('href') === `#${name}`) {
			a.setAttribute('aria-current', 'page')
		} else {
			a.removeAttribute('aria-current')
		}
	}
	if (name === 'keys') {
		openKeys(find('keys'))
	}
}

/** themes lets the visitor choose light or dark, until the browser is closed. */
function themes() {
	const button = find('theme')
	const all = ['system', 'light', 'dark']
	const use = (/** @type {string} */ theme) => {
		document.documentElement.dataset.theme = theme
		button.textContent = `Theme: ${theme}`
		sessionStorage.setItem('theme', theme)
	}
	use(sessionStorage.getItem('theme') ?? 'system')
	button.addEventListener('click', () => {
		const now = document.documentElement.dataset.theme ?? 'system'
		use(all[(all.indexOf(now) + 1) % all.length] ?? 'system')
	})
}

async function start() {
	themes()
	const answer = await fetch('about')
	if (!answer.ok) {
		const note = find('connection')
		note.hidden = false
		note.textContent = await answer.text()
		return
	}
	/** @type {import('./state.js').About} */
	const about = await answer.json()
	find('served').textContent = about.server ? `as ${about.server} sees it` : 'on this machine'
	const keys = find('to-keys')
	if (about.keys === '') {
		keys.remove()
	} else if (about.keys !== '.') { // they have the rights of the API, which answers there
		keys.setAttribute('href', `${about.keys}#keys`)
	}
	addEventListener('hashchange', view)
	view()
	listen((kind, data) => {
		if (kind === 'state') {
			show(/** @type {State} */ (data))
		} else if (kind === 'past') {
			drawPast(find('past'), /** @type {import('./state.js').Past} */ (data))
		} else {
			const note = find('connection')
			note.hidden = data === true
			note.textContent = data === true ? '' : 'The server of this page does not answer. ' +
				'The data shown are stale; try the dashboard of another member.'
		}
	})
}

await start()
