package testfile

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// minInterval bounds the length of a schedule.
const minInterval = 100 * time.Millisecond

func (v *validator) faults() {
	if v.err != nil {
		return
	}
	v.expect(v.Interval.Duration >= minInterval, "interval", "the interval is %v: expected at least %v", v.Interval,
		minInterval)
	need := v.Interval.Duration // of calm at the end
	for i := range v.Faults {
		f := &v.Faults[i]
		v.fault(f, fmt.Sprint("faults.", i))
		need += f.Duration.Duration + time.Duration(float64(v.Interval.Duration)*(1+Jitter))
	}
	v.expect(len(v.Faults) == 0 || v.Duration.Duration >= need, "duration", "the duration is %v, but the faults and "+
		"the intervals around them need %v to occur once each", v.Duration,
		(need + time.Second - 1).Truncate(time.Second))
}

func (v *validator) fault(f *Fault, at string) {
	f.Type = v.choice(f.Type, at+".type", Kill, Pause, Partition, Loss, Wipe, Corrupt, Command)
	v.only(at, f.Type, map[string][]string{"shape": {Partition}, "percent": {Loss}, "files": {Wipe, Corrupt},
		"run": {Command}, "undo": {Command}, "user": {Command}})
	f.Duration.or(10 * time.Second)
	f.Shape = v.choice(cmp.Or(f.Shape, Isolate), at+".shape", Isolate, Majority, Bridge, OneWay)
	f.Percent = v.number(f.Percent, at+".percent", 30, 100)
	v.expect(f.Type != Command || f.Run != "", at+".run", "a fault of the type command needs run")
	v.account(f.User, at+".user")
	if f.Files != "" {
		_, err := path.Match(f.Files, "")
		v.expect(err == nil && filepath.IsLocal(f.Files) && !strings.Contains(f.Files, "{{"), at+".files",
			"files is %q: expected a pattern relative to the node's directory, such as data/*.wal", f.Files)
		f.Files = path.Clean(f.Files)
	}
	if f.Group != "" {
		f.Group = v.choice(f.Group, at+".nodes", v.groupNames()...)
	}
	var names []string
	for _, n := range v.Hosts() {
		if f.Affects(n) {
			names = append(names, n.Name)
		}
		v.expect(!n.Auxiliary || f.Target != n.Name, at+".target", "%s is auxiliary, so faults spare it", n.Name)
	}
	v.expect(len(names) > 0, at+".nodes", "the fault has no target, because faults spare auxiliary nodes")
	f.Target = v.choice(cmp.Or(f.Target, Random), at+".target",
		append([]string{Random, Primary, Secondary, Minority, Majority, All}, names...)...)
	v.expect(f.Target != Minority || len(names) >= 3, at+".target", "a minority needs at least 3 nodes")
	v.expect(f.Target != Secondary || len(names) >= 2, at+".target", "a secondary needs at least 2 nodes")
	v.expect(!f.NeedsPrimary() || slices.ContainsFunc(v.Hosts(), func(n Host) bool {
		return f.Affects(n) && (v.group(n.Group).Primary != "" || n.Group == v.Client.Group && v.Client.Type != Adapter)
	}), at+".target", "the primary cannot be found: give the nodes a command \"primary\" that succeeds only on it")
	if f.Type == Partition && (f.Shape == Majority || f.Shape == Bridge) {
		v.expect(len(names) >= 3, at+".shape", "the shape %s needs at least 3 nodes", f.Shape)
		v.expect(!slices.Contains([]string{Minority, Majority, All}, f.Target), at+".target",
			"the shape %s needs one node as its target", f.Shape)
	}
	v.expect(f.Type != Partition && f.Type != Loss || len(v.Hosts()) >= 2, at+".type",
		"a network fault needs at least 2 nodes")
}

// Affects reports whether a node can be the target of the fault.
func (f *Fault) Affects(n Host) bool { return !n.Auxiliary && (f.Group == "" || f.Group == n.Group) }

// NeedsPrimary reports whether the target depends on which node is the primary.
func (f *Fault) NeedsPrimary() bool { return f.Target == Primary || f.Target == Secondary }
