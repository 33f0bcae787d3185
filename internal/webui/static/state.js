// What the server says, as server/dashboard/state.go writes it.

/**
 * @typedef {{time: string, kind: string, text: string}} Note
 * @typedef {'critical' | 'warning' | 'advice'} Severity
 * @typedef {{severity: Severity, check: string, member?: string, text: string, fix: string}} Finding
 * @typedef {{entries: number, seconds: number}} Lag
 * @typedef {{perSecond: number, mean: number, slow: number}} Rate
 * @typedef {{time: number, write: Rate, read: Rate, flush: Rate}} Point
 *
 * @typedef {object} Member
 * @property {string} name
 * @property {string} url
 * @property {string} [error] why it does not answer; then the rest is missing
 * @property {boolean} [partitioned]
 * @property {string} [id]
 * @property {string} [version]
 * @property {string} [protocol]
 * @property {string} [leader]
 * @property {boolean} [learner]
 * @property {number} [term]
 * @property {number} [applied]
 * @property {string} [waits]
 * @property {number} [diskFree]
 * @property {number} [diskReserve]
 * @property {number} [stored]
 * @property {number} [quota]
 * @property {number} [revision]
 * @property {number} [leases]
 * @property {number} [watches]
 * @property {string[] | null} [alarms]
 * @property {Record<string, Lag> | null} [behind]
 *
 * @typedef {object} Condition
 * @property {Record<string, {state: string, actions: string[]}>} members
 * @property {{on: boolean, seconds: {done: number, failed: number}[] | null, error: string}} load
 *
 * @typedef {{zone: string, members: string[], survived: boolean, text?: string}} ZoneRow
 *
 * @typedef {object} State
 * @property {string} time
 * @property {string} level
 * @property {string} summary
 * @property {string} leader
 * @property {Member[]} members
 * @property {Finding[] | null} findings
 * @property {Note[]} notes
 * @property {Condition | null} control
 * @property {{summary: string, rows: ZoneRow[]} | null} zones
 *
 * @typedef {Record<string, Point[] | null>} Past
 * @typedef {{server: string, keys: string}} About
 */

export {}
