// Package protocol is the catalog: every protocol this house speaks, one line each.
package protocol

import (
	"slices"

	"althing/process"
	"althing/protocol/benor"
	"althing/protocol/broadcast"
	"althing/protocol/chain"
	"althing/protocol/dynamo"
	"althing/protocol/fastpaxos"
	"althing/protocol/hotstuff"
	"althing/protocol/multileader"
	"althing/protocol/multipaxos"
	"althing/protocol/nakamoto"
	"althing/protocol/ocr"
	"althing/protocol/paxos"
	"althing/protocol/pbft"
	"althing/protocol/pnyx"
	"althing/protocol/primarybackup"
	"althing/protocol/raft"
	"althing/protocol/snapshot"
	"althing/protocol/tendermint"
	"althing/protocol/vr"
	"althing/protocol/vsync"
)

// All lists the protocols, in order of name. A new one is a folder beside this
// file, and a line here.
var All = []process.Protocol{
	benor.Protocol,
	broadcast.Causal,
	chain.Protocol,
	chain.CRAQ,
	snapshot.ChandyLamport,
	dynamo.Protocol,
	fastpaxos.Coordinated,
	fastpaxos.Uncoordinated,
	broadcast.FIFO,
	hotstuff.Protocol,
	snapshot.LaiYang,
	multileader.Siblings,
	multileader.LastWriter,
	multipaxos.Protocol,
	nakamoto.Protocol,
	paxos.Protocol,
	pbft.Protocol,
	pnyx.Protocol,
	primarybackup.Sync,
	primarybackup.Async,
	primarybackup.SemiSync,
	raft.Protocol,
	broadcast.Reliable,
	tendermint.Protocol,
	broadcast.Total,
	vr.Protocol,
	vr.Diskless,
	vsync.Protocol,
	vsync.Causal,
	vsync.FIFO,
}

// Steppable lists the protocols for hosts that need no clients: scripts, the explorer, the page. Beside Simulated it
// has the oracle network, which takes observations and not commands.
var Steppable = append(slices.Clip(Simulated), ocr.Manual)

// Simulated lists the protocols for the simulator. Beside All it has the open network of proof of work, which a server
// chooses with a setting.
var Simulated = append(slices.Clip(All), nakamoto.OpenSimulation)

// Find returns the protocol of that name.
func Find(name string) (process.Protocol, bool) { return find(All, name) }

// FindSteppable is Find among Steppable.
func FindSteppable(name string) (process.Protocol, bool) { return find(Steppable, name) }

func find(among []process.Protocol, name string) (process.Protocol, bool) {
	for _, p := range among {
		if p.Name == name {
			return p, true
		}
	}
	return process.Protocol{}, false
}
