// A recorded run, from the compact form in which it comes: see packedRun in package playground.

/**
 * @typedef {object} PackedRun
 * @property {string} name
 * @property {{protocol: string, seed: number}} header
 * @property {Omit<import('./lanes.js').RunEvent, 'seq' | 't'>[]} shapes
 * @property {string} rows
 * @property {string[]} chunks
 * @property {number} chunkEvents
 * @property {PackedRun | null} short
 */

/** @param {string} text JSON, compressed with gzip, in base64 */
function unpack(text) {
	const raw = atob(text)
	const bytes = new Uint8Array(raw.length)
	for (let i = 0; i < raw.length; i++) {
		bytes[i] = raw.charCodeAt(i)
	}
	return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))).json()
}

/**
 * eventsOf returns what is drawn of a run.
 *
 * @param {PackedRun} run
 * @returns {Promise<import('./lanes.js').RunEvent[]>}
 */
export async function eventsOf(run) {
	/** @type {number[]} */
	const rows = await unpack(run.rows)
	const events = []
	for (let i = 0, seq = 1, t = 0; i < rows.length; i += 3, seq++) {
		const { kind, node, from, to, msg, timer, commits, note } = run.shapes[rows[i]]
		t += rows[i + 1]
		events.push({ seq, t, sent: rows[i + 2] && seq - rows[i + 2], kind, node, from, to, msg, timer, commits, note })
	}
	return events
}

/**
 * linesOf returns the description of one event of a run.
 *
 * @param {PackedRun} run
 * @param {number} index
 * @returns {Promise<string[]>}
 */
export async function linesOf(run, index) {
	return (await unpack(run.chunks[Math.floor(index / run.chunkEvents)]))[index % run.chunkEvents]
}
