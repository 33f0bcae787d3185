package calc

import "althing/internal/terminal"

const output = "text or json."

// Texts of flags that several attacks have.
const (
	helpProfit   = "What the attacker gains if it succeeds."
	helpReserve  = "Value of one side of the pool: half of its liquidity."
	helpFee      = "Fee of the pool for a trade."
	helpWindow   = "Time over which the price is averaged; whole blocks count."
	helpInterval = "Time from block to block."
)

// Help has the text of each flag of each calculator.
var Help = terminal.Help{
	"calc quorum": {
		"expression": "Read quorums, such as a*b + c*d or choose(2, a, b, c).",
		"nodes":      "Number of voting nodes.",
		"failures":   "Number of failures to tolerate (default: the most that are possible).",
		"byzantine":  "Failed nodes may send wrong messages, not only stop.",
		"first":      "Quorum size of the first phase: prepare, or election.",
		"second":     "Quorum size of the second phase (default: the smallest that intersects every first quorum).",
		"fast":       "Size of Fast Paxos' fast quorums, which accept commands directly from clients (default: none).",
		"writes":     "Write quorums (default: the smallest sets that intersect every read quorum).",
		"reads":      "Share of reads among the commands, 0 to 1.",
		"capacity":   "Commands per second that a node can handle.",
		"survive":    "Number of failures in a chosen quorum that need no second attempt.",
		"down":       "Probability that a node is down.",
		"output":     output,
	},
	"calc availability": {
		"nodes":       "Number of nodes; for several regions, the number in each, separated by commas.",
		"quorum":      "Number of nodes that must be up (default: a majority).",
		"down":        "Probability that a node is down while its region is up.",
		"region-down": "Probability that a whole region is down.",
		"output":      output,
	},
	"calc staleness": {
		"replicas":       "N: number of replicas of a key.",
		"read":           "R: number of answers that a read waits for.",
		"write":          "W: number of acknowledgements that a write waits for.",
		"network":        "Measured delay distributions to use: ssd, disk, ymmr or wan.",
		"write-delay":    "Delay of a write from the coordinator to a replica (default: from --network).",
		"ack-delay":      "Delay of its acknowledgement (default: from --network).",
		"read-delay":     "Delay of a read from the coordinator to a replica (default: from --network).",
		"response-delay": "Delay of its answer (default: from --network).",
		"apart":          "Additional one-way delay to all replicas but one (default: from --network).",
		"after":          "Times after a write at which reads start.",
		"chance":         "Required probability that a read sees the write.",
		"trials":         "Number of simulated pairs of a write and a read.",
		"seed":           "Seed of the random delays.",
		"output":         output,
	},
	"calc timeouts": {
		"rtt":       "Longest round trip between two members.",
		"regions":   "Regions of the members; the longest round trip between them counts, if it is above --rtt.",
		"flush":     "Slowest disk flush of a member.",
		"loss":      "Probability that a heartbeat is lost or late.",
		"drift":     "Largest error of a clock's rate, as a share.",
		"nodes":     "Number of members.",
		"votes":     "Votes needed to win an election (default: a majority).",
		"request":   "Timeout of one attempt of a client; prints for how long it retries.",
		"risk":      "Accepted probability that lost heartbeats alone cause an election, per timeout.",
		"heartbeat": "Configured heartbeat interval, to check it; with --election.",
		"election":  "Configured election timeout, to check it; with --heartbeat.",
		"output":    output,
	},
	"calc latency": {
		"regions": "Regions of the servers, one in each: VA OR CA IR SI TO SY SP, or as clouds call them, such as " +
			"eu-central-1.",
		"matrix":     "File with the round trips between sites.",
		"nodes":      "Number of servers with equal distances, together with --rtt.",
		"rtt":        "Round trip between any two of --nodes.",
		"quorum":     "Number of servers that must store a command, with the leader (default: a majority).",
		"clients":    "Relative number of clients at each site (default: equal).",
		"flush":      "Time of a disk flush; servers flush in parallel.",
		"client-rtt": "Round trip between a client and a server at its own site (default 0s: it is beside it).",
		"output":     output,
	},
	"calc ring": {
		"nodes":  "Number of nodes on the ring.",
		"points": "Number of points of each node.",
		"output": output,
	},
	"calc replication": {
		"replicas": "Round trip to each replica.",
		"hops":     "One-way delays along a chain: client to head, …, to tail, to client.",
		"writes":   "Writes per second that the group accepts.",
		"applied":  "Writes per second that an asynchronous replica can apply.",
		"for":      "How long the writes have lasted.",
		"output":   output,
	},
	"calc confirmations": {
		"attacker": "Attacker's share of the mining power, 0 to 1.",
		"blocks":   "Number of confirmations; the block with the payment is the first.",
		"risk":     "Accepted probability that the payment is reversed.",
		"delay":    "Time until all honest miners have a new block.",
		"interval": "Mean time between two blocks.",
		"output":   output,
	},
	"calc corruption": {
		"stakes":   "Stake of each operator, separated by commas.",
		"weights":  "Weight of each operator in the median (default: equal).",
		"slashed":  "Part of its stake that a liar expects to lose.",
		"income":   "Future income that each liar loses.",
		"failures": "Number of liars that the protocol tolerates (default: the most that are possible).",
		"sources":  "Cost of falsifying each source, separated by commas.",
		"profit":   helpProfit,
		"output":   output,
	},
	"calc flashloan": {
		"move":     "Change of the price; for a fall write --move=-50% (default 100%).",
		"loan":     "Amount that the attacker borrows and buys with, instead of --move.",
		"loan-fee": "Fee of the lender.",
		"reserve":  helpReserve,
		"fee":      helpFee,
		"window":   helpWindow,
		"interval": helpInterval,
		"profit":   helpProfit,
		"output":   output,
	},
	"calc twap": {
		"move":       "Change of the average; for a fall write --move=-5%.",
		"mean":       "arithmetic, as in Uniswap v2, or geometric, as in v3.",
		"controlled": "Number of blocks in a row that the attacker makes; it matters from 2.",
		"reserve":    helpReserve,
		"fee":        helpFee,
		"window":     helpWindow,
		"interval":   helpInterval,
		"profit":     helpProfit,
		"output":     output,
	},
	"calc bribe": {
		"voters":  "Number of voters.",
		"reward":  "What a voter gets for agreeing with the result.",
		"penalty": "What a voter loses otherwise.",
		"appeal":  "Probability that judges who are not bribed overturn a false result.",
		"promise": "A bribe for each voter; prints at which belief a voter takes it.",
		"profit":  helpProfit,
		"output":  output,
	},
}
