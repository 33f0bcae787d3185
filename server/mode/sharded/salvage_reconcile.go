package sharded

import (
	"fmt"

	"althing/process"
	"althing/server/kv"
)

// reconcileStores makes the stores of a member that continues alone agree on transactions, leases and the compaction.
// It returns the revision from which the cluster continues, which is at least raise of the highest one in the stores.
//
// If keys were lost, the history is compacted. No event reports their deletion, so watchers have to list again.
func reconcileStores(meta *kv.Store, stores []*kv.Store, lossy bool, raise func(highest int64) int64) (int64, error) {
	for _, store := range stores {
		if err := finishPrepared(store, stores); err != nil {
			return 0, err
		}
	}
	revision, compacted := meta.Revisions()
	for _, store := range stores {
		current, c := store.Revisions()
		revision, compacted = max(revision, current), max(compacted, c)
	}
	base := raise(revision)
	revision = base
	for _, store := range stores {
		if err := reconcileLeases(meta, store, base); err != nil {
			return 0, err
		}
		current, _ := store.Revisions()
		revision = max(revision, current)
	}
	if lossy {
		compacted = revision
	}
	// A range refuses the lease proofs of a meta group whose compaction is behind its own.
	if _, was := meta.Revisions(); compacted > was {
		return revision, execute(meta, &kv.Trim{Revision: compacted})
	}
	return revision, nil
}

// finishPrepared commits the prepared transactions of a store that any store has committed, and aborts the others.
// Every participant records the decision, so this does not depend on the primary.
func finishPrepared(store *kv.Store, all []*kv.Store) error {
	for _, t := range store.RangeState().Prepared {
		finish := &kv.Finish{ID: t.ID}
		for _, other := range all {
			d, err := other.Decision(t.ID)
			if err != nil {
				return err
			}
			if d.Revision != 0 {
				finish.Decision = d
			}
		}
		// An error with a reply only says that the transaction's results are too large.
		if r := executeStep(store, 0, finish); r.Reply == nil {
			return fmt.Errorf("finish a transaction in range %d: %w", store.RangeState().Group, r.Err)
		}
	}
	return nil
}

// reconcileLeases registers a range for its leases, and ends those that the meta group has ended or never seen. Their
// keys would otherwise stay forever. The deletions get revisions above base.
func reconcileLeases(meta, store *kv.Store, base int64) error {
	state := store.RangeState()
	register := &kv.RegisterLeaseSpan{Span: state.Span}
	for _, l := range store.Leases() {
		own, ok := meta.Lease(l.ID)
		if spans, _ := meta.LeaseSpans(l.ID); ok && own.Granted == l.Granted && !spans.Ending {
			register.IDs = append(register.IDs, l.ID)
			continue
		}
		base++
		// The index of the entry makes a client that has not written here before.
		end := &kv.Write{Client: 1<<63 | store.State().Index, Seq: 1,
			Command: &kv.EndLease{Expiry: kv.Expiry{ID: l.ID, Granted: l.Granted}, Span: state.Span}}
		if err := executeStep(store, base, end).Err; err != nil {
			return fmt.Errorf("end lease %x in range %d: %w", l.ID, state.Group, err)
		}
	}
	if len(register.IDs) == 0 {
		return nil
	}
	return execute(meta, register)
}

// applyCommand applies a command as the next entry of a store that is ahead of its log, or has none.
func applyCommand(store *kv.Store, c kv.Command) (result *kv.Result) {
	last := store.State()
	e := process.Entry{Index: last.Index + 1, Epoch: last.Epoch,
		Req: process.Request{Kind: process.Command, Cmd: kv.Encode(c)}}
	store.Apply([]process.Entry{e}, func(_ int, r any) { result = r.(*kv.Result) })
	return result
}

func execute(store *kv.Store, c kv.Command) error {
	if err := applyCommand(store, c).Err; err != nil {
		return fmt.Errorf("apply %T: %w", c, err)
	}
	return nil
}

func executeStep(store *kv.Store, number int64, c kv.Command) *kv.Result {
	r := applyCommand(store, &kv.Steps{LeaderEpoch: store.RangeState().LeaderEpoch,
		Steps: []kv.Step{{Number: number, Command: kv.Encode(c)}}})
	if r.Err != nil {
		return r
	}
	return r.Reply.(*kv.BatchReply).Results[0]
}
