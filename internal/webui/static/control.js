// The fault injection controls of "althing up".

import { fill, find, h, s } from './dom.js'

/** @typedef {import('./state.js').Condition} Condition */

/** What buttons say, and what a screen reader is told when it is done. @type {Record<string, [string, string]>} */
const words = {
	stop: ['Stop', 'is stopped'],
	start: ['Start', 'starts'],
	pause: ['Pause', 'is paused'],
	resume: ['Resume', 'is running again'],
	cut: ['Partition', 'is partitioned from the other members'],
	join: ['Reconnect', 'is connected again'],
	slow: ['Slow its disk', 'has a slow disk'],
	fast: ['Restore its disk', 'has a fast disk again'],
	heal: ['Heal all', 'All faults are healed.'],
	load: ['Start the load', 'A client writes ten times a second.'],
	unload: ['Stop the load', 'The client has stopped.'],
}

/** @param {string} member @param {string} action */
async function order(member, action) {
	const done = find('done')
	done.textContent = ''
	const response = await fetch('do', { method: 'POST', body: JSON.stringify({ member, action }) })
	const said = words[action]?.[1] ?? 'Done.'
	done.textContent = !response.ok ? `The action failed: ${await response.text()}` :
		member ? `${member} ${said}.` : said
	done.className = response.ok ? 'quiet' : 'bad'
}

/** @param {string} member @param {string} action */
function button(member, action) {
	const text = words[action]?.[0] ?? action
	return h('button', { type: 'button', 'data-member': member, 'data-action': action,
		class: action === 'heal' && 'main', 'aria-label': member ? `${text}: ${member}` : text }, text)
}

/** drawLoad returns a bar for each second of the last minute. @param {Condition['load']} load */
function drawLoad(load) {
	const seconds = load.seconds ?? []
	const full = seconds.at(-2) ?? { done: 0, failed: 0 } // the last one is under way
	const text = !load.on ? 'No load.' : `Writes in the last second: ${full.done} succeeded, ${full.failed} failed.`
	const bars = seconds.flatMap((t, i) => {
		const x = i + 60 - seconds.length
		const done = Math.min(t.done, 12)
		const failed = Math.min(t.failed, 12 - done)
		return [s('rect', { class: 'done', x: x + 0.1, width: 0.8, y: 12 - done, height: done }),
			s('rect', { class: 'failed', x: x + 0.1, width: 0.8, y: 12 - done - failed, height: failed })]
	})
	return h('div', { class: 'load' },
		h('p', { id: 'load-text' }, text, load.on && load.error && h('span', { class: 'bad' }, ` ${load.error}`)),
		s('svg', { viewBox: '0 0 60 12', preserveAspectRatio: 'none', 'aria-hidden': 'true' }, ...bars))
}

/** @param {Condition | null} condition */
export function showControl(condition) {
	const card = find('control')
	if (!condition) {
		card.hidden = true
		return
	}
	if (card.hidden) {
		card.hidden = false
		find('control-body').addEventListener('click', (e) => {
			const pressed = e.target instanceof Element ? e.target.closest('button') : null
			if (pressed) {
				void order(pressed.dataset.member ?? '', pressed.dataset.action ?? '')
			}
		})
	}
	fill(find('control-body'),
		h('div', { class: 'targets' }, ...Object.keys(condition.members).sort().map((name) => {
			const m = condition.members[name]
			return h('div', { class: 'target', role: 'group', 'aria-label': name },
				h('strong', null, name), h('span', { class: m?.state ? 'tag bad' : 'tag good' }, m?.state || 'running'),
				...(m?.actions ?? []).map((a) => button(name, a)))
		})),
		h('div', { class: 'row' }, button('', condition.load.on ? 'unload' : 'load'), button('', 'heal')),
		drawLoad(condition.load))
}
