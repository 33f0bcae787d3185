package manual

import (
	"cmp"
	"slices"

	"althing/blocks/headers"
	"althing/cmd/internal/clustertest/testfile"
	"althing/cmd/internal/maelstrom"
	"althing/cmd/internal/usable"
	"althing/explore/flp"
	"althing/history/format"
	"althing/history/judge"
	"althing/plan"
	"althing/plan/emit"
)

// flagValues has the values of the flags before the cursor, by name.
type flagValues map[string]string

// A choice lists the values of a flag or an argument, which may depend on other flags.
type choice func(flagValues) []string

// choices has the values that the parser does not know, by command and by flag or argument. Each list is the one
// that the command validates against.
var choices = map[string]map[string]choice{
	"serve":          {"protocol": oneOf(usable.Serve.Names())},
	"up":             {"protocol": oneOf(usable.Serve.Names())},
	"sim run":        {"protocol": oneOf(usable.Sim.Names())},
	"sim compare":    {"protocols": oneOf(usable.Compare.Names()), "scenario": oneOf(usable.Scenarios())},
	"explore states": {"protocol": oneOf(usable.Explore.Names())},
	"explore flp":    {"protocol": oneOf(slices.Concat(usable.FLP.Names(), flp.Models()))},
	"maelstrom":      {"protocol": maelstromProtocols, "workload": oneOf(maelstrom.Workloads)},
	"check history":  {"model": oneOf(judge.Models()), "consistency": guarantees, "format": oneOf(format.Formats)},
	"test":           {"example": oneOf(testfile.Examples()), "workload": oneOf(testfile.Workloads)},
	"check headers":  {"network": networks},
	"plan":           {"problem": oneOf(plan.Problems), "consistency": oneOf(plan.Levels), "emit": oneOf(emit.Forms)},
}

func oneOf[T ~string](values []T) choice {
	return func(flagValues) (names []string) {
		for _, v := range values {
			names = append(names, string(v))
		}
		return names
	}
}

func maelstromProtocols(given flagValues) []string {
	switch workload := given["workload"]; {
	case workload == "" || maelstrom.Ordered(workload):
		return usable.Ordered.Names()
	case workload == "broadcast":
		return usable.Broadcast.Names()
	}
	return nil
}

func guarantees(given flagValues) []string { return judge.Promises(cmp.Or(given["model"], "register")) }

func networks(flagValues) []string {
	_, names := headers.Find("")
	return names
}
