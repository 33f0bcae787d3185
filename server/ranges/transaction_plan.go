package ranges

import (
	"slices"

	"althing/server/kv"
)

// A txnPlan is a flattened transaction. Its comparisons and operations are numbered, so that each range can be given
// those for its keys, and the reply can be assembled from theirs.
type txnPlan struct {
	compares []*kv.Compare
	ops      []kv.Op // none is a *kv.Txn
	root     branch
	bare     bool // it was made of an operation that is no transaction

	outcomes []kv.Outcome // of compares
	replies  []kv.Reply   // of ops, as far as they were chosen
}

// A branch is a transaction within a program, or one operation.
type branch struct {
	op        int   // position in ops; less than 0: it is a transaction
	compares  []int // positions
	then, els []branch
}

func planTxn(op kv.Op) *txnPlan {
	t, ok := op.(*kv.Txn)
	if !ok {
		t = &kv.Txn{Then: []kv.Op{op}}
	}
	p := &txnPlan{bare: !ok}
	p.root = p.add(t)
	p.outcomes, p.replies = make([]kv.Outcome, len(p.compares)), make([]kv.Reply, len(p.ops))
	return p
}

func (p *txnPlan) add(op kv.Op) branch {
	t, ok := op.(*kv.Txn)
	if !ok {
		p.ops = append(p.ops, op)
		return branch{op: len(p.ops) - 1}
	}
	b := branch{op: -1}
	for i := range t.Compare {
		b.compares, p.compares = append(b.compares, len(p.compares)), append(p.compares, &t.Compare[i])
	}
	for _, in := range t.Then {
		b.then = append(b.then, p.add(in))
	}
	for _, in := range t.Else {
		b.els = append(b.els, p.add(in))
	}
	return b
}

// taken returns the branches that the outcomes choose, and whether all comparisons hold.
func (p *txnPlan) taken(b *branch) ([]branch, bool) {
	if slices.ContainsFunc(b.compares, func(i int) bool { return !p.outcomes[i].Decides(p.compares[i]) }) {
		return b.els, false
	}
	return b.then, true
}

// choose appends the positions of the operations that are done, ascending.
func (p *txnPlan) choose(positions []int, b *branch) []int {
	if b.op >= 0 {
		return append(positions, b.op)
	}
	taken, _ := p.taken(b)
	for i := range taken {
		positions = p.choose(positions, &taken[i])
	}
	return positions
}

// merge adds what one range replies to an operation. Ranges come in the order of their keys.
func (p *txnPlan) merge(position int, r kv.Reply) {
	switch sum := p.replies[position].(type) {
	case *kv.DeleteReply:
		r := r.(*kv.DeleteReply)
		p.replies[position] = &kv.DeleteReply{Deleted: sum.Deleted + r.Deleted, Prev: slices.Concat(sum.Prev, r.Prev)}
	case *kv.RangeReply:
		r := r.(*kv.RangeReply)
		p.replies[position] = &kv.RangeReply{KVs: slices.Concat(sum.KVs, r.KVs), Count: sum.Count + r.Count,
			More: sum.More || r.More}
	default:
		p.replies[position] = r
	}
}

// result returns the result of the whole, as of a revision.
func (p *txnPlan) result(revision int64) *kv.Result {
	reply := p.reply(&p.root, revision)
	if p.bare {
		reply = reply.(*kv.TxnReply).Replies[0]
	}
	return &kv.Result{Revision: revision, Reply: reply}
}

func (p *txnPlan) reply(b *branch, revision int64) kv.Reply {
	if b.op < 0 {
		taken, holds := p.taken(b)
		reply := &kv.TxnReply{Revision: revision, Succeeded: holds}
		for i := range taken {
			reply.Replies = append(reply.Replies, p.reply(&taken[i], revision))
		}
		return reply
	}
	switch op := p.ops[b.op].(type) {
	case *kv.DeleteRange:
		reply := kv.DeleteReply{Revision: revision}
		if r, ok := p.replies[b.op].(*kv.DeleteReply); ok {
			reply.Deleted, reply.Prev = r.Deleted, r.Prev
		}
		return &reply
	case *kv.Range:
		var reply kv.RangeReply
		if r, ok := p.replies[b.op].(*kv.RangeReply); ok {
			reply = *r
		}
		return finishRangeReply(op, reply, revision)
	}
	return p.replies[b.op]
}

// finishRangeReply filters, sorts and limits the keys of all ranges as a Range asks for. It leaves those of reply as
// they are.
func finishRangeReply(r *kv.Range, reply kv.RangeReply, revision int64) *kv.RangeReply {
	reply.Revision = revision
	if !r.Streams() {
		reply.KVs = slices.DeleteFunc(slices.Clone(reply.KVs), func(x kv.KeyValue) bool { return !r.Keeps(&x) })
		r.Sort(reply.KVs)
		for i := 0; r.KeysOnly && i < len(reply.KVs); i++ {
			reply.KVs[i].Value = nil
		}
	}
	if int64(len(reply.KVs)) > r.Most() {
		reply.KVs, reply.More = reply.KVs[:r.Most()], true
	}
	return &reply
}

// clip returns the part of an operation that concerns the keys of a range; nil if there is none.
func clip(op kv.Op, keys kv.Span) kv.Op {
	s := kv.Spans(op)[0].Clip(keys)
	if s.Empty() {
		return nil
	}
	switch op := op.(type) {
	case *kv.DeleteRange:
		c := *op
		c.Key, c.End = s.Fields()
		return &c
	case *kv.Range:
		c := *op
		c.Key, c.End = s.Fields()
		c.KeysOnly = !needsValues(op)
		return &c
	}
	return op
}

func needsValues(r *kv.Range) bool { return !r.KeysOnly || r.Target == kv.SortValue }
