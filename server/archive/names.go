package archive

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The objects and folders of a generation.
const (
	headName   = "head.json"
	baseFolder = "base"
	logFolder  = "log"
)

// nameTime has a fixed width, so that names sort by time.
const nameTime = "20060102T150405.000000000Z"

// A Position is a point in the log of a generation. Positions only grow, even if a clock is set back.
type Position struct {
	Revision int64
	Nanos    int64 // Unix time. Everything up to the position happened before it.
}

// Time returns the time of the position.
func (p Position) Time() time.Time { return time.Unix(0, p.Nanos).UTC() }

func (p Position) compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Revision, q.Revision), cmp.Compare(p.Nanos, q.Nanos))
}

// next returns the position after p for a revision and a time.
func (p Position) next(revision int64, at time.Time) Position {
	if revision == p.Revision {
		return Position{revision, max(at.UnixNano(), p.Nanos+1)}
	}
	return Position{revision, at.UnixNano()}
}

// String describes the position for operators.
func (p Position) String() string {
	return fmt.Sprintf("revision %d (%s)", p.Revision, formatTime(p.Time()))
}

// formatTime rounds up, so that the result selects the point that it describes.
func formatTime(t time.Time) string {
	return t.Add(time.Millisecond - 1).UTC().Format("2006-01-02T15:04:05.000Z")
}

func (p Position) name() string {
	return fmt.Sprintf("%019d-%s", p.Revision, p.Time().Format(nameTime))
}

// parsePair reads POSITION_POSITION and a suffix.
func parsePair(name, suffix string) (pair [2]Position, ok bool) {
	first, second, _ := strings.Cut(strings.TrimSuffix(name, suffix), "_")
	for i, text := range []string{first, second} {
		number, date, _ := strings.Cut(text, "-")
		revision, err := strconv.ParseInt(number, 10, 64)
		at, err2 := time.Parse(nameTime, date)
		if err != nil || err2 != nil {
			return pair, false
		}
		pair[i] = Position{revision, at.UnixNano()}
	}
	return pair, name == pair[0].name()+"_"+pair[1].name()+suffix
}

// A segmentID identifies a segment within its generation.
type segmentID struct{ from, to Position }

const segmentSuffix = ".segment"

func (s segmentID) name() string { return s.to.name() + "_" + s.from.name() + segmentSuffix }

func (s segmentID) path(generation string) string {
	return generation + "/" + logFolder + "/" + s.name()
}

func parseSegment(name string) (segmentID, bool) {
	pair, ok := parsePair(name, segmentSuffix)
	return segmentID{from: pair[1], to: pair[0]}, ok && pair[1].compare(pair[0]) < 0
}

// A baseID identifies a base backup within its generation.
type baseID struct {
	at   Position // its revision, and when it was complete
	from Position // of the log before it was taken
}

const baseSuffix = ".base"

func (b baseID) name() string { return b.at.name() + "_" + b.from.name() + baseSuffix }

func (b baseID) path(generation string) string { return generation + "/" + baseFolder + "/" + b.name() }

func (b baseID) compare(c baseID) int {
	return cmp.Or(b.from.compare(c.from), cmp.Compare(b.at.Nanos, c.at.Nanos))
}

func parseBase(name string) (baseID, bool) {
	pair, ok := parsePair(name, baseSuffix)
	return baseID{at: pair[0], from: pair[1]}, ok
}

// A generationID orders generations without a clock. The member's ID separates two that start at once.
type generationID struct {
	number          int
	cluster, member uint64
}

const generationFormat = "%08d-%016x-%016x"

func (g generationID) name() string {
	return fmt.Sprintf(generationFormat, g.number, g.cluster, g.member)
}

func parseGeneration(name string) (g generationID, ok bool) {
	_, err := fmt.Sscanf(name, generationFormat, &g.number, &g.cluster, &g.member)
	return g, err == nil && g.name() == name
}
