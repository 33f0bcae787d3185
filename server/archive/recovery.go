package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// A Recovery is the plan for restoring one point: a base backup, and the segments after it.
type Recovery struct {
	Generation *Generation
	// Point is the revision that is restored, and a time that selects the same state.
	Point Position
	// Progress, if it is not nil, is called with the bytes that are downloaded so far, and their total.
	Progress func(done, total int64)
	// Warnings are about damaged objects that the recovery does not need.
	Warnings []string

	catalog *Catalog
	goal    Goal
	base    storedBase
	path    []storedSegment
	bytes   int64 // of base and path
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
		r.Warnings = append(r.Warnings, d.Error())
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
	r.path, r.bytes = nil, r.base.size
	for ok := last >= 0; ok && s.log[last].to.compare(r.base.from) > 0; last, ok = endingAt(s.log, s.log[last].from) {
		r.path, r.bytes = append(r.path, s.log[last]), r.bytes+s.log[last].size
	}
	slices.Reverse(r.path)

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
	reached := last.from
	err = s.each(func(x *record) bool {
		if x.kind != recordMark {
			return true
		}
		if !r.goal.excludes(x.mark) {
			reached = x.mark
		}
		return reached == x.mark
	})
	return reached, err
}

// Flags returns the flags of althing restore that select this point, however the repository grows.
func (r *Recovery) Flags() string {
	if r.goal.Revision != 0 {
		return fmt.Sprintf("--generation=%s --to-revision=%d", r.Generation.Name, r.goal.Revision)
	}
	return fmt.Sprintf("--generation=%s --to-time=%s", r.Generation.Name, r.Point.Time().Format(time.RFC3339Nano))
}

// HighestRevision is [Catalog.HighestRevision].
func (r *Recovery) HighestRevision() int64 { return r.catalog.HighestRevision() }
