package node

import (
	"context"

	"althing/process"
)

func (g *Group) accusations() []process.Proof {
	g.published.Lock()
	defer g.published.Unlock()
	return g.published.proofs
}

// requestExplanation has the loop ask the process, which nobody else may.
func (g *Group) requestExplanation(ctx context.Context) (string, error) {
	if g.refilling.Load() { // The loop is going to replace proc.
		return "", nil
	}
	if _, ok := g.proc.(process.Explainer); !ok {
		return "", nil
	}
	why := make(chan string, 1)
	if !g.enqueue(func(in *inbox) { in.explanations = append(in.explanations, why) }) {
		return "", ErrClosed
	}
	select {
	case s := <-why:
		return s, nil
	case <-g.n.ctx.Done():
		return "", ErrClosed
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// explain answers those who asked why nothing commits.
func (g *Group) explain(asked []chan<- string) {
	if len(asked) == 0 {
		return
	}
	why := g.proc.(process.Explainer).Explain(g.now)
	for _, c := range asked {
		c <- why // it has room for one
	}
}
