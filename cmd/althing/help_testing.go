package main

import "althing/internal/terminal"

// testingHelp describes the flags and arguments of the commands that simulate, explore and check.
var testingHelp = terminal.Help{
	"sim compare": {
		"protocols": "Protocols to compare, separated by commas (default: all with a total order of commits).",
		"scenario":  "Fault in the middle third of the run: leader-crash, partition, slow-disk, wan, …, or all.",
		"nodes":     "Number of replicas.",
		"rate":      "Operations per second of virtual time, of all clients together.",
		"reads":     "Percentage of the operations that are reads.",
		"duration":  "Virtual time of a run. The fault lasts for the middle third.",
		"seed":      "Seed of all random choices.",
		"regions": "Regions of the replicas, in order: VA, CA, OR, IR, …; with more replicas than regions, the list " +
			"starts again.",
		"ways": "Places of the replicas, as one-way delays: a row for each place, with the delay to every place, " +
			"such as 1ms,30ms/30ms,1ms.",
		"one-way":   "One-way delay of a message, without --regions and --ways.",
		"flush":     "Mean time of a disk flush.",
		"heartbeat": "Interval between heartbeats (default: from the round trip).",
		"election":  "Shortest election timeout; the longest is twice that (default: from the round trip).",
		"retry":     "Time after which a client asks another replica (default: 5/4 of the longest election timeout).",
		"skew":      "How far clocks jump ahead in the scenario clock-skew.",
		"quorums": "Quorum sizes of multipaxos: for elections, then for commands (default: majorities). Of dynamo: " +
			"how many replicas a read waits for, then a write (default: most).",
		"bucket": "Bucket of dynamo that the keys are in: lww if the last writer wins, and the number of replicas of " +
			"a key (default 3), as in 5 or lww5.",
		"wide": "Compare decisions among up to 256 replicas (nakamoto: 4096) all over the world, without faults, " +
			"and what attackers of each size can do. Of the flags above, only --protocols, --nodes, --regions, " +
			"--flush and --seed change the result then.",
		"attacker": "With --wide: share of the power of an attacker against whom decisions of nakamoto are to be " +
			"safe (default 0.1).",
		"risk":     "With --wide: chance that such an attacker undoes one (default 0.001).",
		"interval": "With --wide: mean time from block to block (default 10m).",
		"page":     "Also write the comparison as one HTML page to this file.",
		"output":   helpOutput,
	},
	"sim run": {
		"protocol": "Protocol to simulate.",
		"list":     "Print the protocols, which failures they survive and what they promise.",
		"seed":     "First seed. The same seed always gives the same run.",
		"seeds":    "Number of seeds to run.",
		"nodes":    "Number of voters at the start (default: drawn from the seed).",
		"liars": "Number of Byzantine replicas, at most as many as the protocol tolerates. An adversary mutates " +
			"their messages.",
		"twins-only": "Leave out the adversary: each Byzantine replica is only a pair of twins that run honest code.",
		"quorums":    "Quorum sizes of multipaxos' two phases among --nodes voters, or Q1,Q2,N (default: majorities).",
		"faults":     "Faults to inject, separated by commas: none, net, disk, clock, crash, ops, all, or one kind.",
		"duration":   "Virtual time with faults. Afterwards all faults end, and the group must make progress.",
		"clients":    "Number of clients (default: drawn from the seed).",
		"rate":       "Requests per second of virtual time (default: drawn from the seed).",
		"trace":      "Write the run to a file, as JSON lines; only with one seed.",
		"short":      "If a run fails, write the shortest failing run found to a file, as JSON lines.",
		"replay":     "Run a trace again and compare; other flags are ignored.",
		"tla":        "Check the trace against its protocol's TLA+ specification, and write it to a directory for TLC.",
		"keep-on":    "Continue after a seed that fails.",
		"no-shrink":  "Do not search for a shorter run when one fails.",
	},
	"explore flp": {
		"protocol":   "A protocol, or a model of binary consensus: wait-all, eager, coordinator, ben-or.",
		"steps":      "Number of events for which the run stays undecided, at least.",
		"draw":       "Number of events to draw.",
		"max-states": "Largest number of states of a model to visit.",
		"mermaid":    "Write the run to a file, as a Mermaid diagram.",
		"plantuml":   "Write the run to a file, as a PlantUML diagram.",
		"trace":      "Write the run to a file, as JSON lines.",
	},
	"explore states": {
		"protocol":    "Protocol to explore.",
		"replicas":    "Number of voters (default 3).",
		"elections":   "Number of timeouts at replicas that do not lead (default 1).",
		"beats":       "Number of timeouts at a leader.",
		"requests":    "Number of commands; each may go to any replica (default 1).",
		"reads":       "Number of reads that bypass the log; each may go to any replica.",
		"crashes":     "Number of crashes, each with a restart; any prefix of unsynced records may survive.",
		"compactions": "Number of times that a replica saves its applied state and compacts its log.",
		"duplicates":  "Number of messages that arrive twice.",
		"drops":       "Number of messages lost; not with --unordered, where any message may never arrive.",
		"seals":       "Number of blocks that get their seal, for protocols that prove work.",
		"liar":        "Replica that lies: a second copy of it runs under the same key.",
		"unordered":   "Links may reorder messages: many more states.",
		"quick-disks": "Records are durable immediately, even with --crashes.",
		"search":      "breadth: shortest counterexamples; depth: less memory; walk: random runs.",
		"walks":       "Number of random runs.",
		"max-depth":   "Largest number of steps from the start.",
		"max-states":  "Stop after this many states.",
		"memory":      "Stop when the states take this many megabytes (default 4096).",
		"timeout":     "Stop after this time.",
		"workers":     "Number of threads (default: one for each core).",
		"seed":        "Seed of the fingerprints and of the random runs.",
		"trace":       "Write a counterexample's events to a file, as JSON lines.",
		"short":       "Write only the events that cause the violation to a file, as JSON lines.",
		"script":      "Write a counterexample to a file, as a script that replays it.",
		"checkpoint":  "Save the search to a file every minute, and when it is interrupted.",
		"resume":      "Continue from the file of --checkpoint, if it exists.",
	},
	"trace text":     {"file": helpTrace, "from": helpFrom, "to": helpTo},
	"trace mermaid":  {"file": helpTrace, "from": helpFrom, "to": helpTo},
	"trace plantuml": {"file": helpTrace, "from": helpFrom, "to": helpTo},
	"trace itf":      {"file": helpTrace},
	"trace go": {
		"file":    "A trace, as written by althing sim --short or explore --trace.",
		"package": "Package of the test (default: the protocol's, with _test appended).",
		"name":    "Name of the test, without the prefix Test.",
		"expect": "kept: the test passes if no promise is broken; violated: it passes as long as the trace still " +
			"breaks its promise.",
	},
	"trace shiviz": {"file": helpTrace},
	"trace check": {
		"file": "A ShiViz log.",
		"expression": "Regular expression that takes the entries apart, with the groups host, clock and event " +
			"(default: the first line of the log, or ShiViz's usual one).",
		"between": "Regular expression for the lines between two executions (default: the second line of the log).",
	},
	"trace follow": {
		"file": helpTrace,
		"tla":  "Write the run and the modules of the specification to a directory, for TLC.",
	},
	"check history": {
		"file": "Recorded histories, each checked separately; - is standard input.",
		"model": "Type of the objects: register, cas, kv, queue, set, lock; or of the transactions: " +
			"list-append, rw-register.",
		"consistency": "The promise to check: linearizable; for a register or kv also sequential, causal, " +
			"causal-convergence, causal-memory, pram, read-your-writes, monotonic-reads, " +
			"monotonic-writes, writes-follow-reads or convergence; for transactions " +
			"read-committed, monotonic-atomic-view, read-atomic, causal, repeatable-read, " +
			"snapshot-isolation, serializable or strict-serializable.",
		"format": "Format of the files: json, edn, log (of Jepsen, or its history.txt), itf; for transactions also " +
			"plume, awdit; auto: detected from the first lines.",
		"timeout": "Time limit for each object; beyond it the verdict is unknown.",
		"order":   "Write an order of the operations that explains the history to a file; only with one history.",
		"certificate": "Write the proof of the verdict to a file, as JSON lines; only with one history. It is " +
			"verified in any case.",
		"page": "Draw the history, with its order or its violation, as an HTML file; only with one history.",
	},
	"maelstrom": {
		"workload": "Maelstrom's workload: lin-kv, kafka, txn-list-append, txn-rw-register, broadcast, g-set, " +
			"g-counter, pn-counter, echo or unique-ids.",
		"protocol": "Protocol for the workload (default: causal for broadcast; raft for lin-kv, kafka and " +
			"transactions).",
		"election-timeout": "Shortest time that a replica waits for a leader (default: the protocol's). Set it to " +
			"ten times Maelstrom's --latency.",
	},
	"view": {
		"file":   "A run that sim, explore or a test recorded (--trace). None: protocols to play with.",
		"listen": "Where the page is served. Port 0 takes a free one.",
		"output": "Write the run as one page, which needs no server, to this file instead.",
	},
}
