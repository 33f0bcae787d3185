// Connects a tab to the stream of server-sent events.

/** @typedef {(kind: string, data: unknown) => void} Listener */

/**
 * listen calls back for each message: "state", "past", and "open" when the connection comes or goes.
 *
 * @param {Listener} listener
 */
export function listen(listener) {
	/** @param {string} kind @param {string} data */
	const heard = (kind, data) => listener(kind, JSON.parse(data))
	if (!('SharedWorker' in window)) { // some browsers of phones: they have a stream for each tab
		const source = new EventSource('events')
		source.onopen = () => listener('open', true)
		source.onerror = () => listener('open', false)
		for (const kind of ['state', 'past']) {
			source.addEventListener(kind, (e) => heard(kind, e.data))
		}
		return
	}
	const join = () => {
		const worker = new SharedWorker('stream.js', { type: 'module', name: 'events' })
		worker.port.onmessage = (e) => heard(e.data.kind, e.data.data)
		addEventListener('pagehide', () => worker.port.postMessage('gone'), { once: true })
	}
	join()
	addEventListener('pageshow', (e) => e.persisted && join()) // back from the browser's cache
}
