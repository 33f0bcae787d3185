package testfile

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"althing/history/invariant"
	"althing/history/judge"
	"althing/history/txn"
	"althing/internal/units"
)

// clientsPerNode gives each node one client that writes, and one that keeps reading while writes block.
const clientsPerNode = 2

const durable = string(invariant.Durable)

var defaultGuarantees = map[string]string{Register: judge.Linearizable, Set: durable,
	Counter: string(invariant.Bounded), ListAppend: string(txn.Serializable), Bank: string(invariant.NoOverdraft),
	Lock: string(invariant.Fencing)}

// Model returns the model of the workload's history, for package judge.
func (w Workload) Model() string {
	switch {
	case w.Type == Lock:
		return string(invariant.FencedLock)
	case w.Type == Register && w.CAS != nil && *w.CAS:
		return "cas"
	}
	return w.Type
}

// Guarantees returns what is checked: durability, if the model has it, and then the workload's consistency.
func (w Workload) Guarantees() []string {
	if w.Consistency != durable && slices.Contains(judge.Promises(w.Model()), durable) {
		return []string{durable, w.Consistency}
	}
	return []string{w.Consistency}
}

// load checks the workload and the clients' settings.
func (v *validator) load() {
	w, c := &v.Workload, &v.Client
	w.Type = v.choice(w.Type, "workload.type", Workloads...)
	v.only("workload", w.Type, map[string][]string{"cas": {Register}})
	w.Consistency = v.choice(cmp.Or(w.Consistency, defaultGuarantees[w.Type]), "workload.consistency",
		judge.Promises(Workload{Type: w.Type}.Model())...)
	w.CAS = cmp.Or(w.CAS, new(w.Consistency == judge.Linearizable))
	v.expect(!*w.CAS || w.Consistency == judge.Linearizable, "workload.cas", "%s is defined only for reads and "+
		"writes: remove cas", w.Consistency)
	w.Rate = v.number(w.Rate, "workload.rate", 200, 100_000)
	v.Duration.or(time.Minute)
	v.Interval.or(5 * time.Second)
	v.Settle.or(3 * time.Second)
	v.Recovery.or(time.Minute)
	v.expect(v.Duration.Duration > 0, "duration", "the duration is %v: expected more than 0", v.Duration)
	v.expect(v.Duration.Seconds()*float64(*w.Rate) <= maxOperations, "duration", "%v at %d operations per second "+
		"make more than %s operations: lower the duration or the rate", v.Duration, *w.Rate, units.Count(maxOperations))
	v.expect(v.Settle.Duration < v.Recovery.Duration, "settle", "settle is %v: expected less than recovery, %v",
		v.Settle, v.Recovery)

	c.Type = v.choice(c.Type, "client.type", Etcd, Redis, Postgres, Adapter)
	builtIn := []string{Etcd, Redis, Postgres}
	v.only("client", c.Type, map[string][]string{"reads": {Etcd}, "sentinel": {Redis}, "wait": {Redis},
		"database": {Postgres}, "isolation": {Postgres}, "command": {Adapter}, "files": {Adapter}, "user": builtIn,
		"password": builtIn, "cacert": builtIn, "cert": builtIn, "key": builtIn})
	c.Reads = v.choice(cmp.Or(c.Reads, judge.Linearizable), "client.reads", judge.Linearizable, "serializable")
	c.Isolation = v.choice(cmp.Or(c.Isolation, "serializable"), "client.isolation", "read-committed",
		"repeatable-read", "serializable")
	c.Pin = cmp.Or(c.Pin, new(true))
	c.Timeout.or(2 * time.Second)
	if c.Count != nil {
		c.Count = v.number(c.Count, "client.count", 1, maxClients)
	}
}

// placement checks which nodes the clients connect to.
func (v *validator) placement() {
	c := &v.Client
	tested := slices.DeleteFunc(slices.Clone(v.Groups), func(g Group) bool { return g.Auxiliary })
	if c.Group == "" && len(tested) == 1 {
		c.Group = tested[0].Name
	}
	g := v.group(c.Group)
	if !v.expect(g != nil, "client.nodes", "client.nodes must name the group to which the clients connect: one of %s",
		strings.Join(v.groupNames(), ", ")) {
		return
	}
	c.Count = cmp.Or(c.Count, new(max(6, clientsPerNode**g.Count)))
	v.port(c.Port, "client.port")
	if c.Sentinel != "" {
		c.Port = cmp.Or(c.Port, 26379)
	}
	c.Port = cmp.Or(c.Port, map[string]int{Etcd: 2379, Redis: 6379, Postgres: 5432}[c.Type])
	v.expect(c.Type != Adapter || c.Command != "", "client.command", "an adapter needs a command")
	v.expect(c.Wait >= 0, "client.wait", "wait is %d: expected a number of replicas", c.Wait)
	v.expect((c.Cert == "") == (c.Key == ""), "client.cert", "cert and key must be given together")
	v.localFiles(c.Files, "client.files")
}
