package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"althing/internal/units"
	"althing/region"
)

// delays are how long messages take between places, where nodes are, and how
// long a flush. Nodes of one place are alike.
type delays struct {
	places  []region.Region
	nodes   []int             // at each place
	between [][]time.Duration // from a node at one place to one at another, or the same
	flush   time.Duration
}

func (p *Plan) delays() *delays {
	r := p.request
	d := &delays{places: []region.Region{""}, nodes: []int{p.Configuration.Voters},
		between: [][]time.Duration{{r.anyWay()}}, flush: r.Flush()}
	if k := r.inhabited(); k > 0 {
		d.places, d.nodes = r.Cluster.Regions[:k], r.spread(p.Configuration.Voters)[:k]
		d.between = make([][]time.Duration, k)
		for i, from := range d.places {
			for _, to := range d.places {
				d.between[i] = append(d.between[i], r.oneWay(from, to))
			}
		}
	}
	return d
}

// around is a round trip between a client at place i and a node at place j, on another
// machine even if the places are the same. It is twice a way of its own: the way back from
// j is what was measured from i, too.
func (d *delays) around(i, j int) time.Duration { return 2 * d.between[i][j] }

// A term is so many nodes for which something takes as long.
type term struct {
	takes time.Duration
	nodes int
}

// least returns how long it takes for the first k of all nodes.
func least(terms []term, k int) time.Duration {
	slices.SortFunc(terms, func(a, b term) int { return cmp.Compare(a.takes, b.takes) })
	for _, t := range terms {
		if k -= t.nodes; k <= 0 {
			return t.takes
		}
	}
	return terms[len(terms)-1].takes
}

// gather is how long a node at place i waits until k nodes, itself among them,
// have what it sent on their disks, and it knows.
func (d *delays) gather(i, k int) time.Duration {
	var terms []term
	for j, n := range d.nodes {
		if j == i && n > 0 {
			terms = append(terms, term{d.flush, 1})
			n--
		}
		terms = append(terms, term{2*d.between[i][j] + d.flush, n})
	}
	return least(terms, k)
}

// all is how many nodes there are.
func (d *delays) all() (n int) {
	for _, k := range d.nodes {
		n += k
	}
	return n
}

// write is how long a client beside node c waits for a write, if node l leads.
func (p *Plan) write(d *delays, c, l int) time.Duration {
	n, q := d.all(), p.Configuration.Quorum
	switch p.system.Kind {
	case openMajority:
		return d.around(c, c) + d.gather(c, q)
	case partial:
		if p.system.Key == "saga" { // its log, and two steps, one after the other
			return d.around(c, c) + d.flush + 2*(d.around(c, (c+1)%len(d.nodes))+d.flush)
		}
		if p.NRW == nil {
			return d.around(c, c) + d.flush
		}
		if p.zoned() {
			return d.around(c, c) + d.zonedPut(c, q, p.NRW.N)
		}
		return d.around(c, c) + d.put(c, q, p.NRW.N)
	case firstBackup:
		if q == 1 {
			return d.around(c, l) + d.flush
		}
		return d.around(c, l) + d.flush + d.gather(l, n) // the backups write after the primary
	case chained:
		return d.along(c)
	case viewed:
		return d.around(c, l) + d.gather(l, n)
	case lying:
		if p.system.Key == "hotstuff" {
			return d.certified(c, l, q, (n-1)/3)
		}
		if p.system.Key == endorsed { // the client's own node proposes
			l = c
		}
		return d.votes(c, l, q, (n-1)/3)
	}
	t := d.around(c, l) + d.gather(l, q)
	if p.system.Key == "2pc" || p.system.Key == "2pc-sequential" {
		// Another part's leader prepares, in its own log; then the decision is logged.
		t += d.around(l, (l+1)%len(d.nodes)) + d.gather(l, q)
		t += milliseconds(float64(p.Configuration.ClockWaitMS))
	}
	return t
}

// along is how long a write takes down a chain that goes through one place after
// another, a flush at each node, until the head knows that the tail has it.
func (d *delays) along(c int) time.Duration {
	t := d.around(c, 0)
	for i, n := range d.nodes {
		if n == 0 {
			break // the first places have the nodes
		}
		t += time.Duration(n)*d.flush + time.Duration(n-1)*2*d.between[i][i]
		if i > 0 {
			t += 2 * d.between[i-1][i]
		}
	}
	return t
}

// nearest is the round trip from a client at place c to the nearest node.
func (d *delays) nearest(c int) time.Duration {
	least := time.Duration(math.MaxInt64)
	for i, n := range d.nodes {
		if n > 0 {
			least = min(least, d.around(c, i))
		}
	}
	return least
}

// tail is the place of the last node of a chain.
func (d *delays) tail() int {
	last := 0
	for i, n := range d.nodes {
		if n > 0 {
			last = i
		}
	}
	return last
}

// checking is how long a node takes to verify a signature: Ed25519 in Go's standard
// library, on one core of the Zen 4 of docs/performance.md.
const checking = 50 * time.Microsecond

// checks is how long a node takes to verify the votes of q others.
func checks(q int) time.Duration { return time.Duration(q) * checking }

// votes is how long a request takes through two rounds of votes of q nodes each,
// until f+1 nodes have answered the client. Castro, Liskov 1999, Figure 1.
func (d *delays) votes(c, l, q, f int) time.Duration {
	at := make([]time.Duration, len(d.nodes)) // when the nodes of a place have what they wait for
	for j := range at {
		at[j] = d.between[c][l] + d.between[l][j] + d.flush
	}
	for range 2 {
		next := make([]time.Duration, len(at))
		for j := range next {
			var heard []term
			for i, n := range d.nodes {
				heard = append(heard, term{at[i] + d.between[i][j], n})
			}
			next[j] = least(heard, q) + checks(q) + d.flush
		}
		at = next
	}
	var answers []term
	for i, n := range d.nodes {
		answers = append(answers, term{at[i] + d.between[i][c], n})
	}
	return least(answers, f+1)
}

// certified is how long a request takes through two rounds in which a leader
// gathers votes of q nodes, and tells them the outcome, until f+1 nodes have answered
// the client. Gelashvili et al. 2021 (Jolteon).
func (d *delays) certified(c, l, q, f int) time.Duration {
	var answers []term
	for j, n := range d.nodes {
		answers = append(answers, term{d.between[l][j] + d.between[j][c], n})
	}
	// The leader verifies the votes of each round, and the others the certificate.
	return d.between[c][l] + 2*(d.gather(l, q)+2*checks(q)) + least(answers, f+1)
}

// read is how long a client beside node c waits for a read of the promised kind.
func (p *Plan) read(d *delays, c, l int) time.Duration {
	unflushed := *d
	unflushed.flush = 0
	switch {
	case p.zoned() && p.NRW != nil:
		return d.around(c, c) + unflushed.zonedGet(c, p.NRW.R, p.NRW.N)
	case p.system.Kind == partial && p.NRW != nil:
		return d.around(c, c) + unflushed.get(c, p.NRW.R, p.NRW.N)
	case p.system.Kind == partial, p.system.Key == "raft-followers", p.system.Key == "primarybackup-async",
		p.system.Key == endorsed:
		return d.nearest(c)
	case p.system.Kind == chained: // the tail asks a majority whether it still is the tail
		return d.around(c, d.tail()) + unflushed.gather(d.tail(), p.Configuration.Election)
	case p.system.Kind == lying:
		return p.write(d, c, l)
	case p.system.Kind == openMajority:
		return d.around(c, c) + unflushed.gather(c, p.Configuration.Election)
	case p.system.Kind == firstBackup, p.system.Kind == viewed:
		return d.around(c, l) + unflushed.gather(l, p.Configuration.Election)
	}
	q := max(p.Configuration.Quorum, p.Configuration.Election)
	if p.system.Key == "multipaxos" { // who answers must meet every election
		q = p.Configuration.Quorum
	}
	return d.around(c, l) + unflushed.gather(l, q)
}

// led reports whether a leader's place matters.
func (p *Plan) led() bool {
	switch p.system.Kind {
	case openMajority, partial, chained:
		return false
	}
	return p.system.Key != endorsed
}

// latencies says what the clients of each region wait, with the leader where they
// wait least on average, and where that is.
func (p *Plan) latencies() {
	r := p.request
	d := p.delays()
	best, fewest := 0, time.Duration(math.MaxInt64)
	for l := range d.places {
		if d.nodes[l] == 0 {
			continue
		}
		var sum time.Duration
		for c := range d.places {
			sum += p.write(d, c, l)
		}
		if sum < fewest {
			best, fewest = l, sum
		}
	}
	for c, place := range d.places {
		p.Latency = append(p.Latency, Latency{Region: string(place),
			WriteMS: inMS(p.write(d, c, best)), ReadMS: inMS(p.read(d, c, best))})
	}
	if r.inhabited() > 0 {
		p.Placement = &Placement{Replicas: map[string]int{}}
		for i, n := range r.spread(r.Cluster.Nodes) {
			if n > 0 {
				p.Placement.Replicas[string(r.Cluster.Regions[i])] = n
			}
		}
		if p.led() {
			p.Placement.Leader = string(d.places[best])
			p.because("Region of the leader with the lowest mean latency for clients of all regions",
				"argmin over leaders of Σ over clients of RTT(client, leader) + commit(leader)",
				"Ailijiang et al. 2019, §3; round trips of rtt_ms, or Bailis 2013",
				units.Sprintf("%s, %.4g ms on average", p.Placement.Leader, inMS(fewest)/float64(len(d.places))),
				p.waiting())
		}
	}
	for _, l := range p.Latency {
		where := ""
		if l.Region != "" {
			where = " in " + l.Region
		}
		p.because("Latency of a write for a client"+where, formulas[p.system.Kind],
			p.system.Source, units.Sprintf("%.4g ms", l.WriteMS), p.waiting())
	}
}

var formulas = map[kind]string{
	ledMajority:  "RTT(client, leader) + quorum-th least of RTT(leader, node) + flush; twice in two-phase commit",
	openMajority: "RTT(client, its node) + quorum-th least of RTT(client's node, node) + flush",
	firstBackup:  "RTT(client, primary) + flush, and if synchronous + greatest RTT(primary, backup) + flush",
	chained:      "RTT(client, head) + the way through all nodes and back, with a flush at each",
	viewed:       "RTT(client, sequencer) + greatest RTT(sequencer, member) + flush",
	lying: "client to primary (pnyx: to its own node), its proposal, two rounds of votes (HotStuff: two round trips " +
		"of its leaders), f+1 answers; a flush before each vote, and 50 µs for each signature that is verified",
	partial: "RTT(client, its node) + W-th least of RTT(that node, replica) + flush, on average over all keys; a " +
		"node without a replica passes a write on to one. Without the second where one node answers alone. A saga: " +
		"its log, and then two steps, each at another service",
}

func list(rs []region.Region) string {
	s := ""
	for i, r := range rs {
		if i > 0 {
			s += ","
		}
		s += string(r)
	}
	return s
}

func inMS(d time.Duration) float64 {
	return math.Round(float64(d)/float64(time.Millisecond)*1000) / 1000
}
