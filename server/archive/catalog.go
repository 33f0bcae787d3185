package archive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"time"
)

// endOfTime is after every position.
var endOfTime = Position{math.MaxInt64, math.MaxInt64}

// A Catalog is a listing of a repository. It forgets each object that turns out to be damaged.
type Catalog struct {
	*Repository
	Generations []*Generation // the oldest first
}

// A Generation is one history of one cluster.
type Generation struct {
	Name    string
	Number  int
	Cluster uint64
	Head    Head // zero if it is missing or damaged

	bases    []storedBase    // the oldest first
	segments []storedSegment // by their ends
	damage   []damage
	// The extent of what was written, including damaged objects.
	first, last Position
}

// A damage is an object that cannot be read.
type damage struct {
	err     *DamageError
	segment segmentID // zero for another object
}

// outline lists the generations without their logs.
func (r *Repository) outline(ctx context.Context) (all []*Generation, err error) {
	ids, err := r.generations(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		g := &Generation{Name: id.name(), Number: id.number, Cluster: id.cluster}
		g.Head, err = r.head(ctx, g.Name) // It comes first, so that the listings have what it names.
		if d, ok := errors.AsType[*DamageError](err); ok {
			g.damage = append(g.damage, damage{err: d})
		} else if err != nil {
			return nil, err
		}
		if g.bases, err = r.bases(ctx, g.Name); err != nil {
			return nil, err
		}
		if len(g.bases) == 0 { // A writer has crashed before its first head, or has outlived its generation.
			g.damage = nil
		}
		all = append(all, g)
	}
	return all, nil
}

// Catalog lists the repository. It needs no key.
func (r *Repository) Catalog(ctx context.Context) (*Catalog, error) {
	all, err := r.outline(ctx)
	if err != nil {
		return nil, err
	}
	for _, g := range all {
		if g.segments, err = r.segments(ctx, g.Name, Position{}, func(segmentID) bool { return true }); err != nil {
			return nil, err
		}
		g.measure()
	}
	return &Catalog{r, all}, nil
}

// measure finds the extent of the generation, and a last base backup that is missing.
func (g *Generation) measure() {
	g.first = endOfTime
	if len(g.bases) > 0 {
		g.first = g.bases[0].from
	}
	if tail, ok := parseSegment(g.Head.Tail); ok {
		g.last = tail.to
	}
	if n := len(g.segments); n > 0 && g.segments[n-1].to.compare(g.last) > 0 {
		g.last = g.segments[n-1].to
	}
	if b, ok := parseBase(g.Head.Base); ok && !slices.ContainsFunc(g.bases, func(x storedBase) bool {
		return x.compare(b) >= 0
	}) {
		g.damage = append(g.damage, damage{err: &DamageError{Object: b.path(g.Name), Missing: true}})
	}
}

// forget removes a damaged object from the listing.
func (g *Generation) forget(err *DamageError) {
	d := damage{err: err}
	if id, ok := parseSegment(path.Base(err.Object)); ok {
		d.segment = id
		g.segments = slices.DeleteFunc(g.segments, func(s storedSegment) bool { return s.segmentID == id })
	} else if id, ok := parseBase(path.Base(err.Object)); ok {
		g.bases = slices.DeleteFunc(g.bases, func(b storedBase) bool { return b.baseID == id })
	}
	g.damage = append(g.damage, d)
}

// Continuous reports whether the generation has a log.
func (g *Generation) Continuous() bool { return g.Head.Continuous || g.last != Position{} }

// Size returns the numbers of base backups and segments, and their bytes.
func (g *Generation) Size() (bases, segments int, bytes int64) {
	for _, b := range g.bases {
		bytes += b.size
	}
	for _, s := range g.segments {
		bytes += s.size
	}
	return len(g.bases), len(g.segments), bytes
}

// highest returns the highest revision that the cluster is known to have reached.
func (g *Generation) highest() int64 {
	revision := max(g.Head.Revision, g.last.Revision)
	for _, b := range g.bases {
		revision = max(revision, b.at.Revision)
	}
	return revision
}

// HighestRevision returns the highest revision of any generation, whether it can be restored or not.
func (c *Catalog) HighestRevision() (revision int64) {
	for _, g := range c.Generations {
		revision = max(revision, g.highest())
	}
	return revision
}

func (g *Generation) lastWritten() time.Time {
	if n := len(g.bases); n > 0 && g.bases[n-1].at.Time().After(g.Head.Written) {
		return g.bases[n-1].at.Time()
	}
	return g.Head.Written
}

// A Span is a stretch of a generation in which every revision and every time can be restored.
type Span struct {
	First, Last Position

	bases []storedBase
	log   []storedSegment // each continues the one before
}

// Spans returns what can be restored, the oldest first. A base backup that no log continues is a span by itself.
func (g *Generation) Spans() (spans []Span) {
	runs := connect(g.segments)
	tail, _ := parseSegment(g.Head.Tail)
	for i := range runs {
		runs[i] = mainBranch(runs[i], tail.to)
	}
	last := -1 // the run of the last span
	for _, b := range g.bases {
		i := slices.IndexFunc(runs, func(run []storedSegment) bool {
			end := run[len(run)-1].to
			return run[0].from.compare(b.from) <= 0 && b.from.compare(end) <= 0 &&
				b.at.Revision <= g.reach(run).Revision
		})
		switch {
		case i < 0:
			spans = append(spans, Span{First: b.at, Last: b.at})
		case i != last:
			reach := g.reach(runs[i])
			spans = append(spans, Span{First: b.at, Last: Position{reach.Revision, max(reach.Nanos, b.at.Nanos)},
				log: runs[i]})
		}
		s := &spans[len(spans)-1]
		s.bases, last = append(s.bases, b), i
	}
	return spans
}

// reach returns the revision and the time up to which a run has all changes. The head may know that none has followed.
func (g *Generation) reach(run []storedSegment) Position {
	end := run[len(run)-1].to
	tail, _ := parseSegment(g.Head.Tail)
	if _, found := endingAt(run, tail.to); !found {
		return end
	}
	if !g.Head.Through.IsZero() {
		end.Nanos = max(end.Nanos, g.Head.Through.UnixNano())
	}
	return Position{max(end.Revision, g.Head.Revision), end.Nanos}
}

// reaches reports whether the span has everything up to the last position of its generation.
func (s *Span) reaches(g *Generation) bool {
	base := s.bases[len(s.bases)-1]
	if !g.Continuous() {
		newest, ok := parseBase(g.Head.Base)
		return !ok || base.compare(newest) >= 0
	}
	if g.last.compare(base.from) <= 0 || g.last.Revision < base.at.Revision {
		return true
	}
	for _, run := range connect(g.segments) { // The last position may be on another branch of the span's run.
		if _, found := endingAt(run, g.last); found && len(s.log) > 0 {
			return run[0] == s.log[0]
		}
	}
	return false
}

func endingAt(log []storedSegment, p Position) (int, bool) {
	return slices.BinarySearchFunc(log, p, func(s storedSegment, p Position) int { return s.to.compare(p) })
}

// connect groups segments into runs. In a run, each segment but the first has its predecessor.
func connect(segments []storedSegment) (runs [][]storedSegment) {
	runOf := make([]int, len(segments))
	for i, s := range segments {
		if before, ok := endingAt(segments, s.from); ok {
			runOf[i] = runOf[before]
		} else {
			runOf[i], runs = len(runs), append(runs, nil)
		}
		runs[runOf[i]] = append(runs[runOf[i]], s)
	}
	return runs
}

// mainBranch returns the branch of a run that has the highest revision. Among equals it prefers that of the head's
// tail, because a writer that was replaced may have later times, and yet older leases and users.
func mainBranch(run []storedSegment, tail Position) (branch []storedSegment) {
	last := len(run) - 1
	if i, found := endingAt(run, tail); found {
		descends := map[Position]bool{tail: true}
		for j := i + 1; j < len(run); j++ {
			if descends[run[j].from] {
				descends[run[j].to], i = true, j
			}
		}
		if run[i].to.Revision == run[last].to.Revision {
			last = i
		}
	}
	for found := true; found; last, found = endingAt(run, run[last].from) {
		branch = append(branch, run[last])
	}
	slices.Reverse(branch)
	return branch
}

// Problems describes each missing or damaged object that is known, with the last restorable point before it.
func (g *Generation) Problems() (all []string) {
	spans := g.Spans()
	describe := func(what string, end Position) {
		if i := lastIndex(spans, func(s Span) bool { return s.bases[0].from.compare(end) < 0 }); i >= 0 {
			what += fmt.Sprintf("; the last restorable point before it is %v", spans[i].Last)
		}
		all = append(all, what)
	}
	reported := map[Position]bool{}
	for _, d := range g.damage {
		describe(d.err.Error(), d.segment.to)
		reported[d.segment.to] = true
	}
	// Each position that something continues from must be the end of a segment. The log before the first base backup
	// may be partly expired.
	require := func(end Position) {
		if _, ok := endingAt(g.segments, end); !ok && !reported[end] && end.compare(g.first) > 0 {
			describe(fmt.Sprintf("the segment that ends at %v is missing (%s/%s/%s_*)", end, g.Name, logFolder,
				end.name()), end)
			reported[end] = true
		}
	}
	for _, s := range g.segments {
		require(s.from)
	}
	require(g.last)
	return all
}

func lastIndex[T any](all []T, match func(T) bool) int {
	for i, x := range slices.Backward(all) {
		if match(x) {
			return i
		}
	}
	return -1
}
