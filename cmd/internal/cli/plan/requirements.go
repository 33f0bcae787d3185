package plan

import "althing/plan"

// requirements are set by flags, and nil for a flag that is not given. Quantities
// are texts, which plan.ParseOver reads with their units.
type requirements struct {
	Problem       *string
	Nodes         *int     `short:"n" help:"Number of nodes, 1 to 1000."`
	Tolerate      *int     `short:"f"`
	Regions       []string `placeholder:"NAME,…"`
	SurviveRegion *bool    `negatable:"" help:"The cluster must survive the loss of any one region."`
	Consistency   *string  `short:"c"`
	Latency       *string  `placeholder:"TIME"`
	RTT           []string `name:"rtt" placeholder:"FROM:TO=TIME"`
	Partitions    *string  `placeholder:"CHANCE" help:"Probability that a run has a network partition: 0.1, or 10%."`
	Byzantine     *bool    `negatable:"" help:"Failed nodes may send wrong messages, not only stop."`
	Available     *bool    `negatable:"" help:"Both sides of a partition must accept writes."`
	Open          *bool    `negatable:"" help:"Anybody may take part, without being known to the others."`
	Reads         *string  `placeholder:"SHARE" help:"Share of reads among the requests: 0.9, or 90% (default 0.5)."`
	RequestBytes  *string  `placeholder:"N" help:"Size of a request, such as 256 or 64KiB (default 256 bytes)."`
	Rate          *string  `placeholder:"N" help:"Requests per second, such as 5000 or 5k."`
	DataType      *string  `placeholder:"TYPE"`
	Scans         *bool    `negatable:"" help:"Clients read ranges of keys in order."`
	Pinning       *bool    `negatable:"" help:"Clients choose the node for a key by name."`
	Loss          *bool    `negatable:"" help:"Losing a few acknowledged writes is acceptable."`
	Uncertainty   *string  `placeholder:"TIME" help:"Largest difference between clocks (default 10ms)."`
	Down          *string  `placeholder:"CHANCE"`
	Flush         *string  `placeholder:"TIME" help:"Time of a disk flush (default 1ms)."`
}

// FlagHelp implements terminal.FlagHelper.
func (requirements) FlagHelp() map[string]string {
	return map[string]string{
		"problem":  "Problem to solve: " + names(plan.Problems) + ".",
		"tolerate": "Number of nodes that may fail at the same time (default: the most that are possible).",
		"regions": "Regions of the nodes, separated by commas: as AWS, Google Cloud or Azure call them, zones such " +
			"as us-east-1a, or cities; others need --rtt.",
		"consistency": "Consistency that clients need: " + names(plan.Levels) + " (default eventual).",
		"latency":     "One-way delay between two nodes, such as 0.5ms (default: from --regions, or 0.25 ms).",
		"rtt":         "Round trip between two regions; repeat the flag, or separate several by commas.",
		"data-type":   "Type of the data: counter, flag, set, map, register, text, opaque.",
		"down":        "Probability that a node is down at a given moment (default 0.01).",
	}
}

// flags returns the flags that are given, by the names that a file without sections has.
func (w *requirements) flags() map[string]any {
	all := map[string]any{}
	given(all, "problem", w.Problem)
	given(all, "nodes", w.Nodes)
	given(all, "tolerate", w.Tolerate)
	given(all, "survive_region", w.SurviveRegion)
	given(all, "consistency", w.Consistency)
	given(all, "latency", w.Latency)
	given(all, "partitions", w.Partitions)
	given(all, "byzantine", w.Byzantine)
	given(all, "available", w.Available)
	given(all, "open", w.Open)
	given(all, "reads", w.Reads)
	given(all, "request_bytes", w.RequestBytes)
	given(all, "rate", w.Rate)
	given(all, "data_type", w.DataType)
	given(all, "scans", w.Scans)
	given(all, "pinning", w.Pinning)
	given(all, "loss", w.Loss)
	given(all, "uncertainty", w.Uncertainty)
	given(all, "down", w.Down)
	given(all, "flush", w.Flush)
	if len(w.Regions) > 0 {
		all["regions"] = w.Regions
	}
	if len(w.RTT) > 0 {
		all["rtt"] = w.RTT
	}
	return all
}

func given[T any](all map[string]any, name string, value *T) {
	if value != nil {
		all[name] = *value
	}
}
