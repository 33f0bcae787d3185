package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// A recovery to a time lacks earlier writes whose own times are unknown. It warns if they may span more than
// usualUntimed, which is above the sampling interval of a standby, and fails beyond maxUntimed.
const usualUntimed, maxUntimed = 1250 * time.Millisecond, 5 * time.Second

var errUntimed = errors.New("no member recorded when")

// A Recovery is the plan for restoring one point: a base backup, and the segments after it.
type Recovery struct {
	Generation *Generation
	// Point is the revision that is restored, and a time at which the cluster had it.
	Point Position
	// Progress, if it is not nil, is called with the bytes that are downloaded so far, and their total.
	Progress func(done, total int64)

	catalog *Catalog
	goal    Goal
	base    storedBase
	path    []storedSegment
	bytes   int64 // of base and path
	untimed error // see usualUntimed
	// The replay ends before anything that follows the position end. For a revision, its time is the latest possible.
	end Position
}

// Plan returns the recovery for a goal. It reads at most a few segments.
func (c *Catalog) Plan(ctx context.Context, goal Goal) (*Recovery, error) {
	r := &Recovery{catalog: c, goal: goal}
	if err := r.plan(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *Recovery) plan(ctx context.Context) error {
	for {
		p, err := r.catalog.find(r.goal)
		if err != nil {
			return err
		}
		if r.Generation = p.Generation; p.Head != (Head{}) {
			if err := r.catalog.Key.opens(p.Head.Key); err != nil {
				return fmt.Errorf("generation %d: %w", p.Number, err)
			}
		}
		if err = r.planIn(ctx, &p.Span); !r.forget(err) {
			return err
		}
	}
}

// forget removes the object that an error reports as damaged from the catalog, and returns false for other errors.
func (r *Recovery) forget(err error) bool {
	d, ok := errors.AsType[*DamageError](err)
	if ok {
		r.Generation.forget(d)
	}
	return ok
}

func (r *Recovery) planIn(ctx context.Context, s *Span) error {
	// The last segment is the first that goes beyond the goal, because leases and users may change without a revision.
	last := slices.IndexFunc(s.log, func(x storedSegment) bool { return r.goal.excludes(x.to) })
	if last < 0 {
		last = len(s.log) - 1
	}
	r.base = s.bases[max(0, lastIndex(s.bases, func(b storedBase) bool { return !r.goal.excludes(b.at) }))]
	r.path, r.bytes, r.untimed = nil, r.base.size, nil
	for _, x := range s.log[:last+1] {
		if x.to.compare(r.base.from) > 0 {
			r.path, r.bytes = append(r.path, x), r.bytes+x.size
		}
	}

	reached, err := r.lastMark(ctx)
	if r.end = reached; r.goal.Revision != 0 {
		r.end = Position{r.goal.Revision, endOfTime.Nanos}
	}
	r.Point = Position{max(r.end.Revision, r.base.at.Revision), max(reached.Nanos, r.base.at.Nanos)}
	if r.end.Revision < r.base.at.Revision { // The log is behind the base backup, and would take back its users.
		r.path = nil
	}
	return err
}

// excludes reports whether a position is beyond the goal.
func (g Goal) excludes(p Position) bool {
	return g.Revision != 0 && p.Revision > g.Revision || !g.Time.IsZero() && p.Time().After(g.Time)
}

// lastMark returns the last position of the path that the goal includes.
func (r *Recovery) lastMark(ctx context.Context) (Position, error) {
	if len(r.path) == 0 {
		return r.base.at, nil
	}
	last := r.path[len(r.path)-1]
	s, err := r.catalog.segment(ctx, r.Generation.Name, last)
	if err != nil {
		return Position{}, err
	}
	reached, next := last.from, new(record)
	err = s.each(func(x *record) bool {
		if x.kind != recordMark {
			return true
		}
		if r.goal.excludes(x.mark) {
			next = x
			return false
		}
		reached = x.mark
		return true
	})
	// A base backup may know of a later time than the log.
	quiet := Position{max(reached.Revision, r.base.at.Revision), max(next.quiet, r.base.at.Nanos)}
	if early := r.goal.Time.Sub(quiet.Time()); next.mark.Revision > quiet.Revision && early > usualUntimed {
		r.untimed = fmt.Errorf("%w the changes between %v and %v were made", errUntimed, quiet, next.mark)
		if err == nil && early > maxUntimed {
			err = fmt.Errorf("%w %v: %w: choose one of these revisions, or any between them, with --to-revision",
				ErrNotRestorable, r.goal, r.untimed)
		}
	}
	return reached, err
}

// Flags returns the flags of althing restore that select this point, however the repository grows.
func (r *Recovery) Flags() string {
	if !r.goal.Time.IsZero() {
		return "--generation=" + r.Generation.Name + " --to-time=" + r.goal.Time.UTC().Format(time.RFC3339Nano)
	}
	return r.Generation.flags(r.Point)
}

// Warnings names what an operator may not expect: damage that the recovery does not need, a later generation that
// cannot be restored, and a point that is much earlier than the goal.
func (r *Recovery) Warnings() (all []string) {
	if n := len(r.Generation.Problems()); n > 0 {
		all = append(all, fmt.Sprintf("generation %d has missing or damaged objects, which this point does not need%s",
			r.Generation.Number, problemsOf([]*Generation{r.Generation})))
	}
	if r.untimed != nil {
		all = append(all, r.untimed.Error()+", so some of them may be missing although they precede that time")
	}
	last := r.catalog.Generations[len(r.catalog.Generations)-1]
	if r.goal == (Goal{}) && last.highest() > r.Point.Revision && last != r.Generation {
		all = append(all, fmt.Sprintf("the cluster had reached revision %d in generation %d, which has no base backup",
			last.highest(), last.Number))
	}
	if early := r.goal.Time.Sub(r.Point.Time()); !r.Generation.Continuous() && early > time.Second {
		all = append(all, fmt.Sprintf("%s has only full backups, and the last one before that time is %v older",
			r.Generation.Head.Protocol, early.Round(time.Second)))
	}
	return all
}

// HighestRevision is [Catalog.HighestRevision].
func (r *Recovery) HighestRevision() int64 { return r.catalog.HighestRevision() }
