package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/server/kv"
	"althing/server/member/core"
)

const (
	// maxSamples bounds the samples of a standby during an outage. Beyond it, every second one is dropped.
	maxSamples = 1 << 14
	// maxBackOff bounds how often a standby doubles its patience.
	maxBackOff = 3
	// stableWriter is how long a standby watches a working writer before it returns to its normal patience.
	stableWriter = 10 * time.Minute
)

// A standby watches the head of its cluster's latest generation, and takes over when the writer falls silent.
type standby struct {
	*Archiver
	generation string // "": none is known
	head       Head   // zero if the generation has none
	changed    time.Time

	// samples are the revisions that this member has seen since the head. They give the changes of a takeover their
	// times, which the store does not record.
	samples []sample
	// deposed counts the times that this member was replaced while it ran. On a slow link, the members would otherwise
	// replace each other forever.
	deposed int
}

func (s *standby) backOff() { s.deposed = min(s.deposed+1, maxBackOff) }

// await returns when this member has become the writer, or nil when ctx ends.
func (s *standby) await(ctx context.Context) *writer {
	began := s.Clock.Now()
	s.changed, s.samples = began, nil
	for pause := time.Duration(0); s.Sleep(ctx, pause); {
		pause = s.Flush / 2
		if s.Since(began) > stableWriter {
			s.deposed = 0
		}
		s.takeSample(ctx)
		if !s.report.result("read the target", s.poll(ctx)) {
			s.changed = s.Clock.Now() // After an outage, the writer gets its turn first.
			continue
		}
		if left := s.patience() - s.Since(s.changed); left > 0 {
			pause = min(pause, left)
			continue
		}
		if s.NeedsQuorum && s.Feed.Barrier(ctx) != nil {
			continue
		}
		if w, err := s.takeOver(ctx); s.report.result("take over", err) && w != nil {
			return w
		}
	}
	return nil
}

// patience returns how long the head must be unchanged before this member takes over.
func (s *standby) patience() time.Duration {
	turn := time.Duration(s.Rank()) * s.Flush / 8
	switch {
	case s.deposed > 0:
		return 2*s.Flush<<s.deposed + turn
	case s.head.Writer == core.Hex(s.Member): // This member has restarted.
		return 0
	case s.generation == "" || s.head.Released:
		return turn
	}
	return 2*s.Flush + turn
}

// poll reads the head. It looks for a later generation only if that is unchanged for long, since a listing costs more.
func (s *standby) poll(ctx context.Context) (err error) {
	generation := s.generation
	if generation == "" || s.Since(s.changed) > s.Flush*3/2 || s.Since(s.changed) >= s.patience() {
		if generation, err = s.latestGeneration(ctx, s.Cluster); err != nil {
			return err
		}
	}
	var head Head
	if generation != "" {
		if head, err = s.Repository.head(ctx, generation); err != nil && !isDamage(err) {
			return err
		}
	}
	if generation != s.generation || head != s.head {
		s.generation, s.head, s.changed = generation, head, s.Clock.Now()
		s.samples = slices.DeleteFunc(s.samples, func(x sample) bool {
			return x.revision < head.Revision || x.revision == head.Revision && !x.until.After(head.Through)
		})
		s.report.observe(head)
	}
	return nil
}

func (s *standby) takeSample(ctx context.Context) {
	if !s.Continuous {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.Flush)
	defer cancel()
	revision, err := s.Feed.Revision(ctx)
	if err != nil {
		return
	}
	x := sample{revision: revision, access: s.Metadata.Auth(), time: s.Clock.Date()}
	x.until = x.time
	if n := len(s.samples); n > 0 && s.samples[n-1].revision == x.revision && s.samples[n-1].access == x.access {
		s.samples[n-1].until = x.time
		return
	}
	if len(s.samples) == maxSamples {
		for i := range maxSamples / 2 {
			s.samples[i] = s.samples[2*i]
		}
		s.samples = s.samples[:maxSamples/2]
	}
	s.samples = append(s.samples, x)
}

// takeOver continues the latest generation if that is possible, and else starts the next. It returns nil if another
// member was quicker.
func (s *standby) takeOver(ctx context.Context) (*writer, error) {
	changed := s.changed
	if err := s.poll(ctx); err != nil || s.changed != changed {
		return nil, err
	}
	switch h := s.head; {
	case s.generation == "":
		return s.startGeneration(ctx, h, ReasonFirst)
	case h == Head{}:
		return s.startGeneration(ctx, h, ReasonDamaged)
	case h.Key != s.Key.ID():
		return s.startGeneration(ctx, h, ReasonKey)
	case h.Protocol != s.Protocol || h.Continuous != s.Continuous:
		return s.startGeneration(ctx, h, ReasonDiverged)
	}
	w, err := s.continueGeneration(ctx)
	if g, ok := errors.AsType[gapError](err); ok {
		return s.startGeneration(ctx, s.head, g.reason)
	}
	return w, err
}

// continueGeneration returns a gapError unless the store continues the history of the generation.
func (s *standby) continueGeneration(ctx context.Context) (*writer, error) {
	if !s.Continuous {
		last, _ := parseBase(s.head.Base)
		if revision, err := s.Feed.Revision(ctx); err == nil && revision < last.at.Revision {
			return nil, gapError{ReasonDiverged}
		}
		return s.claim(ctx, s.generation, s.head, nil)
	}
	id, ok := parseSegment(s.head.Tail)
	if !ok {
		return nil, gapError{ReasonDamaged}
	}
	tail, err := s.segment(ctx, s.generation, storedSegment{id, segmentBytes})
	if isDamage(err) {
		s.report.log.Error("continuous backup: the last segment is unreadable", "error", err)
		return nil, gapError{ReasonDamaged}
	} else if err != nil {
		return nil, err
	}
	revision, err := s.Feed.Revision(ctx) // It follows the barrier, which follows the last change of the head.
	if err != nil {
		return nil, err
	}
	if revision < s.head.Revision {
		return nil, gapError{ReasonDiverged}
	}
	// If the change is compacted, the history cannot be compared. Any later change that is compacted ends the
	// generation, and without one the store would have to differ at exactly the same revision.
	if w, err := s.witnessAt(ctx, tail.witness.revision); err != nil && !errors.Is(err, kv.ErrCompacted) {
		return nil, err
	} else if err == nil && w != tail.witness {
		return nil, gapError{ReasonDiverged}
	}
	c := newCapture(s.Archiver, s.generation, id.to, tail.witness)
	if c.cursor, c.backlog = s.head.Revision, s.samples; s.head.Through.After(c.quiet) {
		c.quiet = s.head.Through
	}
	return s.claim(ctx, s.generation, s.head, c)
}

// witnessAt returns the witness of the store's change at a revision, or the zero witness if it has none.
func (a *Archiver) witnessAt(ctx context.Context, revision int64) (witness, error) {
	if revision < 2 { // A new store is at revision 1.
		return witness{}, nil
	}
	for {
		cs, next, err := a.Feed.Changes(ctx, revision, revision)
		switch {
		case err != nil:
			return witness{}, fmt.Errorf("read revision %d: %w", revision, err)
		case len(cs) > 0:
			return witnessOf(&cs[0]), nil
		case next > revision:
			return witness{}, nil
		case !a.Sleep(ctx, a.Feed.PollInterval()):
			return witness{}, ctx.Err()
		}
	}
}

// startGeneration starts a generation at the current revision.
func (a *Archiver) startGeneration(ctx context.Context, previous Head, reason Reason) (*writer, error) {
	all, err := a.generations(ctx)
	if err != nil {
		return nil, err
	}
	if err := a.requireKey(ctx, all); err != nil {
		return nil, err
	}
	id := generationID{number: 1, cluster: a.Cluster, member: a.Member}
	if len(all) > 0 {
		id.number = all[len(all)-1].number + 1
	}
	h := Head{Format: formatVersion, Reason: reason, Protocol: a.Protocol, Continuous: a.Continuous, Key: a.Key.ID()}
	h.Since, h.Restored = a.Clock.Date().UTC(), a.Restored
	if reason != ReasonDiverged && previous != (Head{}) {
		h.Since, h.Restored = previous.Since, previous.Restored || a.Restored
	}
	if reason != ReasonDiverged && reason != ReasonDamaged {
		h.Restorable = previous.Restorable
	}
	var c *capture
	if a.Continuous {
		if c, err = a.beginLog(ctx, id.name(), &h); err != nil {
			return nil, err
		}
	}
	w, err := a.claim(ctx, id.name(), h, c)
	if err == nil && reason != ReasonFirst {
		a.report.update(func(s *Status) { s.Gaps++ })
		a.report.log.Warn("continuous backup: there is a gap, so a new generation starts with a base backup",
			"generation", id.number, "cause", string(reason))
	}
	return w, err
}

var errNoKey = errors.New("the backup is encrypted: start this member with --backup-key-file, or use another URL")

// requireKey keeps a member whose operator has forgotten the key from writing in clear text.
func (a *Archiver) requireKey(ctx context.Context, generations []generationID) error {
	if a.Key != nil {
		return nil
	}
	for _, g := range slices.Backward(generations) {
		if h, err := a.head(ctx, g.name()); h.Key != "" {
			return errNoKey
		} else if !isDamage(err) {
			return err
		}
	}
	return nil
}

// beginLog uploads an empty first segment, so that the head always has a tail.
func (a *Archiver) beginLog(ctx context.Context, generation string, h *Head) (*capture, error) {
	revision, err := a.Feed.Revision(ctx)
	if err != nil {
		return nil, err
	}
	last, err := a.witnessAt(ctx, revision)
	if err != nil && !errors.Is(err, kv.ErrCompacted) {
		return nil, err
	}
	c := newCapture(a, generation, Position{revision, a.Clock.Date().UnixNano()}, last)
	c.mark()
	first, err := c.encode()
	if err != nil {
		return nil, err
	}
	h.Tail, h.Revision = first.id.name(), revision
	return c, a.put(ctx, first.id.path(generation), first.data)
}
