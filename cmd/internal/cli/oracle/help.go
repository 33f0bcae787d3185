package oracle

import "althing/internal/terminal"

const (
	configHelp  = "Configuration of the network (default: feeds.yaml, or else oracle-data/feeds.yaml)."
	timeoutHelp = "Time to wait for each answer."
	ageHelp     = "Fail if a report is older than this."
	outputHelp  = "text or json."
)

// Help has the text of each flag and argument.
var Help = terminal.Help{
	"oracle up": {
		"nodes": "Number of operators, at the first start (default 4).",
		"port":  "Port of the example's sources, at the first start; two for each operator follow it (default 2600).",
		"liars": "Number of operators that lie, to see how the others deal with them.",
		"data":  "Directory for the configuration, the keys and the reports.",
	},
	"oracle serve": {
		"config":       configHelp,
		"data-dir":     "Directory for this operator's votes and reports.",
		"signing-key":  "Private key, which says which operator this is (default: signing.key in the data directory).",
		"listen-peer":  "Address to listen on for other operators (default: its peer in the configuration).",
		"listen-api":   "Address to listen on for readers (default: its api in the configuration).",
		"history-size": "Size of the earlier reports that are kept.",
		"log-level":    "debug, info, warn or error.",
		"lie":          "Lie in every way, to rehearse how the other operators and their alerts react.",
		"log-format":   outputHelp,
	},
	"oracle test": {"file": configHelp + " It needs no operators.", "output": outputHelp},
	"oracle get": {
		"feed": "Name of a feed (default: all).", "history": "Print so many reports of the feed, the newest first.",
		"config": configHelp, "timeout": timeoutHelp, "max-age": ageHelp,
		"output": "text, or json with the signatures.",
	},
	"oracle verify": {
		"file":   "Reports or proofs in JSON; - is standard input.",
		"config": configHelp, "max-age": ageHelp, "output": outputHelp,
	},
	"oracle status": {"config": configHelp, "timeout": timeoutHelp, "output": outputHelp},
	"oracle store": {
		"feeds": "Names of feeds (default: all).", "config": configHelp, "timeout": timeoutHelp,
		"endpoints": "Members of the cluster, or an althing proxy.",
		"prefix":    "Beginning of each key; the name of the feed follows it.",
		"once":      "Copy the latest reports, and end.",
	},
	"sim oracle": {
		"seed":          "First seed.",
		"seeds":         "Number of seeds.",
		"nodes":         "Number of operators (default: from 4 to 7, by the seed).",
		"liars":         "Operators that lie (default: the most below a third). With more, reports go wrong.",
		"sources":       "Number of sources of each feed (default: from 3 to 7, by the seed).",
		"lying-sources": "Sources that lie or fail (default: the most below a half). With more, reports go wrong.",
		"rounds":        "Rounds with crashes and a bad network; some without them follow.",
		"trace":         "Write the run to this file, for althing view.",
	},
}
