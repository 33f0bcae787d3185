package ranges

import "althing/internal/terminal"

// Help has the text of each flag and argument.
var Help = terminal.Help{
	"ranges": {
		"endpoints": "Client URLs of members.",
		"wait":      "Wait until no split or move is under way, and every range has its leader.",
		"timeout":   "Time limit, with --wait.",
		"output":    "text or json.",
	},
	"ranges set": {
		"ranges":      "Split the largest range until there are so many. Ranges are never joined again.",
		"copies":      "Replicas of each range (at first 3).",
		"split-bytes": "Split a range that is larger, with its old versions (at first 512MiB).",
		"split-rate":  "Split a range that has more requests a second for ten seconds (at first 2500).",
		"order":       "Where revisions come from: sequencer or clock. Only when the cluster is divided.",
	},
	"ranges split": {"at": "The first key of the new range."},
	"ranges pin":   {"prefix": "A prefix of keys, such as /registry/events/."},
	"ranges unpin": {"prefix": "A prefix that is pinned."},
	"ranges move": {
		"range":   "Number of the range, as althing ranges shows it.",
		"members": "Names of its members; the first leads. Without any, the cluster places it by itself again.",
	},
	"ranges drain": {"members": "Names of members."},
	"ranges keep":  {"members": "Names of members."},
	"sim ranges": {
		"seed":        "First seed. The same seed and flags give the same run.",
		"seeds":       "Number of seeds to run.",
		"part":        "Run only part I of N of the seeds, from 0.",
		"nodes":       "Number of members (default: 3 to 5, by the seed).",
		"ranges":      "Number of ranges at the start (default: 1 to 4, by the seed).",
		"copies":      "Replicas of each range (default 3).",
		"faults":      "Faults, as for althing sim. With members, ranges are split and moved.",
		"duration":    "Simulated time with faults.",
		"delay":       "How long a message takes (default 100µs; with --orders 30ms).",
		"uncertainty": "Take revisions from clocks that claim to be within this of the true time.",
		"clock-error": "How far clocks really are from the true time (default: --uncertainty). More breaks the order.",
		"growth":      "Print how puts grow from 3 to 30 members, or to --nodes, whose processors take measured times.",
		"orders":      "Print how long operations take with the sequencer, and with clocks.",
	},
}
