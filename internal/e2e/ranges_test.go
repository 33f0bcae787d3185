package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/history"
	"althing/history/txn"
	"althing/server/mode/sharded/admin"
)

// tryRanges runs althing ranges at the members that are up.
func (c *cluster) tryRanges(args ...string) (*admin.Listing, error) {
	var up []string
	for i, m := range c.members {
		if m != nil {
			up = append(up, c.clients[i])
		}
	}
	path, _ := binary() // the cluster runs it
	cmd := exec.Command(path, slices.Concat([]string{"ranges"}, args,
		[]string{"-o", "json", "--timeout=2m", "--endpoints=" + strings.Join(up, ",")})...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("althing ranges %s: %w: %s", args, err, &stderr)
	}
	l := new(admin.Listing)
	return l, json.Unmarshal(out, l)
}

// ranges runs althing ranges, again while the cluster has no leader.
func (c *cluster) ranges(args ...string) *admin.Listing {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; {
		l, err := c.tryRanges(args...)
		if err == nil {
			return l
		}
		if time.Now().After(deadline) {
			c.t.Fatal(err)
		}
	}
}

func rangeOf(l *admin.Listing, key string) admin.Range {
	i := slices.IndexFunc(l.Ranges, func(r admin.Range) bool {
		return !r.Sequencer && string(r.First) <= key && (r.End == nil || key < string(r.End))
	})
	return l.Ranges[i]
}

func memberNumber(name string) int {
	i, _ := strconv.Atoi(strings.TrimPrefix(name, "m"))
	return i
}

// A ledger is clients that move money between accounts and append to lists. Both are spread over the alphabet.
type ledger struct {
	t        *testing.T
	began    time.Time
	answered atomic.Int64 // transactions that changed something
	values   atomic.Int64

	mu   sync.Mutex
	txns []txn.Txn
}

const (
	letters = "acfimpsvz"
	balance = 100
)

func someKeys(kind string) []string {
	p := rand.Perm(len(letters))
	return []string{letters[p[0]:p[0]+1] + kind, letters[p[1]:p[1]+1] + kind}
}

func (l *ledger) do(ctx context.Context, cl *clientv3.Client, ifs []clientv3.Cmp,
	ops ...clientv3.Op) *clientv3.TxnResponse {
	short, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	r, err := cl.Txn(short).If(ifs...).Then(ops...).Commit()
	if err != nil {
		return nil
	}
	if r.Succeeded && len(ifs) > 0 {
		l.answered.Add(1)
	}
	return r
}

// read returns the values of keys, and the comparisons that they are unchanged.
func (l *ledger) read(ctx context.Context, cl *clientv3.Client, keys []string) (values []string, same []clientv3.Cmp) {
	var ops []clientv3.Op
	for _, key := range keys {
		ops = append(ops, clientv3.OpGet(key))
	}
	r := l.do(ctx, cl, nil, ops...)
	for i := 0; r != nil && i < len(keys); i++ {
		value, mod := "", int64(0)
		for _, kv := range r.Responses[i].GetResponseRange().Kvs {
			value, mod = string(kv.Value), kv.ModRevision
		}
		values, same = append(values, value), append(same, clientv3.Compare(clientv3.ModRevision(keys[i]), "=", mod))
	}
	return values, same
}

func (l *ledger) transfer(ctx context.Context, cl *clientv3.Client) {
	keys := someKeys("-account")
	if values, same := l.read(ctx, cl, keys); values != nil {
		from, _ := strconv.Atoi(values[0])
		to, _ := strconv.Atoi(values[1])
		l.do(ctx, cl, same, clientv3.OpPut(keys[0], fmt.Sprint(from-7)), clientv3.OpPut(keys[1], fmt.Sprint(to+7)))
	}
}

// audit reads all accounts with one range, and reports whether it was answered.
func (l *ledger) audit(ctx context.Context, cl *clientv3.Client) bool {
	r := l.do(ctx, cl, nil, clientv3.OpGet("a", clientv3.WithFromKey()))
	if r == nil {
		return false
	}
	sum := 0
	for _, kv := range r.Responses[0].GetResponseRange().Kvs {
		if n, err := strconv.Atoi(string(kv.Value)); err == nil && strings.HasSuffix(string(kv.Key), "-account") {
			sum += n
		}
	}
	if sum != balance*len(letters) {
		l.t.Errorf("the accounts have %d at revision %d", sum, r.Header.Revision)
	}
	return true
}

func (l *ledger) append(ctx context.Context, cl *clientv3.Client, id int) {
	keys := someKeys("-list")[:1+rand.IntN(2)]
	read := txn.Txn{Process: id, State: txn.Committed, Call: time.Since(l.began)}
	values, same := l.read(ctx, cl, keys)
	if read.Return = time.Since(l.began); values == nil {
		return
	}
	write := txn.Txn{Process: id, Call: time.Since(l.began)}
	var puts []clientv3.Op
	for i, key := range keys {
		v := fmt.Sprint(l.values.Add(1))
		read.Actions = append(read.Actions, txn.Action{Key: key, List: strings.Fields(values[i])})
		write.Actions = append(write.Actions, txn.Action{Write: true, Key: key, Value: v})
		puts = append(puts, clientv3.OpPut(key, values[i]+" "+v))
	}
	if r := l.do(ctx, cl, same, puts...); r != nil && r.Succeeded {
		write.State = txn.Committed
	} else if r != nil {
		write.State = txn.Aborted
	}
	write.Return = time.Since(l.began)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.txns = append(l.txns, read, write)
}

// watch checks that the accounts have their sum after each revision, until it has seen the key "end".
func (l *ledger) watch(ctx context.Context, cl *clientv3.Client, from int64) {
	accounts := make(map[string]int)
	for r := range cl.Watch(ctx, "a", clientv3.WithFromKey(), clientv3.WithRev(from)) {
		for i, e := range r.Events {
			if string(e.Kv.Key) == "end" {
				return
			}
			if strings.HasSuffix(string(e.Kv.Key), "-account") {
				accounts[string(e.Kv.Key)], _ = strconv.Atoi(string(e.Kv.Value))
			}
			if i+1 < len(r.Events) && r.Events[i+1].Kv.ModRevision == e.Kv.ModRevision {
				continue
			}
			sum := 0
			for _, n := range accounts {
				sum += n
			}
			if e.Kv.ModRevision < from || sum != balance*len(letters) {
				l.t.Errorf("a watcher that expects revision %d sees %d, with a sum of %d", from, e.Kv.ModRevision, sum)
			}
			from = e.Kv.ModRevision + 1
		}
	}
	l.t.Error("the watch has ended early")
}

// progress waits for some more transactions.
func (l *ledger) progress(what string) {
	l.t.Helper()
	for until, deadline := l.answered.Load()+20, time.Now().Add(time.Minute); l.answered.Load() < until; {
		if time.Sleep(10 * time.Millisecond); time.Now().After(deadline) {
			l.t.Fatalf("no transactions %s", what)
		}
	}
}

// TestRangesUnderFaults divides a running cluster, splits and moves the ranges that are written, and kills the leaders
// of a range, of the directory and of the sequencer. No money is lost, and the history is strictly serializable.
func TestRangesUnderFaults(t *testing.T) {
	c := newCluster(t, 4)
	root := c.client()
	c.leader(root)
	l := &ledger{t: t, began: time.Now()}
	var opening []clientv3.Op
	for _, letter := range letters {
		opening = append(opening, clientv3.OpPut(string(letter)+"-account", fmt.Sprint(balance)))
	}
	opened := l.do(t.Context(), root, nil, opening...)
	if opened == nil {
		t.Fatal("the accounts were not opened")
	}
	ctx, cancel := context.WithCancel(t.Context())
	var clients, watcher sync.WaitGroup
	defer func() { cancel(); clients.Wait() }()
	watched, stop := context.WithTimeout(t.Context(), 10*time.Minute)
	defer func() { stop(); watcher.Wait() }()
	watcher.Go(func() { l.watch(watched, root, opened.Header.Revision) })
	for id := range 4 {
		cl := c.client()
		clients.Go(func() {
			for ctx.Err() == nil {
				l.transfer(ctx, cl)
				l.append(ctx, cl, id)
				l.audit(ctx, cl)
			}
		})
	}
	kill := func(whom string, i int) {
		c.members[i].kill()
		c.members[i] = nil
		l.progress("without the leader of " + whom)
		c.start(i)
		c.members[i].await("serving clients")
	}
	l.progress("in one group")
	if listing := c.ranges("set", "--ranges=3", "--wait"); len(listing.Ranges) != 1+3 {
		t.Fatalf("divided into %+v", listing.Ranges)
	}
	l.progress("after the division")
	for round, key := range []string{"c-b", "p-b"} {
		// The split and the move go on while the leaders die.
		kill("a range", memberNumber(rangeOf(c.ranges("split", key), key).Leader))
		r := rangeOf(c.ranges("--wait"), key)
		if string(r.First) != key {
			t.Fatalf("no range begins at %s: %+v", key, r)
		}
		others := slices.DeleteFunc([]string{"m0", "m1", "m2", "m3"},
			func(m string) bool { return m == r.Members[round] })
		c.ranges("move", fmt.Sprint(r.Range), strings.Join(others, ","))
		kill("the directory", c.leader(root))
		listing := c.ranges("--wait")
		if r := rangeOf(listing, key); !slices.Equal(r.Members, others) || r.Leader != others[0] {
			t.Fatalf("the range is not on %s: %+v", others, r)
		}
		kill("the sequencer", memberNumber(listing.Ranges[0].Leader))
		c.ranges("--wait")
	}
	cancel()
	clients.Wait()
	for i := range c.members { // all that was answered outlives the loss of all processes
		c.members[i].kill()
	}
	for i := range c.members {
		c.start(i)
	}
	c.ranges("--wait")
	for range 2 * len(letters) {
		l.append(t.Context(), root, 0)
	}
	if !l.audit(t.Context(), root) || l.do(t.Context(), root, nil, clientv3.OpPut("end", "")) == nil {
		t.Fatal("no answer after the restart of all")
	}
	watcher.Wait()
	report := txn.Check(l.txns, txn.ListAppend, txn.StrictSerializable, time.Minute)
	if t.Logf("%d transactions changed something", l.answered.Load()); report.Verdict != history.OK {
		t.Errorf("%v: %s %s\n%s", report.Verdict, report.Anomaly, report.Reason,
			strings.Join(txn.Tell(l.txns, report.Cycle), "\n"))
	}
}
