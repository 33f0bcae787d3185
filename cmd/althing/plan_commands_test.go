package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"althing/cmd/internal/cli/serve"
	planner "althing/plan"
)

var randomProofs = flag.Int("random-proofs", 0, "number of random plans that go through the simulator")

// randomRequirements draws the flags of althing plan.
func randomRequirements(r *rand.Rand) []string {
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	return strings.Fields(strings.Join([]string{"plan",
		"--problem", string(planner.Problems[r.IntN(len(planner.Problems))]),
		"--consistency", string(planner.Levels[r.IntN(len(planner.Levels))]),
		"--nodes", pick("1", "2", "3", "4", "5", "6", "7", "8", "10", "13", "16", "20", "101", "1000"),
		pick("", "", "", "--tolerate 0", "--tolerate 1", "--tolerate 2", "--tolerate 4", "--tolerate 8"),
		pick("", "", "--byzantine"),
		pick("", "", "--regions VA", "--regions VA,OR", "--regions VA,OR,IR", "--regions VA,OR,IR,TO",
			"--regions VA,OR --survive-region", "--regions VA,OR,IR,CA,TO --survive-region", "--latency 900ms"),
		pick("", "", "--rate 10", "--rate 31k", "--rate 25057 --reads 0", "--rate 5M --reads 0", "--request-bytes 1MB"),
		pick("", "", "", "--loss", "--down 0.4", "--down 0.000001", "--data-type counter", "--reads 0.9"),
	}, " "))
}

var (
	exponent    = regexp.MustCompile(`.*\de[-+]\d.*`)
	planCommand = regexp.MustCompile(`althing (plan .*?)\.(?: |$)`)
)

func TestEmitWarnsOfAnUnmetRequirement(t *testing.T) {
	code, _, message := command(strings.Fields("plan --problem partitioning --consistency linearizable --nodes 4 " +
		"--regions VA,OR,IR --survive-region --emit serve")...)
	if code != 0 || !strings.Contains(message, "survive_region is NOT met") {
		t.Errorf("exit %d: %s", code, message)
	}
}

// TestRandomPlans: no plan contradicts itself, and the commands in its notes work.
func TestRandomPlans(t *testing.T) {
	r, plans, commands := rand.New(rand.NewPCG(32, 5)), 0, map[string]bool{}
	for range 80 {
		args := randomRequirements(r)
		code, text, _ := command(args...)
		if code == exitUsage {
			continue
		}
		plans++
		var p planner.Plan
		if _, out, message := command(append(args, "-o", "json")...); json.Unmarshal([]byte(out), &p) != nil {
			t.Fatalf("%s: exit %d: %s", args, code, message)
		}
		if line := exponent.FindString(text); line != "" {
			t.Errorf("%s: a number has an exponent: %s", args, line)
		}
		if c := p.Capacity; slices.Contains(args, "--rate") && c.Enough != strings.HasPrefix(c.Verdict, "enough") ||
			strings.HasPrefix(c.Verdict, "enough") && c.Groups > 10 {
			t.Errorf("%s: %+v", args, *c)
		}
		if slices.Contains(args, "--byzantine") && !strings.Contains(text, "pnyx") {
			t.Errorf("%s: pnyx is not mentioned", args)
		}
		if wrong := wrongRegions(&p, strings.Join(strings.Fields(text), " "), args); wrong != "" {
			t.Errorf("%s: %s", args, wrong)
		}
		for _, m := range planCommand.FindAllStringSubmatch(strings.Join(p.Notes, " "), -1) {
			if !commands[m[1]] {
				commands[m[1]] = true
				tryRecommended(t, words(m[1]))
			}
		}
	}
	if plans < 40 || len(commands) < 5 {
		t.Errorf("only %d plans, with %d commands", plans, len(commands))
	}
}

// wrongRegions counts the nodes that each region leaves, and compares that with what the plan says.
func wrongRegions(p *planner.Plan, text string, args []string) string {
	c, tolerates := &p.Configuration, &p.FaultTolerance
	if slices.Contains(args, "--survive-region") && !tolerates.AnyRegion && !strings.Contains(text, "NOT met") {
		return "survive-region is dropped silently"
	}
	if p.Placement == nil || c.Nodes > c.Voters {
		return ""
	}
	expendable := false
	for name, nodes := range p.Placement.Replicas {
		stops := nodes > tolerates.Crashes
		if p.NRW != nil { // any node may stand in for a replica
			stops = c.Voters-nodes < p.NRW.W
		}
		if stops != slices.Contains(tolerates.Critical, name) || stops && tolerates.AnyRegion {
			return fmt.Sprintf("%s has %d nodes, and the plan tolerates %+v", name, nodes, *tolerates)
		}
		expendable = expendable || !stops
	}
	if claim := regexp.MustCompile(`(?i)other regions? (continue|can|may)`).FindString(text); claim != "" &&
		!expendable {
		return "no region may be lost, but it says: " + claim
	}
	return ""
}

// tryRecommended runs a command of a plan. If that prints commands for members, serve must accept them.
func tryRecommended(t *testing.T, args []string) {
	code, out, message := command(args...)
	if code != exitOK {
		t.Errorf("%s: exit %d: %s", args, code, message)
	}
	if _, member, ok := strings.Cut(strings.ReplaceAll(out, "\\\n", " "), "\nalthing serve "); ok {
		line, _, _ := strings.Cut(member, "\n")
		s, err := serve.Parse(strings.Fields(line))
		if err == nil {
			_, err = s.Config()
		}
		if err != nil {
			t.Errorf("%s: serve refuses its command: %v", args, err)
		}
	}
}

// TestRandomProofs checks that the simulator agrees with random plans. Each takes seconds, so it runs only on request;
// package prove has the cases that it has found.
func TestRandomProofs(t *testing.T) {
	if *randomProofs == 0 {
		t.Skip("set -random-proofs")
	}
	var lines [][]string
	for r := rand.New(rand.NewPCG(32, 6)); len(lines) < *randomProofs; {
		args := randomRequirements(r)
		if code, _, _ := command(args...); code == exitOK {
			lines = append(lines, args)
		}
	}
	for _, args := range lines {
		code, out, message := command(append(args, "--prove", "-o", "json")...)
		var p planner.Plan
		if err := json.Unmarshal([]byte(out), &p); err != nil || code != exitOK {
			t.Errorf("%s: exit %d: %s", args, code, message)
		}
		for _, e := range p.Evidence {
			if e.Verdict == planner.Contradicted {
				t.Errorf("%s: %s", e.Claim, e.Value)
			}
		}
	}
}
