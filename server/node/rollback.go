package node

import (
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"althing/process"
)

const (
	// maxNames bounds the keys in one log line, and maxName the bytes of one key, so that the lines stay readable and
	// log collectors accept them.
	maxNames = 100
	maxName  = 200
)

// reportRollback reports requests that this member had applied, or may have applied, and that were
// rolled back. It waits until the lines are written, because the process then forgets them.
func (g *Group) reportRollback(es []process.Entry, sure uint64) {
	if len(es) == 0 {
		g.n.o.Log.Warn("pruned blocks were rolled back: their writes are lost, and cannot be listed", "group", g.id)
		if hook := g.n.o.Hooks.UndoneUnlisted; hook != nil {
			hook(g.id)
		}
		return
	}
	n := 0
	for n < len(es) && es[n].Index <= sure {
		n++
	}
	certain, possible := g.logRolledBack(es[:n], true), g.logRolledBack(es[n:], false)
	// In a proof-of-work chain, a linearizable read is an entry too.
	if certain+possible == 0 && g.n.o.Protocol.Facts.Seals {
		g.n.o.Log.Warn("blocks without writes were rolled back: the reads that they confirmed may have been stale",
			"group", g.id, "first", es[0].Index, "last", es[len(es)-1].Index)
	}
	if hook := g.n.o.Hooks.Undone; hook != nil {
		hook(g.id, certain, possible)
	}
}

// logRolledBack logs the commands in es, and returns their number. The first line has the
// number, and the lines after it the keys.
func (g *Group) logRolledBack(es []process.Entry, certain bool) (count int) {
	es = slices.DeleteFunc(slices.Clone(es), func(e process.Entry) bool { return e.Req.Kind != process.Command })
	if len(es) == 0 {
		return 0
	}
	toucher, _ := g.machine.(process.Toucher)
	var names []string
	known := make(map[string]bool)
	for i := range es {
		if toucher == nil {
			break
		}
		for _, name := range toucher.Touches(es[i].Req.Cmd) {
			if name = quoteKey(name); !known[name] {
				known[name], names = true, append(names, name)
			}
		}
	}
	text := "writes that this member had applied were rolled back"
	if !certain {
		text = "writes were rolled back that this member may have applied before a restart"
	}
	log, last := g.n.o.Log, &es[len(es)-1]
	log.Warn(text, "group", g.id, "certain", certain, "count", len(es), "keys", len(names),
		"first", es[0].Index, "last", last.Index, "epoch", last.Epoch)
	for some := range slices.Chunk(names, maxNames) {
		log.Warn("keys of the rolled back writes", "group", g.id, "certain", certain, "names", strings.Join(some, " "))
	}
	return len(es)
}

// quoteKey formats a key for a log line. It is quoted unless it is a plain word.
func quoteKey(name string) string {
	tail := ""
	if len(name) > maxName {
		name, tail = name[:maxName], "…"
	}
	odd := func(r rune) bool { return !unicode.IsGraphic(r) || unicode.IsSpace(r) || r == '"' }
	if name == "" || !utf8.ValidString(name) || strings.ContainsFunc(name, odd) {
		name = strconv.Quote(name)
	}
	return name + tail
}
