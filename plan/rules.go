package plan

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"althing/quorum"
	"althing/region"
	"althing/timing"
)

// A Wrong describes a rule that a request breaks.
type Wrong struct {
	Path    string `json:"path"`              // of what breaks it, with dots
	Value   any    `json:"value"`             // what stands there
	Rule    string `json:"rule"`              // its name
	Error   string `json:"error"`             // what it says
	Theorem string `json:"theorem,omitempty"` // who proved that there is no way
	Nearest string `json:"nearest,omitempty"` // what could be had instead
}

// A Refusal is a request that cannot be planned for: with all the rules that it
// breaks, not the first alone.
type Refusal struct {
	Broken []Wrong `json:"broken"`
}

// Error lists them, a line each and more where a rule is a theorem.
func (r *Refusal) Error() string {
	var b strings.Builder
	for i, w := range r.Broken {
		if i > 0 {
			b.WriteByte('\n')
		}
		value := w.Value
		if x, ok := value.(float64); ok {
			value = strconv.FormatFloat(x, 'f', -1, 64)
		}
		fmt.Fprintf(&b, "%s = %v: %s: %s", w.Path, value, w.Rule, w.Error)
		if w.Theorem != "" {
			fmt.Fprintf(&b, "\n    impossible for any protocol: %s", w.Theorem)
		}
		if w.Nearest != "" {
			fmt.Fprintf(&b, "\n    possible instead: %s", w.Nearest)
		}
	}
	return b.String()
}

// A rule is what a request must satisfy beyond its schema. The errors of the
// first two are the schema's, word for word.
type rule struct {
	name    string
	path    string
	value   func(*Request) any
	broken  func(*Request) bool
	error   string
	theorem string
	forbids func(*Request) bool // whether the theorem does, for this request; nil: always
	nearest func(*Request) string
}

var rules = []rule{
	{
		name: "quorum_possible", path: "cluster_config.nodes",
		value:  func(r *Request) any { return r.Cluster.Nodes },
		broken: func(r *Request) bool { return r.Cluster.Nodes < 2*r.tolerance()+1 },
		error:  "Cannot tolerate f failures with fewer than 2f+1 nodes",
		theorem: "during a partition, each half would have to continue without the other " +
			"(Lamport 1998; Gilbert, Lynch 2002)",
		nearest: func(r *Request) string {
			return fmt.Sprintf("%d nodes for failure_tolerance %d, or failure_tolerance %d with %d nodes",
				2*r.tolerance()+1, r.tolerance(), (r.Cluster.Nodes-1)/2, r.Cluster.Nodes)
		},
	},
	{
		name: "byzantine_nodes", path: "cluster_config.nodes",
		value: func(r *Request) any { return r.Cluster.Nodes },
		broken: func(r *Request) bool {
			return r.Network.Byzantine &&
				quorum.Tolerates(r.Cluster.Nodes, max(1, r.tolerance()), quorum.Byzantine) != nil
		},
		error:   "Byzantine tolerance requires 3f+1 nodes",
		theorem: "f ≥ n/3 liars can make two correct halves decide differently (Pease, Shostak, Lamport 1980)",
		nearest: func(r *Request) string {
			need := fmt.Sprintf("%d nodes for failure_tolerance %d", 3*max(1, r.tolerance())+1, max(1, r.tolerance()))
			if f := (r.Cluster.Nodes - 1) / 3; f > 0 {
				return fmt.Sprintf("%s, or failure_tolerance %d with %d nodes", need, f, r.Cluster.Nodes)
			}
			return need + "; or byzantine: false, if no node lies"
		},
	},
	{
		name: "region_survival", path: "cluster_config.regions",
		value: func(r *Request) any { return r.Cluster.Regions },
		broken: func(r *Request) bool {
			return r.Cluster.SurviveRegion && r.needsQuorum() && !r.survivesRegion(r.voters())
		},
		error: "The loss of any one region must leave a quorum",
		theorem: "one of two regions has at least half of the votes: if each could continue without the other, both " +
			"would do so during a partition (Gilbert, Lynch 2002)",
		forbids: func(r *Request) bool { return r.inhabited() == 2 && !r.Network.Byzantine },
		nearest: nearestRegions,
	},
	{
		name: "available_in_partition", path: "network_assumptions.available_in_partition",
		value: func(r *Request) any { return true },
		broken: func(r *Request) bool {
			return r.Network.AvailableInPartition && r.Consistency.atLeast(Sequential)
		},
		error: "The two sides of a partition cannot both accept writes and keep them in one order",
		theorem: "a read on one side would have to return a write of the other side, which it cannot know " +
			"(Gilbert, Lynch 2002; for sequential consistency Birman, Friedman 1996)",
		nearest: func(r *Request) string {
			return "consistency_requirement: causal, the strongest with which all sides can continue " +
				"(Mahajan, Alvisi, Dahlin 2011); or available_in_partition: false, so that only the majority continues"
		},
	},
	{
		name: "open_membership", path: "network_assumptions.open_membership",
		value:  func(*Request) any { return true },
		broken: func(r *Request) bool { return r.Network.OpenMembership },
		error:  "Where anybody may take part, one participant can vote under many names (Douceur 2002)",
		nearest: func(*Request) string {
			return "proof of work, where a node counts by what it computes: `althing up --protocol nakamoto " +
				"--open` founds a network, and prints the command with which any miner joins it. A write " +
				"then waits for several blocks, and is final only almost surely (althing calc confirmations); or " +
				"open_membership: false, if the nodes know each other's keys: votes are faster and final"
		},
	},
	{
		name: "regions_known", path: "cluster_config.regions",
		value: func(r *Request) any { return r.unknown() },
		broken: func(r *Request) bool {
			return len(r.unknown()) > 0
		},
		error: "The distances between these regions are unknown",
		nearest: func(r *Request) string {
			var like []string
			for _, name := range r.unknown() {
				if names := region.Nearest(name); len(names) > 0 {
					like = append(like, fmt.Sprintf("%s for %s", strings.Join(names, " or "), name))
				}
			}
			return strings.Join(append(like, "a region of AWS, Google Cloud or Azure, such as us-east-1, or its "+
				"city; or set rtt_ms for these regions, or latency_ms for all"), "; ")
		},
	},
	{
		name: "regions_distinct", path: "cluster_config.regions",
		value:  func(r *Request) any { return r.Cluster.Regions },
		broken: func(r *Request) bool { return r.twice() },
		error:  "Two of these names mean the same region",
		nearest: func(r *Request) string {
			return "each region once; it may still hold several nodes"
		},
	},
	{
		name: "timeouts_possible", path: "network_assumptions",
		value:  func(r *Request) any { return r.farthest() },
		broken: func(r *Request) bool { _, err := timing.Choose(r.network(), timing.DefaultRisk); return err != nil },
		error:  "Round trips and flushes are too long to detect a failed leader",
		nearest: func(r *Request) string {
			return "a round trip and a flush of at most 10 s together"
		},
	},
	{
		name: "traffic_possible", path: "workload.requests_per_second",
		value:  func(r *Request) any { return r.rate() },
		broken: func(r *Request) bool { return r.Cluster.Nodes > 0 && r.Workload.Rate > 0 && r.sends() > linkBytes },
		error:  "No network link carries what one node would have to send",
		nearest: func(r *Request) string {
			most := math.Floor(r.rate() * linkBytes / r.sends())
			apart := *r
			apart.Problem, apart.Cluster.Tolerance = Partitioning, nil
			nodes := math.Ceil(apart.sends() * float64(r.Cluster.Nodes) / linkBytes)
			text := fmt.Sprintf("at most %.0f requests of %d bytes a second (with a link of 100 Gbit/s)", most,
				r.Bytes())
			if nodes <= 1000 {
				text += fmt.Sprintf("; or problem_type: partitioning with %v nodes or more, which share the keys",
					nodes)
			}
			return text + "; or smaller requests: keep large values in a store for files, and only their names here"
		},
	},
	{
		name: "lost_writes", path: "workload.loss_acceptable",
		value: func(r *Request) any { return true },
		broken: func(r *Request) bool {
			return r.Workload.LossAcceptable && r.Consistency.atLeast(Causal)
		},
		error: "A write that may be lost cannot be ordered before writes that depend on it",
		nearest: func(r *Request) string {
			return "loss_acceptable: false, or consistency_requirement: eventual"
		},
	},
}

// Check returns a *Refusal with every rule that the request breaks, or nil.
func (r *Request) Check() error {
	if r.Consistency == "" {
		asked := *r
		asked.Consistency = Eventual
		r = &asked
	}
	var refusal Refusal
	for i := range rules {
		u := &rules[i]
		if !u.broken(r) {
			continue
		}
		w := Wrong{Path: u.path, Value: u.value(r), Rule: u.name, Error: u.error}
		if u.forbids == nil || u.forbids(r) {
			w.Theorem = u.theorem
		}
		if u.nearest != nil {
			w.Nearest = u.nearest(r)
		}
		refusal.Broken = append(refusal.Broken, w)
	}
	if len(refusal.Broken) > 0 {
		return &refusal
	}
	return nil
}

// needsQuorum reports whether what is asked for can only be had where nodes
// meet: copies that may differ for a while survive in any one node.
func (r *Request) needsQuorum() bool {
	return r.Consistency.atLeast(Sequential) || r.Problem == Consensus || r.Network.Byzantine
}

func nearestRegions(r *Request) string {
	if r.Network.Byzantine {
		return "four regions with equal numbers of nodes, so that no region has more than a third"
	}
	for more := *r; r.inhabited() >= 3; {
		if more.Cluster.Nodes++; more.survivesRegion(more.voters()) {
			return fmt.Sprintf("%d nodes in these %d regions", more.Cluster.Nodes, r.inhabited())
		}
	}
	return "three regions, as 1+1+1 or 2+2+1 nodes (the third may hold a single voter); or two regions, and " +
		"the one with the majority must survive"
}

// unknown returns the regions that nobody knows, from which the way to another is not given
// either.
func (r *Request) unknown() (names []string) {
	if r.Network.LatencyMS > 0 {
		return nil
	}
	rs := r.Cluster.Regions[:r.inhabited()]
	for _, a := range rs {
		for _, b := range rs {
			if a != b && !r.given(a, b) && a.OneWay(a) == 0 {
				names = append(names, string(a))
				break
			}
		}
	}
	return names
}

// twice reports whether a region is named by two of its names.
func (r *Request) twice() bool {
	for i, a := range r.Cluster.Regions {
		for _, b := range r.Cluster.Regions[:i] {
			if region.Same(string(a), string(b)) {
				return true
			}
		}
	}
	return false
}
