package ocr

import (
	"slices"
	"strings"
	"time"

	"althing/internal/wire"
	"althing/oracle"
	"althing/oracle/aggregate"
	"althing/protocol/internal/signed"
)

// Reconfigure returns the command that replaces Options.Feeds at a running operator. The change is not saved: the host
// passes the current feeds to New at each start.
func Reconfigure(feeds []oracle.Feed) []byte {
	return signed.AppendList([]byte{tagFeeds}, sortedFeeds(feeds), appendFeed)
}

func sortedFeeds(feeds []oracle.Feed) []oracle.Feed {
	byName := func(a, b oracle.Feed) int { return strings.Compare(a.Name, b.Name) }
	return slices.SortedFunc(slices.Values(feeds), byName)
}

func appendFeed(b []byte, f oracle.Feed) []byte {
	b = wire.AppendString(wire.AppendString(b, f.Name), f.Unit)
	return wire.AppendUints(b, uint64(f.Deviation), uint64(f.Heartbeat), uint64(f.Tolerance))
}

// decodeFeeds reads a command of Reconfigure.
func decodeFeeds(cmd []byte) (feeds []oracle.Feed, ok bool) {
	tag, rest := signed.Open(cmd)
	if tag != tagFeeds {
		return nil, false
	}
	d := decoder{rest}
	feeds = list(d, oracle.MaxFeeds, func() oracle.Feed {
		return oracle.Feed{Name: d.text(oracle.MaxName), Unit: d.text(oracle.MaxUnit),
			Deviation: aggregate.Share(d.Uint()), Heartbeat: time.Duration(d.Uint()),
			Tolerance: aggregate.Share(d.Uint())}
	})
	for i := 1; i < len(feeds); i++ {
		d.Require(feeds[i-1].Name < feeds[i].Name)
	}
	return feeds, d.Done()
}

// reconfigure replaces the feeds. The voted round stays, and so do the report and the endorsement of each feed that
// stays. A new feed counts as endorsed in the voted round, as at a start: operators also vote for feeds they lack.
func (o *Operator) reconfigure(feeds []oracle.Feed) {
	latest, endorsed := make([]*oracle.Report, len(feeds)), slices.Repeat([]uint64{o.voted}, len(feeds))
	for i := range feeds {
		if f, ok := o.feed(feeds[i].Name); ok {
			latest[i], endorsed[i] = o.latest[f], o.endorsed[f]
		}
	}
	held, options := distinct(o.latest), *o.options // clones share the options
	options.Feeds = feeds
	o.options, o.latest, o.endorsed = &options, latest, endorsed
	for _, r := range slices.Backward(held) {
		if o.keep(r) { // it has a value of a new feed
			o.news.Reports = append(o.news.Reports, r)
		}
	}
}
