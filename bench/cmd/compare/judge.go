package main

import (
	"fmt"

	"althing/bench/api"
	"althing/bench/durable"
	"althing/bench/floor"
	"althing/bench/objects"
	"althing/bench/result"
	"althing/internal/load"
	"althing/process"
)

// judge holds what was measured against what is aimed at. A goal whose rows
// are not there is left out.
func judge(rows []result.Row) []result.Verdict {
	j := judgement{rows: rows}
	j.proposals()
	j.groups()
	j.five()
	j.calls()
	j.kubernetes()
	j.availability()
	j.apiServer()
	j.large()
	j.ranges()
	j.liars()
	j.objects()
	return j.verdicts
}

type judgement struct {
	rows     []result.Row
	verdicts []result.Verdict
}

const (
	// mostGap is how long small puts may go without an answer beside large requests, in ms.
	mostGap = 500
	// mostMemory is how much more than etcd a member may hold.
	mostMemory = 2

	// manyWatchers is the number of watchers at which the p99 of delivery has a goal.
	manyWatchers = 10_000
	// txnCPU and listCPU are etcd's CPU time against ours, under loads like those of Kubernetes.
	txnCPU, listCPU = 2, 3
	// mostIdleMemory is what an idle member may hold, in MiB.
	mostIdleMemory = 35
	// mostFailover is how long writes may pause after the leader is killed, in seconds.
	mostFailover = 0.3
	// mostIdleCore, in percent of a core, and mostIdleFiles bound a member with idle ranges.
	mostIdleCore, mostIdleFiles = 2, 500

	// overComet and overTuned are the rate of protocols that survive liars, against CometBFT's.
	overComet, overTuned = 10, 3
	// mostSigned is the rate, in commands a second, if each has a signature of its own.
	mostSigned = 4000
	// mostWait is their median latency in ms under half of the highest rate.
	mostWait = 20
	// keptRate is the part of the highest rate that is left when far too much is asked for.
	keptRate = 0.8
)

// large judges large requests, and the small ones beside them.
func (j *judgement) large() {
	for _, l := range api.LargeLoads {
		a, b, ok := j.both(api.LargePart, althing, etcd, l.Name)
		if !ok {
			continue
		}
		if b.PerSecond > 0 {
			j.add(result.AtLeast(l.Name+", against etcd", a.PerSecond/b.PerSecond, 1))
		}
		if l.Once {
			j.add(result.AtLeast(l.Name+": answered", a.Answered, b.Answered))
		}
		j.add(result.AtMost(l.Name+": gap in ms", a.Gap, mostGap))
		j.add(result.Verdict{Name: l.Name + ": elections", Value: a.Elections, Most: true, Met: a.Elections == 0})
		if b.Memory > 0 {
			j.add(result.AtMost(l.Name+": memory against etcd", a.Memory/b.Memory, mostMemory))
		}
	}
}

// ranges judges divided clusters against one group.
func (j *judgement) ranges() {
	for _, each := range api.RangeLoads {
		l := each.Name
		if a, b, ok := j.both(api.RangesPart, api.RangesName(1), api.RangesName(0), l); ok && b.PerSecond > 0 {
			j.add(result.AtLeast(l+": 1 range against one group", a.PerSecond/b.PerSecond, 0.9))
		}
		a, b, ok := j.both(api.RangesPart, api.RangesName(8), api.RangesName(0), l)
		if ok && b.CPU > 0 && each.Workload == load.Put && each.Clients > 1 {
			j.add(result.AtMost(l+": CPU time of 8 ranges against one group", a.CPU/b.CPU, 1.3))
		}
	}
}

func (j *judgement) add(v result.Verdict) { j.verdicts = append(j.verdicts, v) }

// both finds two rows of one part and load.
func (j *judgement) both(part, a, b, load string) (ra, rb result.Row, ok bool) {
	ra, okA := result.Find(j.rows, part, a, load)
	rb, okB := result.Find(j.rows, part, b, load)
	return ra, rb, okA && okB
}

// proposals judges our rows of either way to propose. Theirs wait.
func (j *judgement) proposals() {
	for _, n := range []int{1, 64, 256, 1000} {
		a, b, ok := j.both(durable.Part, durable.AlthingLibrary, durable.Althing, durable.Load(n))
		if ok && b.PerSecond > 0 {
			j.add(result.AtLeast("the library against the node, "+durable.Load(n), a.PerSecond/b.PerSecond, 0.9))
		}
	}
	for _, ours := range []string{durable.AlthingLibrary, durable.Althing, durable.AlthingCalls} {
		for _, peer := range []string{durable.Hashicorp, durable.HashicorpTuned} {
			for _, n := range []int{64, 256, 1000} {
				a, b, ok := j.both(durable.Part, ours, peer, durable.Load(n))
				goal := 3.0
				if peer == durable.HashicorpTuned && n != 256 {
					goal = 4
				}
				if ok && b.PerSecond > 0 {
					j.add(result.AtLeast(fmt.Sprintf("%s against %s, %s", ours, peer, durable.Load(n)),
						a.PerSecond/b.PerSecond, goal))
				}
			}
		}
		if a, ok := result.Find(j.rows, durable.Part, ours, durable.Load(1000)); ok {
			j.add(result.AtMost(ours+": CPU µs a proposal, all members, 1000 in flight", a.CPU, 8))
		}
		if a, b, ok := j.both(durable.Part, ours, durable.Hashicorp, durable.Load(1)); ok && b.P50 > 0 {
			j.add(result.AtMost(ours+": p50 against "+durable.Hashicorp+", 1 in flight", a.P50/b.P50, 0.6))
		}
		a, okA := result.Find(j.rows, durable.Part, ours, durable.Load(1))
		f, okF := result.Find(j.rows, floor.Part, floor.Sum, floor.One)
		if okA && okF && f.P50 > 0 {
			j.add(result.AtMost(ours+": p50 against the floor, 1 in flight", a.P50/f.P50, 1.5))
		}
	}
}

func (j *judgement) groups() {
	for _, n := range []int{64, 256, 1000} {
		a, b, ok := j.both(durable.Part, durable.Althing48, durable.Althing, durable.Load(n))
		if ok && b.PerSecond > 0 {
			j.add(result.AtLeast(fmt.Sprintf("48 groups against 1, %d in flight", n), a.PerSecond/b.PerSecond, 0.85))
		}
	}
}

// five judges Raft with five members against Viewstamped Replication, which sends the same messages.
func (j *judgement) five() {
	if a, b, ok := j.both(durable.PartOf(5), "raft", "vr", durable.Load(1000)); ok && b.PerSecond > 0 {
		j.add(result.AtLeast("raft against vr, five processes, 1000 in flight", a.PerSecond/b.PerSecond, 1))
	}
}

// callGoals are those of loads of the etcd API, against etcd; 0: none.
var callGoals = map[string]struct{ rate, cpu, p50 float64 }{
	"put, 1 client":                   {p50: 0.7},
	"put, 256 clients":                {rate: 2, cpu: 3},
	"put, 1000 clients":               {rate: 2.5, cpu: 3.5},
	"linearizable get, 256 clients":   {rate: 1.5, cpu: 4},
	"linearizable get, 1000 clients":  {rate: 2.5, cpu: 4},
	"serializable get, 256 clients":   {rate: 1.5},
	"events, 1 writer, 1000 watchers": {rate: 2},
}

// calls judges the etcd API.
func (j *judgement) calls() {
	for _, l := range api.Loads {
		a, b, ok := j.both(api.Part, althing, etcd, l.Name)
		if !ok || b.PerSecond == 0 || b.P99 == 0 {
			continue
		}
		goal := callGoals[l.Name]
		if goal.cpu > 0 && a.CPU > 0 {
			j.add(result.AtLeast(l.Name+": etcd's CPU time against ours", b.CPU/a.CPU, goal.cpu))
		}
		if goal.rate > 0 {
			j.add(result.AtLeast(l.Name+", against etcd", a.PerSecond/b.PerSecond, goal.rate))
		}
		if goal.p50 > 0 {
			j.add(result.AtMost(l.Name+", p50 against etcd", a.P50/b.P50, goal.p50))
		}
		if l.Workload == load.Put || l.Watchers == manyWatchers {
			j.add(result.AtMost(l.Name+", p99 against etcd", a.P99/b.P99, 1))
		}
	}
}

// kubernetes judges the loads that resemble those of Kubernetes.
func (j *judgement) kubernetes() {
	for _, l := range api.KubernetesLoads {
		a, b, ok := j.both(api.KubernetesPart, althing, etcd, l.Name)
		if !ok || a.CPU == 0 || b.P50 == 0 {
			continue
		}
		if l.Workload == load.Range {
			j.add(result.AtLeast(l.Name+": etcd's CPU time against ours", b.CPU/a.CPU, listCPU))
			continue
		}
		j.add(result.AtLeast(l.Name+": etcd's CPU time against ours", b.CPU/a.CPU, txnCPU))
		j.add(result.AtMost(l.Name+": p50 against etcd", a.P50/b.P50, 1))
		j.add(result.AtMost(l.Name+": p99 against etcd", a.P99/b.P99, 1))
	}
	for _, when := range []string{api.AfterWrites, api.AfterLists} {
		if a, b, ok := j.both(api.KubernetesPart, althing, etcd, when); ok && b.Memory > 0 {
			j.add(result.AtMost(when+", against etcd", a.Memory/b.Memory, 1))
		}
	}
	for _, when := range []string{api.AtStart, api.WhenIdle} {
		if a, ok := result.Find(j.rows, api.KubernetesPart, althing, when); ok {
			j.add(result.AtMost(when+", in MiB", a.Memory*1e6/(1<<20), mostIdleMemory))
		}
	}
}

// availability judges the pause after a leader's crash, and the cost of keeping idle ranges ready.
func (j *judgement) availability() {
	if a, ok := result.Find(j.rows, api.FailoverPart, althing, api.MedianFailover); ok {
		j.add(result.AtMost("writes resume after the leader is killed, in seconds", a.Seconds, mostFailover))
	}
	if a, ok := result.Find(j.rows, api.IdleRangesPart, althing, api.IdleRanges); ok {
		j.add(result.AtMost(api.IdleRanges+": % of a core", a.Core, mostIdleCore))
		j.add(result.AtMost(api.IdleRanges+": open files", a.Files, mostIdleFiles))
	}
}

// apiServer judges the members under a real kube-apiserver.
func (j *judgement) apiServer() {
	if a, b, ok := j.both(api.APIServerPart, althing, etcd, api.PeakMemory); ok && b.Memory > 0 {
		j.add(result.AtMost("peak memory under kube-apiserver, against etcd", a.Memory/b.Memory, 1))
	}
}

// liars judges the protocols that survive members that lie.
func (j *judgement) liars() {
	for _, name := range served(process.Byzantine) {
		for _, system := range []string{signedTogether(name), name, proxied(name)} {
			j.againstComet(system)
		}
		if each := j.highest(eachSigned(name)); each > 0 {
			j.add(result.AtLeast(eachSigned(name)+": highest rate", each, mostSigned))
			j.underLoad(eachSigned(name), each)
		}
	}
}

func (j *judgement) againstComet(system string) {
	highest := j.highest(system)
	if highest == 0 {
		return
	}
	for _, peer := range []struct {
		name string
		goal float64
	}{{comet, overComet}, {cometTuned, overTuned}} {
		if theirs := j.highest(peer.name); theirs > 0 {
			j.add(result.AtLeast(system+" against "+peer.name+", highest rate", highest/theirs, peer.goal))
		}
	}
	j.underLoad(system, highest)
}

// underLoad judges a system at half of its highest rate, and with too many clients.
func (j *judgement) underLoad(system string, highest float64) {
	if r, ok := result.Find(j.rows, api.LiarsPart, system, api.HalfLoad); ok {
		j.add(result.AtMost(system+", "+api.HalfLoad+": p50 in ms", r.P50/1000, mostWait))
	}
	if r, ok := result.Find(j.rows, api.LiarsPart, system, api.Overload); ok {
		j.add(result.AtLeast(system+", "+api.Overload+": part of the highest rate", r.PerSecond/highest, keptRate))
	}
}

// objects judges the store that always takes writes against the floor.
func (j *judgement) objects() {
	best := func(system string) (rate float64) {
		for _, n := range objects.Crowds {
			r, _ := result.Find(j.rows, objects.Part, system, objects.Crowd(n))
			rate = max(rate, r.PerSecond)
		}
		return rate
	}
	memory := 0.0
	for _, r := range j.rows {
		for _, g := range []struct{ name, with, without string }{
			{"hot GETs beside cold ones, against hot ones alone: p99", objects.HotCold, objects.HotReads},
			{"hot GETs beside cold ones, against beside hot ones: p99", objects.HotCold, objects.HotHot},
			{"1,000 hot GETs/s beside 1,000 cold ones, against alone: p99", objects.PacedCold, objects.Paced},
			{"300 hot GETs/s beside 300 cold ones, against alone: p99", objects.CalmCold, objects.Calm},
			{"one member: 1,000 hot GETs/s beside 1,000 cold ones, against alone: p99", objects.OneCold,
				objects.One},
		} {
			if with, ok := result.Find(j.rows, r.Part, r.System, g.with); ok && r.Load == g.without && r.P99 > 0 {
				j.add(result.AtMost(g.name, with.P99/r.P99, 2))
			}
		}
		if r.Part == objects.StoredPart {
			memory = max(memory, r.Memory)
		}
	}
	if memory > 0 {
		j.add(result.AtMost("large data set: memory of a member in MB", memory, 256))
	}
	ours, floor := best(objects.Althing), best(objects.Floor)
	if ours == 0 || floor == 0 {
		return
	}
	j.add(result.AtLeast("dynamo against the floor, highest rate", ours/floor, 0.5))
	if a, b, ok := j.both(objects.Part, objects.Althing, objects.Floor, objects.HalfLoad); ok && b.P99 > 0 {
		j.add(result.AtMost("dynamo against the floor, "+objects.HalfLoad+": p99", a.P99/b.P99, 2))
	}
}

// highest returns the highest rate that a system had under any crowd of clients.
func (j *judgement) highest(system string) (rate float64) {
	for _, n := range api.Crowds {
		r, _ := result.Find(j.rows, api.LiarsPart, system, api.Crowd(n))
		rate = max(rate, r.PerSecond)
	}
	return rate
}
