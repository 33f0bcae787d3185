// A worker that all tabs share. Browsers open no more than six connections to a server, so one stream is for all
// tabs.

/** @type {Set<MessagePort>} */
const tabs = new Set()

/** The newest message of each kind, for tabs that come later. @type {Map<string, string>} */
const last = new Map()

/** @type {EventSource | undefined} */
let source

/** @param {string} kind @param {string} data */
function tell(kind, data) {
	last.set(kind, data)
	for (const tab of tabs) {
		tab.postMessage({ kind, data })
	}
}

function open() {
	source?.close()
	source = new EventSource('events')
	source.onopen = () => tell('open', 'true')
	source.onerror = () => {
		tell('open', 'false')
		if (source?.readyState === EventSource.CLOSED) {
			setTimeout(open, 2000) // the server refused, and the browser does not try again by itself
		}
	}
	for (const kind of ['state', 'past']) {
		source.addEventListener(kind, (e) => tell(kind, e.data))
	}
}

const worker = /** @type {{onconnect: (e: MessageEvent) => void}} */ (/** @type {unknown} */ (globalThis))
worker.onconnect = (e) => {
	const tab = e.ports[0]
	if (!tab) {
		return
	}
	tabs.add(tab)
	for (const [kind, data] of last) {
		tab.postMessage({ kind, data })
	}
	tab.onmessage = () => { // the tab goes
		tabs.delete(tab)
		if (tabs.size === 0) {
			source?.close()
			source = undefined
			last.clear()
		}
	}
	if (!source) {
		open()
	}
}

export {}
