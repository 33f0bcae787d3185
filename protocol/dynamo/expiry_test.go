package dynamo

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"althing/process"
)

// call executes a command, and returns its answer or the refusal.
func (c *cluster) call(node process.ID, cmd Command) (a Answer, refusal string) {
	c.t.Helper()
	b, _ := cmd.AppendBinary(nil)
	c.begin(node, string(b))
	result, refusal := c.reply()
	if refusal == "" {
		c.do(a.UnmarshalBinary([]byte(result)))
	}
	return a, refusal
}

// A timeline runs a script on one key of the content Any, on three nodes. Its lines are:
//
//	split, heal    separate node 3 from the others, and join them again
//	stop, start    the same with a crash of node 3, after which it has not caught up
//	at SECONDS     move the clocks
//	N QUORUMS: CHANGES [-> RESULT]
//	N get -> RESULT
//	N reclaim -> RESULT
//
// Deadlines are in seconds. A result has the fields, and the deadline behind an @.
type timeline struct {
	*cluster
	isolated bool
}

const timedKey = "@any//k"

func timedChanges(text string) (changes []Change) {
	for word := range strings.SplitSeq(text, ", ") {
		x := oneChange(word)
		if x.Do == Expire {
			seconds, _ := strconv.Atoi(string(x.Value))
			x = ExpireAt(Instant(seconds*1000), 0)
		}
		changes = append(changes, x)
	}
	return changes
}

func timedText(a *Answer) string {
	if a.Deadline != 0 {
		return fmt.Sprintf("%s @%d", shownText(a), a.Deadline/1000)
	}
	if len(a.Fields) == 0 {
		return "nothing"
	}
	return shownText(a)
}

func (l *timeline) run(line string) {
	l.t.Helper()
	line, want, checked := strings.Cut(line, " -> ")
	first, rest, _ := strings.Cut(line, " ")
	switch first {
	case "split":
		l.split(3)
		l.isolated = true
		return
	case "heal":
		l.heal()
		l.isolated = false
		return
	case "stop":
		l.do(l.w.Crash(3, l.w.Unsynced(3)))
		return
	case "start":
		l.do(l.w.Restart(3))
		l.still()
		return
	case "at":
		seconds, _ := strconv.Atoi(rest)
		l.w.Advance(time.Duration(seconds) * time.Second)
		return
	}
	node, _ := strconv.Atoi(first)
	c := Command{Verb: rest, Key: timedKey}
	if quorums, changes, ok := strings.Cut(rest, ": "); ok {
		c = Command{Verb: "change", Key: timedKey, Quorums: quorums, Changes: timedChanges(changes), Back: true}
	} else if rest == "get" && l.isolated {
		c.Quorums = "r=1"
	}
	a, got := l.call(process.ID(node), c)
	switch {
	case got != "":
	case rest == "reclaim":
		got = strconv.Itoa(a.Changed)
	case !checked:
	default:
		got = timedText(&a)
	}
	if !strings.HasPrefix(got, want) || got != want && !strings.Contains(want, ":") {
		l.t.Errorf("%s: got %q, want %q", line, got, want)
	}
}

var expiryScripts = map[string]string{
	"each type expires, and starts anew without a deadline": `
		1 w=3: assign a, expire 10 -> a @10; at 11; 2 get -> nothing
		2 w=3: increment 5, expire 20 -> 5 @20; 3 w=3: increment 1 -> 6 @20; at 21; 1 w=3: increment 1 -> 1
		1 w=3: reset; 1 w=3: add x, expire 30; at 31; 2 w=3: add y -> {y}
		2 w=3: expire 40; at 41; 3 w=3: increment .f 2, expire 50 -> f=2 @50; at 51; 1 w=3: increment .f 1 -> f=1`,
	"assignments and deletes end a deadline": `
		1 w=3: assign a, expire 10; 2 w=3: overwrite b -> b @10; 3 w=3: assign c -> c
		1 w=3: expire 10; 2 w=3: persist -> c; 1 w=3: expire 10; 2 w=3: reset; 3 w=3: add x -> {x}
		1 w=3: expire 10; 2 w=3: remove x; 1 w=3: expire 10 -> nothing; 3 w=3: overwrite d -> d`,
	"a deadline can be shortened": `
		1 w=3: add x, expire 50; 2 w=3: expire 10 -> {x} @10; at 11; 3 get -> nothing`,
	"an expired key cannot be extended": `
		1 w=3: assign a, expire 10; at 11; 2 w=3: expire 50 -> nothing; 2 w=3: persist -> nothing`,
	"a concurrent extension wins, and brings the key back": `
		1 w=3: add x, expire 10; split; 3 w=1: expire 90; 1 w=1: expire 20; at 30; 1 get -> nothing
		1 reclaim -> TooFew: ; heal; 1 reclaim -> 0; 1 get -> {x} @90`,
	"a concurrent persist wins": `
		1 w=3: assign a, expire 10; split; 1 w=1: assign b, expire 20; at 1; 3 w=1: persist; at 30; heal
		1 get -> b`,
	"an assignment that keeps the deadline keeps a concurrent extension": `
		1 w=3: assign a, expire 10; split; 3 w=1: expire 90; at 5; 1 w=1: overwrite b; at 11; heal; 1 get -> b @90`,
	"the deadline of an assignment loses with it": `
		split; 3 w=1: assign a, expire 90; at 5; 1 w=1: assign b, expire 10; at 11; heal; 3 get -> nothing`,
	"a write before the deadline expires, although it knew none": `
		1 w=3: add x; split; 1 w=1: expire 10; 3 w=1: add y; at 11; heal; 3 get -> nothing`,
	"nor does it survive the next generation": `
		1 w=3: add x; split; 1 w=1: expire 10; 3 w=1: add y; at 11; 1 w=1: add z; heal; 3 get -> {z}
		3 w=3: add w -> {w,z}`,
	"a concurrent delete leaves the deadline": `
		1 w=3: add x, expire 10; split; 3 w=1: add y; 1 w=1: reset; at 11; heal; 1 get -> nothing`,
	"so do a new generation and its delete": `
		1 w=3: increment 1, expire 10; split; 3 w=1: increment 4; 1 w=1: reset, increment 1, reset; at 11; heal
		1 get -> nothing; 3 w=3: increment 1 -> 1; 1 w=3: increment 1 -> 2`,
	"an assignment without a deadline survives a concurrent generation": `
		1 w=3: add x, expire 10; split; 3 w=1: assign a; at 11; 1 w=1: add y; heal; 1 get -> a {y}`,
	"data of concurrent generations stays once it is adopted": `
		1 w=3: add x, expire 1; at 2; split; 3 w=1: add y, expire 20; 1 w=1: add z, expire 20; heal
		1 w=3: persist -> {y,z}; at 30; 3 get -> {y,z}`,
	"the longest deadline of concurrent generations wins": `
		1 w=3: add x, expire 1; at 2; split; 3 w=1: add y, expire 90; at 3; 1 w=1: add z, expire 20; at 30; heal
		1 get -> {y,z} @90`,
	"an assignment at a stale node has no deadline": `
		stop; 1 w=2: assign a, expire 10; at 5; start; 3 w=2: assign b; at 11; 1 get -> b; heal; 3 get -> b`,
	"a write after the deadline at a stale node stays": `
		3 w=3: increment 1; stop; 1 w=2: increment 2, expire 10; at 11; start; 3 w=2: increment 4; 1 get -> 4
		heal; 1 reclaim -> 0; 2 w=3: increment 1 -> 5`,
	"a stale node reads before it discards": `
		1 w=3: add x, expire 10; stop; 1 w=2: expire 90; at 11; start; 3 w=2: add y -> {x,y} @90`,
	"a stale node reads before it starts a generation": `
		1 w=3: add x, expire 10, reset; stop; 1 w=2: add y, expire 90; start; 3 w=2: add z -> {y,z} @90`,
	"a stale node reads before it writes to an old generation": `
		1 w=3: add x, expire 10; stop; 1 w=2: reset, add y; start; 3 w=2: add z -> {y,z}; at 11; 1 get -> {y,z}`,
	"a stale node that missed the deadline and the delete creates a key": `
		3 w=3: add x; stop; 1 w=2: expire 10; 1 w=2: remove x; at 5; start; 3 w=2: add y; 1 get -> {y}
		at 11; heal; 1 reclaim -> 0; 2 w=3: add z -> {y,z}; 2 w=3: expire 20; 3 get -> {y,z} @20`,
	"an assignment at a stale node overrides an earlier extension": `
		1 w=3: assign a, expire 10; stop; 1 w=2: persist; at 5; start; 3 w=2: assign b, expire 20; 1 get -> b @20`,
	"deleting an expired key defeats an extension": `
		1 w=3: assign a, expire 10; split; 3 w=1: expire 90; at 11; 1 w=1: reset; heal; 3 get -> nothing`,
	"a reclaim waits until all owners know the deadline": `
		1 w=3: add x; stop; 1 w=2: expire 10; at 11; start; 1 reclaim -> Busy: ; 1 reclaim -> 1; 1 reclaim -> 0`,
}

func TestExpiry(t *testing.T) {
	for name, script := range expiryScripts {
		t.Run(name, func(t *testing.T) {
			l := &timeline{cluster: newCluster(t, 3)}
			for line := range strings.FieldsFuncSeq(script, func(r rune) bool { return r == ';' || r == '\n' }) {
				l.run(strings.TrimSpace(line))
			}
		})
	}
}

// wantNoRecords checks that nothing is left on any node, once the records of deleted keys have been tidied.
func (c *cluster) wantNoRecords() {
	c.t.Helper()
	c.heal()
	for id := process.ID(1); int(id) <= c.w.Replicas(); id++ {
		if records := c.w.Records(id); len(records) > 0 {
			c.t.Errorf("node %d still has %q", id, records[0].Key)
		}
	}
}

func TestReclaimFreesTheRecord(t *testing.T) {
	l := &timeline{cluster: newCluster(t, 3)}
	l.run("1 w=3: add x, expire 10")
	l.run("2 w=3: expire 20")
	due := func(now Instant) Instant {
		_, due := Due(&l.w.Records(1)[0], now)
		return due
	}
	if at15, at25 := due(15_000), due(25_000); at15 != 20_000 || at25 >= 25_000 {
		t.Errorf("the key is due at %d and %d", at15, at25)
	}
	l.run("at 25")
	if _, _, listed := listedAt(&l.w.Records(1)[0], 25_000); listed {
		t.Error("an expired key is listed")
	}
	if a, why := l.call(1, Command{Verb: "reclaim", Key: timedKey, Now: 20_000}); a.Changed != 0 || why != "" {
		t.Errorf("a reclaim within the grace period: %d %s", a.Changed, why)
	}
	l.run("1 reclaim -> 1")
	l.wantNoRecords()
}

// An owner that has missed the delete of a reclaim receives the next generation, whose deadline is later.
func TestMissedReclaim(t *testing.T) {
	l := &timeline{cluster: newCluster(t, 3)}
	l.run("1 w=3: add x, expire 10")
	l.run("at 11")
	l.begin(1, "reclaim "+timedKey)
	for moved := true; moved; {
		moved = false
		for id := process.ID(1); id <= 3; id++ {
			if n := l.w.Unsynced(id); n > 0 {
				l.do(l.w.Sync(id, n))
			}
		}
		for _, f := range l.w.Flights() {
			if _, put := f.Msg.(*Put); put && f.To == 3 {
				l.do(l.w.Drop(f.ID))
			} else {
				l.do(l.w.Deliver(f.ID))
			}
			moved = true
		}
	}
	l.run("2 w=3: add y, expire 90")
	l.run("3 w=3: add z -> {y,z} @90")
}

func TestUnconfirmedClockDiscardsNothing(t *testing.T) {
	l := &timeline{cluster: newCluster(t, 3)}
	l.run("1 w=3: add x, expire 10")
	fast := Command{Verb: "change", Key: timedKey, Now: 99_000, Unconfirmed: true, Changes: timedChanges("add y")}
	if _, why := l.call(2, fast); !strings.Contains(why, errFastClock.Error()) {
		t.Errorf("the change was answered with %q", why)
	}
	l.run("1 get -> {x} @10")
	fast.Changes = timedChanges("assign a")
	l.call(2, fast)
	l.run("1 get -> a")
}

func TestSlowClockSetsNoDeadline(t *testing.T) {
	l := &timeline{cluster: newCluster(t, 3)}
	l.run("at 1000")
	l.run("1 w=3: add x")
	slow := Command{Verb: "change", Key: timedKey, Now: 1, Unconfirmed: true, Changes: timedChanges("expire 60")}
	if _, why := l.call(2, slow); !strings.Contains(why, errSlowClock.Error()) {
		t.Errorf("the change was answered with %q", why)
	}
	l.run("1 get -> {x}")
}

// With w=1 and r=all, the read before a write must have the quorum of reads.
func TestRecheck(t *testing.T) {
	l := &timeline{cluster: newCluster(t, 3)}
	for _, line := range []string{"1 w=3: add x, expire 10", "stop", "1 w=1: expire 90", "at 11", "start"} {
		l.run(line)
	}
	l.call(3, Command{Verb: "change", Key: timedKey, Quorums: "w=1", Recheck: "all", Changes: timedChanges("add y")})
	l.run("1 get -> {x,y} @90")
}

func TestSiblingsExpireOneByOne(t *testing.T) {
	c := newCluster(t, 3)
	for i, deadline := range []Instant{10_000, 20_000} {
		c.call(1, Command{Verb: "put", Key: "k", Token: Unseen("k"), Value: []byte{'a' + byte(i)}, Deadline: deadline})
	}
	c.w.Advance(11 * time.Second)
	if a, _ := c.call(2, Command{Verb: "get", Key: "k"}); len(a.Values) != 1 || a.Values[0].Deadline != 20_000 {
		t.Errorf("the siblings are %v", a.Values)
	}
	c.ask(1, "reclaim k")
	if e := parseEntry(c.w.Records(3)[0].Value); len(e.Versions) != 1 || string(e.Versions[0].Value) != "b" {
		t.Errorf("the record has %v", e.Versions)
	}
	c.w.Advance(21 * time.Second)
	if a, _ := c.call(2, Command{Verb: "get", Key: "k"}); a.Found {
		t.Errorf("found %v", a.Values)
	}
	c.ask(1, "reclaim k")
	c.wantNoRecords()
}

// Expired siblings do not count toward the limits.
func TestPutDropsExpiredSiblings(t *testing.T) {
	c := newCluster(t, 3)
	for i := range Instant(2 * maxSiblings) {
		put := Command{Verb: "put", Key: "k", Token: Unseen("k"), Value: []byte("v"), Now: 10 + i, Deadline: 11 + i}
		if _, why := c.call(1, put); why != "" {
			t.Fatal(why)
		}
	}
	if e := parseEntry(c.w.Records(3)[0].Value); len(e.Versions) != 2 {
		t.Errorf("%d siblings are left, of which 2 are live", len(e.Versions))
	}
}

// The owners send no values that the coordinator of a read before a write has.
func TestReadBeforeWriteSendsNoKnownValues(t *testing.T) {
	l := &timeline{cluster: newCluster(t, 3)}
	l.run("1 w=3: add x")
	b, _ := (&Command{Verb: "change", Key: timedKey, Quorums: "r=3", Now: 1, Changes: timedChanges("add y")}).
		AppendBinary(nil)
	l.begin(1, string(b))
	for _, f := range l.w.Flights() {
		if _, get := f.Msg.(*Get); get {
			l.do(l.w.Deliver(f.ID))
		}
	}
	answers := 0
	for _, f := range l.w.Flights() {
		if got, ok := f.Msg.(*Got); ok && f.From != 1 && len(got.Versions) == 1 && got.Versions[0].Value == nil {
			answers++
		}
	}
	if answers != 2 {
		t.Errorf("%d owners have answered without the value", answers)
	}
	l.reply()
	l.run("3 get -> {x,y}")
}

// The value that lost against an expired one stays lost.
func TestLastWriterExpires(t *testing.T) {
	c := newCluster(t, 3)
	c.split(3)
	c.want(3, "put,w=1 @lww/k old", "")
	c.tick(1)
	c.call(1, Command{Verb: "put", Key: "@lww/k", Value: []byte("new"), Deadline: 10_000})
	c.w.Advance(11 * time.Second)
	c.heal()
	c.want(3, "get @lww/k", "")
	c.ask(1, "reclaim @lww/k")
	c.wantNoRecords()
}

func TestConditions(t *testing.T) {
	for _, x := range []struct {
		only          Condition
		current, next Instant
		want          bool
	}{
		{IfNone, 0, 5, true}, {IfNone, 1, 5, false}, {IfSome, 0, 5, false}, {IfSome, 1, 5, true},
		{IfLater, 0, 5, false}, {IfLater, 5, 5, false}, {IfLater, 4, 5, true},
		{IfEarlier, 0, 5, true}, {IfEarlier, 5, 5, false}, {IfEarlier, 6, 5, true}, {IfSome | IfEarlier, 0, 5, false},
	} {
		change := ExpireAt(x.next, x.only)
		if next, only, err := change.deadline(); err != nil || only.permits(x.current, next) != x.want {
			t.Errorf("%s with the deadline %d: want %v (%v)", change.Value, x.current, x.want, err)
		}
	}
	for _, value := range []string{"", "0", "-5", "soon", "5 never", "9223372036854775807"} {
		if _, _, err := (&Change{Do: Expire, Value: []byte(value)}).deadline(); err == nil {
			t.Errorf("%q is accepted", value)
		}
	}
}
