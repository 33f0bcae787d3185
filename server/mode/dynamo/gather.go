package dynamo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"althing/internal/wire"
	"althing/process"
	protocol "althing/protocol/dynamo"
	"althing/server/etcd/backup"
	"althing/server/mode/internal/leaderless"
)

const (
	// pageBytes is how much a member reads at a time for a backup. Its writes to the database wait meanwhile.
	pageBytes = 256 << 10
	// pageTries bounds the attempts to read one page. Each follows a new survey.
	pageTries = 5
)

// The questions of a backup.
const (
	askSurvey  byte = iota + 1
	askPage         // a place, and the first record
	askUnowned      // likewise, but an owner of the place sends no records
)

// A recordInspector is the part of a node.LeaderlessReplica that answers these.
type recordInspector interface {
	InspectRecords(context.Context, func(process.Process) process.Range) ([]process.Record, process.Range, error)
}

// answerBackup answers a question of a gatherer.
func answerBackup(ctx context.Context, replica recordInspector, question []byte) (answer []byte) {
	d := wire.Decoder{B: question}
	kind, place, from := d.Byte(), d.Uint(), string(d.Bytes())
	var survey protocol.Survey
	var page protocol.Page
	if !d.Done() || kind < askSurvey || kind > askUnowned {
		return nil
	}
	records, rest, err := replica.InspectRecords(ctx, func(p process.Process) process.Range {
		r := p.(*protocol.Replica)
		if kind == askSurvey {
			survey = r.Survey()
			return process.Range{}
		}
		if page = r.Page(place); page.Owner && kind == askUnowned {
			return process.Range{}
		}
		span := protocol.PlaceRange(place)
		return process.Range{From: max(from, span.From), To: span.To, Bytes: pageBytes}
	})
	switch {
	case err != nil:
	case kind == askSurvey:
		answer, _ = survey.AppendBinary(nil) // never fails
	default:
		page.Fill(records, rest.From)
		answer, _ = page.AppendBinary(make([]byte, 0, 64+len(records)*64)) // never fails
	}
	return answer
}

func backupQuestion(kind byte, place uint64, from string) []byte {
	return wire.AppendString(wire.AppendUints([]byte{kind}, place), from)
}

// backupPeers is what a gatherer needs of leaderless.Peers.
type backupPeers interface {
	Members() ([]process.ID, error)
	Ask(ctx context.Context, ids []process.ID, question []byte) (map[process.ID][]byte, leaderless.Absences)
	Wait(ctx context.Context, began time.Time) bool
	Describe(leaderless.Absences) string
	Incomplete(absent leaderless.Absences, reason string) error
}

// A gatherer takes one backup of a Dynamo store, as protocol/dynamo/backup.go describes. It holds one page of each
// member in memory.
//
// It does without one member at a time, unless that may have the only replica of a key: two members store each write
// that has the default quorums.
type gatherer struct {
	peers        backupPeers
	now          func() time.Time
	unreplicated func(process.ID) string // see soleReplica

	// The result of the last survey.
	ring    uint64
	present []process.ID
	absent  leaderless.Absences

	missed leaderless.Absences // of all surveys
}

// errUnsettled says that the members or the ring are no longer those of the last survey.
var errUnsettled = fmt.Errorf("%w: the members do not agree on the ring, or keep failing: try again when "+
	"althing ring --wait has returned", backup.ErrIncomplete)

// run implements backup.Store.
func (g *gatherer) run(ctx context.Context, put func([]byte) error) (info backup.StoreInfo, err error) {
	g.missed = make(leaderless.Absences)
	places, err := g.survey(ctx)
	for i := 0; i < len(places) && err == nil; i++ {
		span := protocol.PlaceRange(places[i])
		for span.From < span.To && err == nil {
			var pages []*protocol.Page
			var chunk []byte
			var keys int
			if pages, err = g.readSettled(ctx, places[i], span.From); err == nil {
				chunk, keys, span.From, err = protocol.Merge(places[i], pages)
			}
			if info.Keys += int64(keys); err == nil {
				err = put(chunk)
			}
		}
	}
	if len(g.missed) > 0 {
		info.Caveat = "the backup lacks the writes that no other member had, such as recent ones with w=1, because " +
			"it was taken in this state: " + g.peers.Describe(g.missed)
	}
	return info, err
}

// survey waits until the members agree on the ring, and returns the places that they hold.
func (g *gatherer) survey(ctx context.Context) (places []uint64, err error) {
	var surveys map[process.ID]*protocol.Survey
	for began, again := g.now(), true; again; {
		if surveys, err = g.askSurveys(ctx); err != nil {
			return nil, err
		}
		again = (len(g.absent) > 0 || !g.agree(surveys)) && g.peers.Wait(ctx, began)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if reason := g.indispensable(surveys); reason != "" {
		return nil, g.peers.Incomplete(g.absent, reason)
	}
	if !g.agree(surveys) {
		return nil, errUnsettled
	}
	g.present = slices.Sorted(maps.Keys(surveys))
	for _, s := range surveys {
		g.ring, places = s.Ring, append(places, s.Places...)
	}
	maps.Copy(g.missed, g.absent)
	// The chunks must be in the order of their records.
	slices.SortFunc(places, func(a, b uint64) int {
		return strings.Compare(protocol.PlaceRange(a).From, protocol.PlaceRange(b).From)
	})
	return slices.Compact(places), nil
}

// askSurveys returns the surveys of the members that hold data and can be relied on, and sets absent.
func (g *gatherer) askSurveys(ctx context.Context) (map[process.ID]*protocol.Survey, error) {
	ids, err := g.peers.Members()
	if err != nil {
		return nil, err
	}
	var answers map[process.ID][]byte
	answers, g.absent = g.peers.Ask(ctx, ids, backupQuestion(askSurvey, 0, ""))
	surveys := make(map[process.ID]*protocol.Survey)
	for id, answer := range answers {
		s := new(protocol.Survey)
		if err := s.UnmarshalBinary(answer); err != nil {
			return nil, err
		}
		if s.Rebuilding {
			g.absent[id] = "is being rebuilt after disk damage"
		} else if len(s.Members) > 0 {
			surveys[id] = s
		}
	}
	return surveys, nil
}

// agree reports whether the surveys have the same ring, each of whose members has either answered or is absent.
func (g *gatherer) agree(surveys map[process.ID]*protocol.Survey) bool {
	for _, s := range surveys {
		for _, id := range s.Members {
			o := surveys[id]
			if o == nil && g.absent[id] == "" || o != nil && (o.Ring != s.Ring || !slices.Equal(o.Members, s.Members)) {
				return false
			}
		}
	}
	return len(surveys) > 0
}

// indispensable returns why the backup needs the absent members, or "".
func (g *gatherer) indispensable(surveys map[process.ID]*protocol.Survey) string {
	switch {
	case len(g.absent) == 0:
		return ""
	case len(g.absent) > 1 || len(surveys) == 0:
		return "the others may lack acknowledged writes"
	}
	for id := range g.absent {
		if reason := g.unreplicated(id); reason != "" {
			return reason
		}
	}
	for _, s := range surveys {
		if s.Filling {
			return "the data are still being moved after a change of the ring"
		}
	}
	return ""
}

// readSettled is read, with a new survey after each change of the members' state.
func (g *gatherer) readSettled(ctx context.Context, place uint64, from string) ([]*protocol.Page, error) {
	for try := 1; ; try++ {
		pages, err := g.read(ctx, place, from)
		if !errors.Is(err, errUnsettled) || try == pageTries {
			return pages, err
		}
		// Places that are new in this survey have only writes that began after the backup.
		if _, err := g.survey(ctx); err != nil {
			return nil, err
		}
	}
}

// read returns a page of each present member: first of those that do not own the place, and then of its owners.
func (g *gatherer) read(ctx context.Context, place uint64, from string) (pages []*protocol.Page, err error) {
	ids := g.present
	for _, kind := range []byte{askUnowned, askPage} {
		answers, failed := g.peers.Ask(ctx, ids, backupQuestion(kind, place, from))
		if len(failed) > 0 {
			return nil, errUnsettled
		}
		ids = nil
		for _, id := range slices.Sorted(maps.Keys(answers)) {
			page := new(protocol.Page)
			switch err := page.UnmarshalBinary(answers[id]); {
			case err != nil:
				return nil, err
			case page.Ring != g.ring || page.Rebuilding:
				return nil, errUnsettled
			case page.Owners == 1 && len(g.absent) > 0:
				return nil, g.peers.Incomplete(g.absent, "some keys have a single replica")
			case page.Owner && kind == askUnowned:
				ids = append(ids, id)
			default:
				pages = append(pages, page)
			}
		}
	}
	return pages, nil
}
