package ocr

import (
	"bytes"
	"strconv"
	"time"

	"althing/oracle"
	"althing/oracle/aggregate"
	"althing/process"
)

// Manual is the protocol for hosts without sources and without a time of day: scripts, the explorer, the page. It has
// one feed, x, which is due when it has moved by a tenth, or after three rounds. Each command begins the next round
// at its operator, which observes the number that the command ends with: "put x 42".
var Manual = func() process.Protocol {
	const tenth = 10 * aggregate.Percent
	feed := oracle.Feed{Name: "x", Deviation: tenth, Tolerance: tenth, Heartbeat: 3 * manualPeriod}
	p := New(Options{Period: manualPeriod, Feeds: []oracle.Feed{feed}})
	plain := p.New
	p.New = func(c process.Config) process.Process { return manual{plain(c).(*Operator)} }
	return p
}()

const manualPeriod = time.Second

type manual struct{ *Operator }

func (m manual) Clone() process.Process { return manual{m.Operator.Clone().(*Operator)} }

func (m manual) Step(in process.Input, out *process.Output) {
	if in.Kind != process.Submit {
		m.Operator.Step(in, out)
		return
	}
	m.news = News{}
	for _, q := range in.Reqs {
		units, err := strconv.ParseInt(string(q.Cmd[len(bytes.TrimRight(q.Cmd, "0123456789")):]), 10, 64)
		if err != nil || q.Kind != process.Command || !m.group.Has(m.self) {
			m.submit(q, out) // refuses it
			continue
		}
		round := max(m.Status().Epoch, m.voted, m.settled) + uint64(manualPeriod.Milliseconds())
		m.observe(round, []Reading{{Feed: "x", Value: oracle.Value{Units: units}}}, out)
		out.Reply(q, nil)
	}
}
