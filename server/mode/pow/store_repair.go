package pow

import (
	"context"
	"sync"

	"althing/server/capability"
)

// refillKey identifies the unfinished repair that says what an empty store waits for.
const refillKey = "voted snapshot"

// Run also explains the wait of an empty store, which lasts for many blocks.
func (m *Mode) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { m.explainRefill(ctx) })
	m.Mode.Run(ctx)
	tasks.Wait()
}

func (m *Mode) explainRefill(ctx context.Context) {
	h := m.Host
	empty := func() bool { return h.Rebuilding() && h.Store.State().Index == 0 }
	if !empty() {
		return
	}
	why := "the damaged store is replaced by a snapshot for which most miners have voted in their blocks, which " +
		"can take 32 blocks plus the confirmations. " + capability.Of(h.Protocol.Name, false).NoSnapshot(
		capability.Target{Member: h.Name, Endpoint: h.OtherClientURL()})
	h.Log.Warn(why)
	h.Repairs.SetUnfinished(refillKey, why)
	for empty() && h.Sleep(ctx, h.Heartbeat) {
	}
	h.Repairs.SetUnfinished(refillKey, "")
}
