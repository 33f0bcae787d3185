package node

import "althing/process"

// A peerUsage counts the bytes that each member has waiting in a queue of a Byzantine fault-tolerant node. A member
// that has used up its quota is blocked or refused, so it can neither exhaust memory nor starve the others.
type peerUsage map[process.ID]int

// A quota bounds the usage of one member, which may exceed it by one message.
type quota struct{ bytes, messages int }

var (
	// groupQuota is for the inbox of a group: room for several batches in one turn.
	groupQuota = quota{bytes: 16 << 20, messages: maxInbox / 4}
	// leaderlessQuota is for the inbox of a store, whose messages are small.
	leaderlessQuota = quota{bytes: 1 << 20, messages: 256}
	// bulkQuota is for messages that wait to be verified: twice what an honest member has in flight.
	bulkQuota = quota{bytes: 2 * largeInFlightBytes, messages: 32}
	// questionQuota is for the questions that are being answered.
	questionQuota = quota{bytes: 16 << 20, messages: maxQuestions / 16}
)

// cost returns what a message counts for. A small one costs more than its size, which bounds their number.
func (q quota) cost(size int) int { return max(size, q.bytes/q.messages) }

// full reports whether a member has used up its quota.
func (b peerUsage) full(from process.ID, q quota) bool { return b[from] >= q.bytes }

// add counts a message of a member.
func (b *peerUsage) add(from process.ID, size int, q quota) {
	if *b == nil {
		*b = peerUsage{}
	}
	(*b)[from] += q.cost(size)
}

// remove undoes add.
func (b peerUsage) remove(from process.ID, size int, q quota) { b[from] -= q.cost(size) }
