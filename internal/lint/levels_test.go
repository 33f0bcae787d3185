package lint

// levels assigns each package a layer. An import only points down, or connects a package with one inside it.
var levels = map[string]int{
	// Libraries.
	"clock": 0, "process": 0, "process/processtest": 2, "process/simsig": 1, "process/memrecords": 1,
	"process/memrecords/tally": 1, "internal/wire": 0, "internal/lthash": 0, "internal/nearest": 0,
	"internal/textfile": 0, "internal/units": 0, "internal/signing": 1, "internal/webui": 1, "process/logdamage": 1,
	"blocks": 1, "confirm": 1, "lease": 1, "oplog": 1, "partition": 1, "policy": 1, "quorum": 1, "region": 1,
	"replication": 1, "retry": 1, "timing": 1, "crdt": 2,
	// Protocols, and what several share.
	"protocol/internal/requests": 1, "protocol/internal/settings": 1, "protocol/internal": 2, "protocol/*": 3,
	"protocol": 4,
	// Testing tools.
	"history": 2, "history/invariant": 3, "history/judge": 4, "spec": 2, "trace": 2, "trace/shiviz": 3,
	"trace/diagram": 3, "trace/itf": 3,
	"trace/refine": 3, "trace/refine/steps": 2, "trace/replay": 4,
	"world": 3, "script": 4, "sim": 4, "sim/rng": 1, "sim/eventqueue": 1, "sim/fault": 1, "sim/storeclient": 3,
	"sim/race": 2, "sim/adversary": 4, "sim/schedule": 4, "sim/wide": 4, "sim/refinetest": 5, "sim/cluster": 5,
	"explore": 2, "explore/valence": 3, "explore/group": 4, "explore/models": 4, "explore/flp": 5,
	"plan": 3, "plan/prove": 6,
	"lab/internal/plain": 0, "lab/playground": 5, "lab": 6,
	// An oracle network, and parts of oracles that programs can import on their own.
	"oracle": 2, "oracle/evm": 2, "oracle/rotation": 3, "oracle/feeds": 4, "sim/oraclesim": 5, "server/oraclenode": 5,
	"oracle/attack": 1, "oracle/attest": 1, "oracle/beacon": 1, "oracle/reputation": 1, "oracle/reveal": 1,
	"oracle/twap": 1, "oracle/vrf": 1, "oracle/optimistic": 2,
	// A running member.
	"server/zones":      2,
	"server/capability": 1, "server/grpcserver": 2, "server/telemetry": 2, "server/evidence": 2,
	"server/node/wal": 2, "server/node/transport": 2, "server/node": 3, "server/node/recorddb": 4,
	"server/node/stall": 2, "server/kv/auth": 2, "server/kv": 3, "server/gateway": 3, "server/doctor": 3,
	"server/etcd/concurrency": 2, "server/etcd/bftstream": 2, "server/etcd": 4,
	"server/objects": 4, "server/ranges": 4, "server/dashboard": 4, "server/discovery": 1,
	"server/archive/blob": 1, "server/archive": 5,
	"server/overlay": 5, "server/member/core": 4, "server/member/deploy": 5, "server/member": 6,
	"server/bftproxy": 5, "server/consortium/governance": 4, "server/consortium/receipts": 5,
	"server/consortium/api":    6,
	"server/consortium/client": 7, "server/ethrpc": 3, "server/oraclerelay": 6,
	// Deployment modes. A new one needs no entry.
	"server/mode/internal": 6, "server/mode/bft": 6, "server/mode": 7,
	// The library for a user's state machine. "." is the root package.
	"server/rsm": 3, ".": 5, "althingprom": 6, "althingtest": 6,
	// Whole-cluster simulation. Its subpackages are the layers below it.
	"sim/wholecluster/bubble": 1, "sim/wholecluster/simnet": 2, "sim/wholecluster/simdisk": 5,
	"sim/wholecluster/rig": 8, "sim/wholecluster/*": 9, "sim/wholecluster/operator": 10, "sim/wholecluster": 11,
	"sim/wholecluster/soak": 12,
	// Small parts of the product.
	"internal/version": 0, "internal/printable": 0, "internal/tlsconfig": 1, "internal/kubeapi": 0,
	"internal/testsuite": 0, "internal/freeport": 1, "internal/admission": 1, "internal/stuck": 1,
	"internal/campaign": 1, "internal/fdlimit": 1, "internal/parallel": 1, "internal/session": 2,
	"internal/supervise": 2, "internal/load": 4, "internal/terminal": 5, "internal/connect": 6,
	// The command.
	"cmd/internal/maelstrom": 5, "cmd/internal/migrate": 5, "cmd/internal/usable": 5,
	"cmd/internal/flagutil": 6, "cmd/internal/faultinject": 6, "cmd/internal/etcdcompat": 6, "cmd/internal/listen": 7,
	"cmd/internal/instance": 8, "cmd/internal/localcluster": 9, "cmd/internal/cli/pow": 10,
	"cmd/internal/cli/serve": 10, "cmd/internal/cli": 11,
	"cmd/internal/memory": 0, "cmd/internal/prefixrestore": 5,
	"cmd/internal/keyscan": 4, "cmd/internal/clustertest/testfile": 5, "cmd/internal/clustertest/sandbox": 5,
	"cmd/internal/clustertest/*": 6, "cmd/internal/clustertest/workload": 7, "cmd/internal/clustertest/report": 8,
	"cmd/internal/clustertest": 9,
	"cmd/althing":              12, "examples/*": 12, "internal/lint": 12, "internal/e2e": 12,
}

// hosts run any protocol. The caller gives them one.
var hosts = []string{"server/node", "world", "sim", "script", "explore", "cmd/internal/maelstrom"}

// notHosts are inside a host, but are none: they simulate oracle networks, and members that choose their protocol.
var notHosts = []string{"sim/oraclesim", "sim/wholecluster"}

// tiers orders the top-level directories, from the bottom. One that is not listed is a library in the tier of "".
var tiers = [][]string{
	{"process", "retry"}, {"internal"}, {""}, {"trace", "history"}, {"world"}, {"oracle"}, {"protocol"}, {"server"},
	{"sim", "explore", "script"}, {"plan", "lab"}, {".", "althingprom", "althingtest"}, {"cmd", "examples"},
}

// upward is the one package that imports a higher top-level directory. It is public, so it cannot move.
const upward = "trace/replay"

// independent lists what a package must not import, directly or through other packages of this module.
var independent = map[string][]string{
	"server/member":      {"althing/protocol", "althing/server/mode"},
	"server/member/core": {"althing/server/kv", "google.golang.org/grpc", "go.etcd.io"},
	".":                  {"google.golang.org", "github.com/cockroachdb", "github.com/prometheus", "go.etcd.io"},
}
