// The protocol playground and trace viewer. The server is stateless: each request carries all actions so far, and the
// response is their result.

import { h, find, fill } from './dom.js'
import { Lanes } from './lanes.js'
import { eventsOf, linesOf } from './run.js'

/** @typedef {import('./lanes.js').RunEvent} RunEvent */
/** @typedef {{do: string, node?: number, peer?: number, timer?: number, flight?: number, text?: string}} Action */
/**
 * @typedef {object} Play
 * @property {string} protocol
 * @property {number} replicas
 * @property {number} seed
 * @property {boolean} [slow]
 * @property {Action[]} actions
 * @property {number} [run]
 */
/** @typedef {{id: number, from: number, to: number, msg: string, fields: string, sent: number}} Flight */
/**
 * @typedef {object} Replica
 * @property {number} id
 * @property {number} name
 * @property {string} state
 * @property {string} role
 * @property {number} epoch
 * @property {number} leader
 * @property {number} last
 * @property {number} commit
 * @property {number} unsynced
 * @property {string} [why]
 * @property {{timer: number, due: number}[]} timers
 * @property {{to: number}[]} cut
 * @property {boolean} mines
 */
/**
 * @typedef {object} Scene
 * @property {Action[]} actions
 * @property {RunEvent[]} events
 * @property {Replica[]} replicas
 * @property {Flight[]} flights
 * @property {string[]} answers
 * @property {number} time
 * @property {string} [violation]
 * @property {string} [cannot]
 */
/**
 * @typedef {object} Subject
 * @property {string} name
 * @property {string} paper
 * @property {string} about
 * @property {string} words
 * @property {string} messages
 * @property {string[]} steps
 * @property {boolean} liars
 * @property {boolean} store
 * @property {number} [replicas] the only size of group that the protocol has
 */
/** @typedef {import('./run.js').PackedRun} RunRecord */

/** @type {Play} */
let play = { protocol: 'raft', replicas: 3, seed: 1, actions: [] }
/** @type {Subject[]} */
let subjects = []
let busy = false
/** @type {RunRecord | undefined} */
let recorded
const lanes = new Lanes(find('lanes'), (i) => void describe(i))

/**
 * @param {string} path
 * @param {unknown} [body]
 */
async function ask(path, body) {
	const answer = await fetch(path, body === undefined ? undefined : { method: 'POST', body: JSON.stringify(body) })
	if (!answer.ok) {
		throw new Error((await answer.text()).trim())
	}
	return answer.json()
}

/**
 * perform plays the actions so far and some more, and shows what came of them.
 *
 * @param {Action[]} actions
 * @param {number} [run]
 */
async function perform(actions, run = 0) {
	if (busy) {
		return
	}
	busy = true
	try {
		/** @type {Scene} */
		const scene = await ask('play', { ...play, actions, run })
		play.actions = scene.actions
		show(scene)
		const { run: _, ...kept } = play
		const link = '#' + encodeURIComponent(JSON.stringify(kept))
		history.replaceState(null, '', link.length < 30000 ? link : '#')
	} catch (e) {
		complain(String(e instanceof Error ? e.message : e))
	} finally {
		busy = false
	}
}

/** @param {string} text */
function complain(text) {
	fill(find('wrong'), text && h('p', { class: 'notice bad' }, text))
}

/** @param {number} n @param {string} noun */
function count(n, noun) {
	return `${n} ${noun}${n === 1 ? '' : 's'}`
}

/** @param {Scene} scene */
function show(scene) {
	complain(scene.violation ? `The protocol violated a guarantee: ${scene.violation}` : scene.cannot ?? '')
	const done = scene.events.findIndex((e) => e.action === scene.actions.length - 1) // and what followed by itself
	lanes.show(scene.events, scene.flights.filter((f) => f.from !== f.to), Boolean(scene.violation),
		scene.violation || done < 0 ? undefined : done)
	fill(find('now'), `${(scene.time / 1e6).toFixed(1)} ms, ${count(play.actions.length, 'step')}, ` +
		`${count(scene.flights.length, 'message')} in flight.`)
	fill(find('group'), table(['', 'role', 'term', 'leader', 'log', 'actions'], scene.replicas.map(replica)))
	fill(find('flights'), scene.flights.length === 0 ? h('p', { class: 'quiet' }, 'None.') :
		table(['from', 'to', 'message', 'actions'], scene.flights.map(flight)))
	fill(find('answers'), scene.answers.length === 0 ? h('p', { class: 'quiet' }, 'Nothing yet.') :
		h('ol', null, ...scene.answers.map((a) => h('li', { class: 'mono' }, a))))
}

/**
 * @param {string[]} names
 * @param {HTMLElement[]} rows
 */
function table(names, rows) {
	return h('table', null, h('thead', null, h('tr', null, ...names.map((n) => h('th', { scope: 'col' }, n)))),
		h('tbody', null, ...rows))
}

/**
 * act returns a button for an action.
 *
 * @param {string} text
 * @param {Action} action
 * @param {string} [name] for screen readers, if the text alone does not say it
 */
function act(text, action, name) {
	return h('button', { type: 'button', 'data-action': JSON.stringify(action), 'aria-label': name }, text)
}

/** @param {Flight} f */
function flight(f) {
	return h('tr', null, h('td', null, f.from), h('td', null, f.to),
		h('td', null, h('strong', null, f.msg), ' ', h('span', { class: 'mono quiet' }, f.fields)),
		h('td', null, act('Deliver', { do: 'deliver', flight: f.id }), ' ',
			act('Drop', { do: 'drop', flight: f.id }), ' ', act('Duplicate', { do: 'duplicate', flight: f.id })))
}

/** @param {Replica} r */
function replica(r) {
	const node = r.id
	const runs = r.state === 'runs'
	return h('tr', null,
		h('th', { scope: 'row' }, node),
		h('td', null, runs ? r.role : r.state,
			r.name === node ? null : h('div', { class: 'bad' }, `impersonates ${r.name}`)),
		h('td', { class: 'number' }, r.epoch), h('td', { class: 'number' }, r.leader || '–'),
		h('td', null, `${r.commit} of ${r.last} committed`,
			r.unsynced ? h('div', { class: 'warn' }, `${r.unsynced} not yet durable `,
				act('Sync', { do: 'sync', node }, `Sync the disk of replica ${node}`)) : null,
			r.why ? h('div', { class: 'quiet' }, r.why) : null),
		h('td', null, h('div', { class: 'row' },
			r.state === 'down' ? act('Restart', { do: 'restart', node }, `Restart replica ${node}`) :
				act('Crash', { do: 'crash', node }, `Crash replica ${node}`),
			r.state === 'paused' ? act('Resume', { do: 'resume', node }, `Resume replica ${node}`) :
				runs ? act('Pause', { do: 'pause', node }, `Pause replica ${node}`) : null,
			...(runs ? r.timers.map((t) => act(`Timer ${t.timer}`, { do: 'timeout', node, timer: t.timer },
				`Fire timer ${t.timer} of replica ${node}`)) : []),
			runs && r.mines ? act('Find a block', { do: 'seal', node }, `Have replica ${node} find a block`) : null,
			...links(r),
			runs ? h('form', { 'data-submit': node },
				h('input', { 'aria-label': `Request to replica ${node}`, value: 'put k v', name: 'text' }),
				h('button', { 'aria-label': `Submit to replica ${node}` }, 'Submit')) : null)))
}

/**
 * links returns a button for the link to each other replica.
 *
 * @param {Replica} r
 */
function links(r) {
	const all = []
	for (let to = 1; to <= play.replicas; to++) {
		if (to !== r.id) {
			const cut = r.cut.some((l) => l.to === to)
			all.push(h('button', { type: 'button', 'aria-pressed': String(cut),
				'aria-label': `Cut the link from ${r.id} to ${to}`,
				'data-action': JSON.stringify({ do: cut ? 'mend' : 'cut', peer: r.id, node: to }) }, `→${to}`))
		}
	}
	return all
}

/**
 * describe shows what an event did, what its messages mean, and which steps of the protocol name them.
 *
 * @param {number} index
 */
async function describe(index) {
	const e = lanes.events[index]
	const lines = !e ? ['Select an event to see what it did.'] :
		recorded ? await linesOf(recorded, index) : e.lines ?? []
	if (lanes.events[lanes.selected] !== e) {
		return // another one was selected meanwhile
	}
	const sent = lines.map((l) => l.match(/^ +\d+[→⇢]\d+ (\w+)/)?.[1] ?? '')
	const kinds = [...new Set([e?.msg ?? '', ...sent])].filter((k) => /^\w+$/.test(k))
	const all = [...find('about').querySelectorAll('li')]
	const named = kinds.flatMap((kind) => naming(all, kind))
	const steps = all.flatMap((li, i) => {
		const now = named.includes(li)
		li.classList.toggle('now', now)
		return now ? [' ', h('a', { href: `#${li.id}` }, `Step ${i + 1}`)] : []
	})
	fill(find('event'), ...lines.map((l) => h('pre', null, l)), ...kinds.map(meaning),
		steps.length > 0 && h('p', null, 'In the protocol:', ...steps))
}

/**
 * naming returns the steps that name a message. If none does, those that have its name as an ordinary word.
 *
 * @param {HTMLElement[]} steps
 * @param {string} kind
 */
function naming(steps, kind) {
	const [exact, loose] = ['', 'i'].map((flags) =>
		steps.filter((li) => new RegExp(`\\b${kind}s?\\b`, flags).test(li.textContent ?? '')))
	return exact.length > 0 ? exact : loose
}

/**
 * meaning returns what the protocol's table of messages says of one.
 *
 * @param {string} kind
 */
function meaning(kind) {
	const table = subjects.find((s) => s.name === play.protocol)?.messages.split('\n\n')[0] ?? ''
	const [head, ...rows] = table.replace(/\n +/g, ' ').split('\n').map((l) => l.split(/ {2,}/))
	/** @param {number} column */
	const having = (column) => rows.filter((r) => r[column]?.split(/,? /).includes(kind))
	const row = having(0)[0]
	const asked = having(head.indexOf('answered by')).map((r) => r[0])
	const named = row?.map((cell, i) => row.length === head.length ? `${head[i]}: ${cell}` : cell)
	const text = named?.slice(1).join('; ') ?? (asked.length > 0 && `answers ${asked.join(' or ')}`)
	return text && h('p', null, h('strong', null, kind), ` – ${text}`)
}

/** explain shows what the documentation of the protocol says. */
function explain() {
	const s = subjects.find((s) => s.name === play.protocol)
	fill(find('about-title'), `How ${play.protocol} works`)
	if (s) {
		fill(find('about'), h('p', null, s.about.split('\n\n')[0].replace(/^Package \w+/, s.name)),
			h('p', { class: 'quiet' }, s.paper),
			h('ol', null, ...s.steps.map((t, i) => h('li', { id: `step-${i + 1}`, tabindex: -1 }, t))),
			s.messages && h('details', null, h('summary', null, 'Messages'), h('pre', null, s.messages)),
			s.words && h('details', null, h('summary', null, 'Terms'), h('pre', null, s.words)))
	}
}

document.addEventListener('click', (e) => {
	if (e.target instanceof HTMLAnchorElement) { // the address keeps the play
		e.preventDefault()
		find(e.target.hash.slice(1)).focus()
	}
	const button = e.target instanceof Element ? e.target.closest('button') : null
	const action = button?.dataset.action
	if (action) {
		void perform([...play.actions, JSON.parse(action)])
	}
	switch (button?.dataset.do) {
		case 'step':
			return void perform(play.actions, 1)
		case 'run':
			return void perform(play.actions, 25)
		case 'back':
			return void perform(play.actions.slice(0, -1))
		case 'cause':
			return lanes.cause()
		case 'heal':
			return void perform([...play.actions, { do: 'heal' }])
	}
})

document.addEventListener('submit', (e) => {
	e.preventDefault()
	const form = /** @type {HTMLFormElement} */ (e.target)
	if (form.dataset.submit) {
		const text = String(new FormData(form).get('text'))
		void perform([...play.actions, { do: 'submit', node: Number(form.dataset.submit), text }])
		return
	}
	play = { protocol: control('protocol').value, replicas: Number(control('replicas').value), seed: play.seed + 1,
		slow: control('slow').checked, actions: [] }
	explain()
	void perform([])
})

/**
 * @param {string} id
 * @returns {HTMLInputElement}
 */
function control(id) { return /** @type {HTMLInputElement} */ (find(id)) }

/**
 * still shows a run that is over.
 *
 * @param {RunRecord} record
 */
async function still(record) {
	document.body.classList.add('still')
	play.protocol = record.header.protocol
	explain()
	const events = await eventsOf(record)
	recorded = record
	const wrong = events.findLast((e) => e.kind === 'violation')
	document.title = `${record.name}: ${record.header.protocol}, seed ${record.header.seed}`
	fill(find('title'), document.title)
	complain(wrong ? `The protocol violated a guarantee: ${wrong.note}` : '')
	lanes.show(events, [], false)
	fill(find('now'), `${events.length} events. The causal past of the selected one is highlighted.`)
}

async function start() {
	const inside = document.getElementById('record')?.textContent
	/** @type {{record: RunRecord | null, catalog: Subject[]}} */
	const data = inside ? JSON.parse(inside) : { record: await ask('run'), catalog: await ask('catalog') }
	subjects = data.catalog
	if (data.record) {
		const whole = data.record
		find('shorten').hidden = !whole.short
		control('short').addEventListener('change', () => void still(control('short').checked && whole.short || whole))
		await still(whole)
		return
	}
	fill(find('protocol'), ...subjects.map((s) => h('option', { value: s.name }, s.name)))
	if (!subjects.some((s) => s.name === play.protocol)) {
		play.protocol = subjects[0].name
	}
	if (subjects[0].replicas) {
		play.replicas = subjects[0].replicas
		control('replicas').disabled = true
	}
	if (location.hash.length > 1) {
		try {
			play = { ...play, ...JSON.parse(decodeURIComponent(location.hash.slice(1))) }
		} catch {
			complain('The link contains no valid scenario.')
		}
	}
	control('protocol').value = play.protocol
	control('replicas').value = String(play.replicas)
	control('slow').checked = Boolean(play.slow)
	explain()
	await perform(play.actions)
}

start().catch((e) => complain(`The page could not be loaded: ${e}`))
