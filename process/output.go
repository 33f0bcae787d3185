package process

// An Output records effects in the order a process asks for them. A host
// reuses it: over one Step to study it, over a batch of Steps to share one
// fsync and one write per peer.
type Output struct {
	Effects []Effect
	Chooser func(n int) int // the host's; see Choose
}

// Save makes m durable, after everything saved before it.
func (o *Output) Save(m Msg) { e := o.next(Save); e.Msg = m }

// Checkpoint saves m, which replaces everything saved before it.
func (o *Output) Checkpoint(m Msg) { e := o.next(Checkpoint); e.Msg = m }

// Send sends m once all earlier saves are durable. By sending to itself, a process learns
// that they are.
func (o *Output) Send(to ID, m Msg) { e := o.next(Send); e.To, e.Msg = to, m }

// SendNow sends m without waiting for the disk. A comment at each call must say why that
// is safe.
func (o *Output) SendNow(to ID, m Msg) { e := o.next(SendNow); e.To, e.Msg = to, m }

// SendState sends m like Send, together with the application's state at the time when it
// leaves.
func (o *Output) SendState(to ID, m Msg) { e := o.next(SendState); e.To, e.Msg = to, m }

// SendStateAt is SendState with the state that Certify named. Nothing is sent if the host keeps it no
// longer.
func (o *Output) SendStateAt(to ID, m Msg, index uint64) {
	e := o.next(SendState)
	e.To, e.Msg, e.Index = to, m, index
}

// Certify asks for the digest of the application's state at index, which is the last that was
// committed: a Certified follows, unless the application is ahead of index since an earlier life. The
// host keeps the last CertifiedStates of these for SendStateAt, until it stops.
func (o *Output) Certify(index uint64) { e := o.next(Certify); e.Index = index }

// CertifiedStates is how many states a host keeps for SendStateAt.
const CertifiedStates = 4

// LoadState replaces the application's state by the one that came with this Input.
func (o *Output) LoadState() { o.next(LoadState) }

// SetTimer arms t to fire once, after a duration within s.
func (o *Output) SetTimer(t Timer, s Span) { e := o.next(SetTimer); e.Timer, e.Span = t, s }

// StopTimer disarms t.
func (o *Output) StopTimer(t Timer) { e := o.next(StopTimer); e.Timer = t }

// Commit passes decided entries to the application. It does not wait for this replica's
// disk, because a quorum has already decided them.
func (o *Output) Commit(es []Entry) {
	if len(es) > 0 {
		e := o.next(Commit)
		e.Entries = es
	}
}

// Serve lets the application answer the reads rs once it has applied index.
func (o *Output) Serve(rs []Request, index uint64) {
	if len(rs) > 0 {
		e := o.next(Serve)
		e.Reqs, e.Index = rs, index
	}
}

// Reply answers r with data.
func (o *Output) Reply(r Request, data []byte) {
	e := o.next(Reply)
	e.Reqs, e.Data = []Request{r}, data
}

// Refuse answers that nothing was done for rs, with the reason and the replica that may
// help. A process may refuse only requests that it has not recorded anywhere.
func (o *Output) Refuse(rs []Request, why Reason, leader ID) {
	if len(rs) > 0 {
		e := o.next(Refuse)
		e.Reqs, e.Why, e.To = rs, why, leader
	}
}

// Undone reports that es, which are consecutive, were committed by this replica, in this
// life or an earlier one, but are not in the group's history and never will be. This is
// certain up to index sure; later entries may or may not have been committed, because the
// replica was restarted. Only protocols with Facts.Loses do this, and those whose Order is
// Probabilistic: there it is as certain as any commit. The report comes before
// the Save that forgets the entries, so a crash may repeat it, but never lose it. Hosts
// report it to the operator.
func (o *Output) Undone(es []Entry, sure uint64) {
	if len(es) > 0 {
		e := o.next(Undone)
		e.Entries, e.Index = es, sure
	}
}

// UndoneUnlisted reports that entries may be undone which this replica has compacted, and so cannot pass to Undone. Its
// effect has the kind Undone and no entries.
func (o *Output) UndoneUnlisted() { o.next(Undone) }

// Choose returns a number in [0, n). It is the only source of randomness for a process: a
// node draws it at random, the simulator draws it from its seed, and the model checker
// tries all values.
func (o *Output) Choose(n int) int { return o.Chooser(n) }

// Reset empties o for reuse.
func (o *Output) Reset() { clear(o.Effects); o.Effects = o.Effects[:0] }

// next appends a cleared effect in place, so that none is copied.
func (o *Output) next(k EffectKind) *Effect {
	n := len(o.Effects)
	if n < cap(o.Effects) {
		o.Effects = o.Effects[:n+1]
	} else {
		o.Effects = append(o.Effects, Effect{})
	}
	e := &o.Effects[n]
	e.Kind = k
	return e
}
