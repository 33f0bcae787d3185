package kv

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/session"
	"althing/internal/signing"
	"althing/internal/wire"
	"althing/process"
	"althing/server/kv/engine"
	"althing/server/telemetry"
)

// assert stops the replica on a broken invariant, before it can diverge from the others.
func assert(cond bool, why string) {
	if !cond {
		panic("kv: " + why)
	}
}

// must stops the replica on a disk failure, because it cannot skip a committed entry.
func must(err error) {
	if err != nil {
		panic(fmt.Errorf("kv: apply: %w", err))
	}
}

// panicIfNewer stops the replica at a command from a newer release. Newer members apply it, so this one would silently
// diverge.
func panicIfNewer(err error) {
	if errors.Is(err, ErrNewer) {
		panic(err)
	}
}

// A resultSlot is the result of one entry, with inline space for the most common reply.
type resultSlot struct {
	Result
	put PutReply
}

// Apply implements process.Machine. Each result is a *Result. Changes are written atomically with the index of their
// last entry, so a replica resumes at the right place after a crash. Apply panics if the disk fails.
func (s *Store) Apply(es []process.Entry, result func(i int, r any)) {
	defer s.inspectPanic()
	for done := 0; done < len(es); {
		rest := es[done:]
		if c := splitOf(&rest[0]); c != nil && !s.opts.Byzantine && s.meta.checkSplit(c) == nil {
			must(s.split(&rest[0], c))
			result(done, &Result{Index: rest[0].Index, Revision: s.meta.rev})
			done++
			continue
		}
		if n := slices.IndexFunc(rest[1:], func(e process.Entry) bool { return splitOf(&e) != nil }); n >= 0 {
			rest = rest[:1+n]
		}
		done += s.apply(rest, done, result)
	}
}

// SelectResults implements process.Selective: the results of other sessions have no values. Byzantine stores and
// ranges are exempt, because every replica keeps its results for proxies or for a later leader.
func (s *Store) SelectResults(session uint64) {
	s.selective, s.selected = !s.opts.Byzantine && s.opts.Meta == nil, session
}

// maxBatchBytes ends a write to the storage engine. A small command can write much, such as a put with IgnoreValue.
const maxBatchBytes = 64 << 20

// apply applies entries in one write, and returns how many: it stops early to release large replies and changes. Their
// results are numbered from first on.
func (s *Store) apply(es []process.Entry, first int, result func(i int, r any)) int {
	p := s.pub.Load()
	assert(p != nil, "apply to a closed store")
	began := time.Now()
	w := &applyBatch{s: s, b: p.engine.RawDB().NewBatch(), engine: p.engine, recent: p.recent, flushed: p.flushed,
		changes: s.changes}
	defer w.closeKeyReader() // After a panic, so that the failed store can be closed.
	slots := make([]resultSlot, len(es))
	for i := range es {
		if !w.prefetched {
			w.rest = es[i:]
		}
		if w.entry(&es[i], &slots[i]); w.replies.batch >= MaxReplyBytes || w.b.Len() >= maxBatchBytes {
			slots = slots[:i+1]
			break
		}
	}
	w.commit()
	s.ring.add(w.changes)
	clear(w.changes)
	s.changes = w.changes[:0]
	s.pub.Store(&published{engine: p.engine, meta: s.meta, recent: p.recent, garbage: p.garbage, flushed: p.flushed})
	if s.meta.rev > p.meta.rev {
		s.changed.set(s.meta.rev)
	}
	if s.meta.compacted > p.meta.compacted {
		s.sweeper.wake()
	}
	s.opts.Metrics.Applied(&w.stats, time.Since(began))
	for i, c := range w.signed {
		s.results.add(c, w.results[i])
	}
	for i := range slots {
		result(first+i, &slots[i].Result)
	}
	return len(slots)
}

// An applyBatch applies a run of entries in one write to the storage engine.
type applyBatch struct {
	s          *Store
	b          *pebble.Batch // their changes; read it only through reader
	engine     *engine.State // the state before the batch
	recent     *recentVersions
	flushed    *atomic.Uint64  // see published
	keyReader  *keyMetaReader  // nil until needed
	rest       []process.Entry // this and the later entries, until their keys are prefetched
	prefetched bool            // rest has been prefetched

	revisions     *pebble.Batch   // event log records, kept apart because sorted runs are faster
	eventRecord   []byte          // the event log record of the open revision
	events        []Event         // the same, for watchers
	size          int             // of events
	changes       []Change        // the finished revisions
	dirtySessions map[uint64]bool // by client ID
	index         uint64          // of the entry
	proposer      process.ID      // the member that signed the entry

	replies  replyBudget
	unwanted bool // Nobody reads the reply of this entry.

	signer  signing.Public // the client of the command, if it has signed
	signed  []commandID    // of the commands that clients signed
	results []*Result      // their results

	key, value []byte // scratch
	write      Write  // scratch, with writePut
	writePut   Put

	stats telemetry.Batch
}

// entry applies one entry.
func (w *applyBatch) entry(e *process.Entry, r *resultSlot) {
	m := &w.s.meta
	assert(e.Index == m.state.Index+1, "entries must follow one another")
	if !w.b.Empty() && deletesRange(&e.Req) {
		w.restart() // Scanning is much faster with an empty batch.
	}
	m.state.Index, m.state.Epoch, w.index = e.Index, e.Epoch, e.Index
	w.proposer, w.replies.entry = e.By, 0
	w.unwanted = w.s.selective && e.Req.Client != w.s.selected || e.By == process.Anonymous && !e.Own
	switch e.Req.Kind {
	case process.Command:
		if r.Err = w.deduplicate(&e.Req); r.Err == nil {
			r.Reply, r.Err = w.command(e.Req.Cmd, r)
		}
	case process.Members:
		r.Err = w.onMembers(&e.Req)
	case process.Session:
		w.markSessionDirty(e.Index)
		if closed := w.s.sessions.Open(e.Index); closed != 0 {
			w.markSessionDirty(closed)
		}
	case process.NoOp:
	default:
		panic(fmt.Errorf("an entry holds a request of kind %d: %w", e.Req.Kind, ErrNewer))
	}
	assert(len(w.events) == 0, "every revision must be finished")
	r.Index, r.Revision = e.Index, m.rev
}

// deduplicate ensures that a request of a session is applied once. An error also counts as its result, so a retry does
// not execute it again.
func (w *applyBatch) deduplicate(r *process.Request) error {
	if r.Client == 0 {
		return nil
	}
	switch v, _ := w.s.sessions.Check(r); v {
	case session.Done:
		return ErrDuplicate
	case session.Expired:
		return ErrExpired
	}
	// The result is not stored, because the proposing replica applies the entry itself.
	w.s.sessions.Done(r, nil)
	w.markSessionDirty(r.Client)
	return nil
}

func (w *applyBatch) markSessionDirty(client uint64) {
	if w.dirtySessions == nil {
		w.dirtySessions = make(map[uint64]bool)
	}
	w.dirtySessions[client] = true
}

func (w *applyBatch) command(cmd []byte, r *resultSlot) (Reply, error) {
	var p Put
	plain := !w.s.meta.access.On && w.s.meta.desc == nil && w.proposer != process.Anonymous
	if plain && DecodePut(cmd, &p) { // nearly always
		reply, err := w.onPut(&p, r)
		w.stats.Done(telemetry.OpPut, err)
		return reply, err
	}
	c, err := Decode(cmd)
	if panicIfNewer(err); err != nil {
		return nil, ErrCommand
	}
	if err := w.permitAnonymous(c); err != nil {
		return nil, err
	}
	if err := Validate(c, 0); err != nil {
		return nil, err
	}
	if c, err = w.authorize(c); err != nil {
		return nil, err
	}
	reply, err := w.do(c, r)
	if op, ok := opOf(c); ok {
		w.stats.Done(op, err)
	}
	return reply, err
}

// opOf returns the metrics label of a command, or false if it is not measured.
func opOf(c Command) (op telemetry.Op, ok bool) {
	switch c.(type) {
	case *Put:
		return telemetry.OpPut, true
	case *DeleteRange:
		return telemetry.OpDeleteRange, true
	case *Range:
		return telemetry.OpRange, true
	case *Txn:
		return telemetry.OpTxn, true
	case *Compact:
		return telemetry.OpCompaction, true
	case *LeaseGrant:
		return telemetry.OpLeaseGrant, true
	case *LeaseRevoke, *LeaseExpire:
		return telemetry.OpLeaseRevoke, true
	case *LeaseCheckpoint:
		return telemetry.OpLeaseCheckpoint, true
	case *SetAlarm:
		return telemetry.OpAlarm, true
	}
	return 0, false
}

// do executes a command that has been validated and authorized.
func (w *applyBatch) do(c Command, r *resultSlot) (Reply, error) {
	switch c.(type) {
	case Op, *Compact, *Raise, *Batch:
		if w.s.meta.desc != nil {
			return nil, ErrSharded
		}
	}
	switch c := c.(type) {
	case rangeCommand:
		w.unwanted = false
		return w.onRangeCommand(c)
	case *Signed:
		w.unwanted = false
		return w.onSigned(c, r)
	case *Batch:
		return w.onBatch(c), nil
	case *Put:
		return w.onPut(c, r)
	case *ChangeAuth:
		return nil, w.onChangeAccess(&c.Change)
	case *SetAlarm:
		return w.onAlarm(c), nil
	case *UpdateMember:
		return nil, w.onUpdateMember(c)
	case *LabelMember:
		return nil, w.onLabelMember(c)
	case *LeasePromote:
		w.onPromote()
		return nil, nil
	case *AuthAttestation:
		return nil, w.onAttestation(c)
	}
	if w.alarmed(Corrupt) {
		return nil, ErrCorrupt
	}
	switch c := c.(type) {
	case *DeleteRange:
		w.replies.begin()
		return w.replies.end(w.onDeleteRange(c), ErrReplyDropped)
	case *Range:
		return w.onRange(c)
	case *Txn:
		return w.onTxn(c)
	case *Compact:
		return nil, w.onCompact(c)
	case *Raise:
		c.apply(&w.s.meta)
		return nil, nil
	}
	return w.onLeaseCommand(c)
}

// onRange executes a Range, which can be in the log although it changes nothing.
func (w *applyBatch) onRange(c *Range) (Reply, error) {
	w.stats.Ranges++
	if _, err := w.at(c.Revision); err != nil {
		return nil, err
	}
	if w.replies.begin(); len(c.End) == 0 {
		w.replies.left = NoLimit // One value is bounded by the size of a request, and a Batch by MaxBatch.
	}
	return w.replies.end(w.read(c), ErrReplyTooLarge)
}

// read executes a Range at an existing revision. A single key comes from the cache if possible, because a Kubernetes
// transaction reads the key whose comparison failed.
func (w *applyBatch) read(c *Range) *RangeReply {
	if w.unwanted || w.replies.exceeded() {
		return new(RangeReply)
	}
	if c.Latest() {
		if kv := w.current(c.Key); kv != nil {
			reply := c.replyOf(kv, w.rev())
			w.replies.charge(PairsSize(reply.KVs...))
			return reply
		}
	}
	reply, err := w.view().readRange(c, w.replies.left)
	if errors.Is(err, ErrReplyTooLarge) {
		w.replies.charge(w.replies.left + 1)
		return new(RangeReply)
	}
	must(err)
	w.replies.charge(PairsSize(reply.KVs...))
	return reply
}

// at resolves the revision that an operation asks for.
func (w *applyBatch) at(rev int64) (int64, error) {
	return (&view{rev: w.rev(), compacted: w.s.meta.compacted}).at(rev)
}

// view returns the store as the current operation sees it, including the earlier operations of its transaction.
func (w *applyBatch) view() *view {
	return &view{r: w.reader(), rev: w.rev(), compacted: w.s.meta.compacted}
}

// reader returns a reader of the store with the batch applied. The batch is indexed lazily, because most batches are
// never read.
func (w *applyBatch) reader() pebble.Reader {
	w.flushEventLog()
	if !w.b.Indexed() {
		b := w.engine.DB().NewIndexedBatch()
		must(b.Apply(w.b, nil))
		must(w.b.Close())
		w.b = b
	}
	return w.b
}

// rev returns the open revision if it has changes, and otherwise the current one.
func (w *applyBatch) rev() int64 {
	if len(w.events) > 0 {
		return w.s.meta.rev + 1
	}
	return w.s.meta.rev
}

// finishRevision closes the open revision, if it has changes.
func (w *applyBatch) finishRevision() {
	if len(w.events) == 0 {
		return
	}
	rev := w.s.meta.rev + 1
	if w.revisions == nil {
		w.revisions = w.engine.RawDB().NewBatch()
	}
	k := eventKey(rev)
	must(w.revisions.Set(k, w.eventRecord, nil))
	w.s.recordHash.insert(k, w.eventRecord)
	for i := range w.events { // Readers ignore these versions until the revision is published.
		if kv := &w.events[i].KV; len(w.events) <= manyKeys || w.recent.has(kv.Key) {
			w.recent.put(kv)
		}
	}
	w.s.meta.rev = rev
	w.changes = append(w.changes, Change{Revision: rev, Events: slices.Clip(w.events), size: w.size})
	w.eventRecord, w.events, w.size = w.eventRecord[:0], nil, 0
}

// deletesRange reports whether a request is a deletion that is a command of its own, and not of a single key.
func deletesRange(r *process.Request) bool {
	if r.Kind != process.Command {
		return false
	}
	d := wire.Decoder{B: r.Cmd}
	version, tag := d.Byte(), d.Byte()
	if tag == tagAs {
		d.Bytes()
		d.Uint()
		tag = d.Byte()
	}
	if d.Bad || version != codecVersion || tag != tagDeleteRange {
		return false
	}
	d.Flags(flagPrevKV)
	d.Bytes()
	return len(d.Bytes()) > 0
}

// restart commits the batch and starts a new one. A crash can preserve the state at this point, so it may only be
// called between entries, or after an entry has made all its changes.
func (w *applyBatch) restart() {
	w.commit()
	w.b, w.dirtySessions = w.engine.RawDB().NewBatch(), nil
}

func (w *applyBatch) closeKeyReader() error {
	r := w.keyReader
	if w.keyReader = nil; r == nil {
		return nil
	}
	return r.it.Close()
}

// flushEventLog adds the event log's records to the batch.
func (w *applyBatch) flushEventLog() {
	if w.revisions != nil {
		must(w.b.Apply(w.revisions, nil))
		must(w.revisions.Close())
		w.revisions = nil
	}
}

// commit writes the batch.
func (w *applyBatch) commit() {
	w.flushEventLog()
	for client := range w.dirtySessions {
		w.replace(id64(tableSession, client), w.s.sessions.AppendClient(nil, client)) // nil: closed
	}
	must(w.b.Set(keyMeta, w.s.meta.append(nil), nil))
	must(w.s.recordHash.save(w.b, w.s.meta.state.Index))
	must(w.closeKeyReader())
	must(w.engine.Defer(w.b))
	must(w.b.Close())
	if w.s.keyCache.rotate(w.index) {
		w.engine.DB() // lookup must find the evicted keys in the engine.
	}
}

// onCompact sets the compaction revision. The sweeper removes the obsolete versions later.
func (w *applyBatch) onCompact(c *Compact) error {
	m := &w.s.meta
	switch {
	case c.Revision > m.rev:
		return ErrFutureRev
	case c.Revision <= m.compacted:
		return ErrCompacted
	}
	m.compacted = c.Revision
	return nil
}

var _ process.Toucher = (*Store)(nil)

func (s *Store) Touches(cmd []byte) []string {
	c, err := Decode(cmd)
	if err != nil {
		return nil // Apply refused it, and changed nothing
	}
	return Touches(c)
}
