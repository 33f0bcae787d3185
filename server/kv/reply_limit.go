package kv

// A small transaction can read the same keys thousands of times, and a replica builds its reply while it applies the
// entry. So replies are bounded.
//
// The bound never changes what an entry does to the store. A transaction chooses its branches and checks its operations
// before the first of them runs, and no write depends on a reply. When the bound is reached, the remaining reads are
// skipped, all writes are still done, and only the Result differs. Results are in no snapshot, session or digest.
// Members of release 0.2 therefore keep the same state, and their logs replay to it. The bound counts the bytes of
// versions, not of memory, so that all replicas return the same Result, which proxies compare.

const (
	// MaxReplyBytes bounds the reply to a command in the log. It fits into one frame between members.
	MaxReplyBytes = 60 << 20
	// maxEntryReplyBytes bounds the replies to all commands of one entry, beyond minReplyBytes for each.
	maxEntryReplyBytes = 2 * MaxReplyBytes
	// minReplyBytes is available to every command, whatever the others in its entry have read.
	minReplyBytes = 64 << 10
	// MaxReadBytes bounds the reply to a transaction that only reads, not counting its largest read: that one could
	// be a request of its own, and returns each key once. It allows for 128 values of 1 MiB.
	MaxReadBytes = 128 << 20
	// pairOverhead is about what a version takes in a reply beside its key and value.
	pairOverhead = 128
)

// PairsSize is about how much memory versions take in a reply.
func PairsSize(kvs ...KeyValue) (n int64) {
	for i := range kvs {
		n += int64(pairOverhead + len(kvs[i].Key) + len(kvs[i].Value))
	}
	return n
}

// ReplySize is about how much memory the versions in a reply take.
func ReplySize(r Reply) (n int64) {
	var parts []Reply
	switch r := r.(type) {
	case *PutReply:
		if r.Prev != nil {
			n = PairsSize(*r.Prev)
		}
	case *DeleteReply:
		n = PairsSize(r.Prev...)
	case *RangeReply:
		n = PairsSize(r.KVs...)
	case *TxnReply:
		parts = r.Replies
	case *Finished:
		parts = r.Replies
	case *BatchReply:
		for _, one := range r.Results {
			n += pairOverhead + ReplySize(one.Reply)
		}
	case *Answer:
		n = PairsSize(r.KVs...)
		for _, c := range r.Changes {
			for i := range c.Events {
				n += PairsSize(c.Events[i].KV)
			}
		}
	}
	for _, one := range parts {
		n += ReplySize(one)
	}
	return n
}

// A replyBudget counts the bytes that a writer has read for replies.
type replyBudget struct {
	left  int64 // for the current command; negative once it has exceeded its limit
	entry int64 // read by the current entry
	batch int64 // read by all entries of the writer
}

// begin starts a command.
func (b *replyBudget) begin() {
	b.left = min(MaxReplyBytes, max(minReplyBytes, maxEntryReplyBytes-b.entry))
}

// note counts bytes that are not subject to the limit of a command.
func (b *replyBudget) note(bytes int64) { b.entry, b.batch = b.entry+bytes, b.batch+bytes }

// charge counts bytes of the current command. Every way to exceed the limit counts the same, so that the budget of the
// next command does not depend on whether a replica has found a version in memory.
func (b *replyBudget) charge(bytes int64) {
	if bytes > b.left {
		bytes = b.left + 1
	}
	b.left -= bytes
	b.note(bytes)
}

func (b *replyBudget) exceeded() bool { return b.left < 0 }

// end returns the reply to the current command, or tooLarge if it is incomplete.
func (b *replyBudget) end(r Reply, tooLarge error) (Reply, error) {
	if b.exceeded() {
		return nil, tooLarge
	}
	return r, nil
}

// A ReadBudget enforces MaxReadBytes for one transaction.
type ReadBudget struct{ total, largest int64 }

// Charge counts more bytes of a read, which has size bytes with them.
func (b *ReadBudget) Charge(more, size int64) error {
	if b.total, b.largest = b.total+more, max(b.largest, size); b.total-b.largest > MaxReadBytes {
		return ErrReplyTooLarge
	}
	return nil
}

// next returns how many bytes another read may have.
func (b *ReadBudget) next() int64 {
	if b.total <= MaxReadBytes {
		return NoLimit
	}
	return MaxReadBytes - (b.total - b.largest)
}
