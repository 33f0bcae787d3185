package plan

// wishes are the requirements that flags set; nil for a flag that is not given. Quantities
// are texts, which plan.ParseOver reads with their units.
type wishes struct {
	Problem       *string
	Nodes         *int     `short:"n"`
	Tolerate      *int     `short:"f"`
	Regions       []string `placeholder:"NAME,…"`
	SurviveRegion *bool    `negatable:""`
	Consistency   *string  `short:"c"`
	Latency       *string  `placeholder:"TIME"`
	RTT           []string `name:"rtt" placeholder:"FROM:TO=TIME"`
	Partitions    *string  `placeholder:"CHANCE"`
	Byzantine     *bool    `negatable:""`
	Available     *bool    `negatable:""`
	Open          *bool    `negatable:""`
	Reads         *string  `placeholder:"SHARE"`
	RequestBytes  *string  `placeholder:"N"`
	Rate          *string  `placeholder:"N"`
	DataType      *string  `placeholder:"TYPE"`
	Scans         *bool    `negatable:""`
	Pinning       *bool    `negatable:""`
	Loss          *bool    `negatable:""`
	Uncertainty   *string  `placeholder:"TIME"`
	Down          *string  `placeholder:"CHANCE"`
	Flush         *string  `placeholder:"TIME"`
}

// flags returns the flags that are given, by the names that a file without sections has.
func (w *wishes) flags() map[string]any {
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
