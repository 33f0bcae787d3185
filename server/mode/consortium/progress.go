package consortium

import (
	"context"
	"strings"

	"althing/protocol/pnyx"
	"althing/server/member/deploy"
)

// Progress reports the era of this member's data, and its first pending transaction.
func (m *Mode) Progress(ctx context.Context) deploy.Progress {
	p := deploy.Progress{Era: m.view.Load().passed}
	waits := make(chan string, 2) // An inspection that fails may still run.
	go func() {
		if err := m.inspect(func(r *pnyx.Replica) { waits <- waitsFor(r) }); err != nil {
			waits <- "the consortium's store has stopped"
		}
	}()
	select {
	case p.Waits = <-waits:
	case <-ctx.Done():
		p.Waits = "the consortium's store is too busy to say what it waits for"
	}
	return p
}

// waitsFor returns the first clause of a replica's explanation. The others may name keys, which need a login.
func waitsFor(r *pnyx.Replica) string {
	text, _, _ := strings.Cut(r.Explain(0), ";")
	if text != "" && r.Standing() == pnyx.Serving {
		text += " (althing tx explain lists the pending transactions)"
	}
	return text
}
