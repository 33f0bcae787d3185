package e2e

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/sim/diskfault"
	"althing/sim/rng"
)

var etcdBinary = flag.String("etcd", "", "the server of etcd, for TestDiskFaultsBesideEtcd")

const (
	// observation is how long a damaged cluster gets to serve again.
	observation = 15 * time.Second
	recovered   = "3 of 3 members serve; nothing lost"
)

// A contender is a server of the etcd API, with the places of its files.
type contender struct {
	name, path string
	args       []string // before the flags that both servers know
	wal, store string   // patterns of files
	storeDir   string
}

// A trial is three members of a contender, with nine acknowledged writes.
type trial struct {
	*cluster
	contender
	ledger *putLedger
	values []string
}

// diskTrials are the rows of the table. want is the outcome for Althing.
var diskTrials = []struct {
	fault, want string
	run         func(*trial) string
}{
	{"flipped bit in a WAL record of one member", recovered, inWAL(diskfault.FlipBit, 4)},
	{"zeroed block in the WAL of one member", recovered, inWAL(diskfault.ZeroBlock, 4)},
	{"truncated WAL of one member", recovered, inWAL(diskfault.Truncate, 4)},
	{"deleted WAL segment of one member", recovered, inWAL(diskfault.Delete, 4)},
	{"flipped bit in the last write of one member, which only one other has", recovered, (*trial).inLastWrite},
	{"flipped bits in different WAL records of two members", recovered, inWAL(diskfault.FlipBit, 2, 4)},
	{"flipped bits in different WAL records of all members", recovered, inWAL(diskfault.FlipBit, 2, 4, 6)},
	{"flipped bit in a value in the store of one member", recovered, inStores(diskfault.FlipBit, 1)},
	{"truncated store file of one member", recovered, inStores(diskfault.Truncate, 1)},
	{"deleted stores of two members", recovered, inStores(diskfault.Delete, 2)},
	{"flipped bit in the same WAL record of all members", "0 of 3 members serve", inWAL(diskfault.FlipBit, 4, 4, 4)},
	{"hung disk of the leader", "writes resume after", nil},
}

// TestDiskFaultsBesideEtcd prints the table of docs/operating/storage.md, and checks Althing's column.
func TestDiskFaultsBesideEtcd(t *testing.T) {
	if *etcdBinary == "" {
		t.Skip("run by make disk-faults-etcd")
	}
	contenders := []contender{
		{"etcd", *etcdBinary, nil, "member/wal/*.wal", "member/snap/db", "member/snap/db"},
		{"Althing", sure(binary()), []string{"serve"}, "wal/*.log", "kv/*/*", "kv"},
	}
	table := "| fault | etcd | Althing |\n|---|---|---|\n"
	for _, row := range diskTrials {
		table += "| " + row.fault
		for _, c := range contenders {
			outcome := "not measured"
			t.Run(c.name+"/"+row.fault, func(t *testing.T) {
				if x := planTrial(t, c); row.run == nil {
					outcome = x.hangLeader()
				} else {
					outcome = row.run(x.begin())
				}
				if t.Log(outcome); c.name == "Althing" && !strings.HasPrefix(outcome, row.want) {
					t.Errorf("want: %s", row.want)
				}
			})
			table += " | " + outcome
		}
		table += " |\n"
	}
	fmt.Print(table)
}

func planTrial(t *testing.T, c contender) *trial {
	x := &trial{cluster: planCluster(t, 3), contender: c}
	x.ledger = newPutLedger(x.cluster)
	return x
}

func (x *trial) start(i int) {
	x.members[i] = run(x.t, x.path, slices.Concat(x.contender.args, x.cluster.args[i][1:], []string{
		"--advertise-client-urls", x.clients[i], "--initial-advertise-peer-urls", x.flag(i, "--listen-peer-urls")})...)
}

func (x *trial) begin() *trial {
	for i := range x.members {
		x.start(i)
	}
	for range 9 {
		x.write(0)
	}
	for i := range x.members {
		x.do("read", func(ctx context.Context) error { return x.ledger.verify(ctx, i) })
	}
	return x
}

// write puts a value that no compression changes, so that it can be found in the files.
func (x *trial) write(member int) {
	r, value := rng.New(uint64(len(x.values)), 0), make([]byte, 1000)
	for i := range value {
		value[i] = byte(r.Below(256))
	}
	x.values = append(x.values, string(value))
	x.do("write", func(ctx context.Context) error { return x.ledger.put(ctx, member, string(value)) })
}

// damage injects a fault at the first copy of a value in some files of a member, or at every copy.
func (x *trial) damage(member int, pattern string, kind diskfault.Kind, value int, everyCopy bool) {
	const block, probe = 4 << 10, 32
	hits, middle := 0, []byte(x.values[value][500:][:probe])
	for _, name := range sure(filepath.Glob(filepath.Join(x.dir(member), pattern))) {
		data := sure(os.ReadFile(name))
		for at := bytes.Index(data, middle); at >= 0 && (hits == 0 || everyCopy); at = bytes.Index(data, middle) {
			f := diskfault.Fault{Kind: kind, Path: filepath.Base(name), Offset: int64(at)}
			if kind == diskfault.ZeroBlock {
				f.Offset, f.Length = f.Offset/block*block, block
			}
			if err := f.Inject(filepath.Dir(name)); err != nil {
				x.t.Fatal(err)
			}
			hits, data[at] = hits+1, ^data[at]
		}
	}
	if hits == 0 {
		x.t.Fatalf("value %d is not in %s of m%d", value, pattern, member)
	}
}

// inWAL kills all members, and damages the record of one value at each of the first ones.
func inWAL(kind diskfault.Kind, values ...int) func(*trial) string {
	return func(x *trial) string {
		for _, p := range x.members {
			p.kill()
		}
		for i, value := range values {
			x.damage(i, x.wal, kind, value, false)
		}
		return x.observe(0, 1, 2)
	}
}

// inStores stops all members cleanly, so that the stores have all values, and damages those of the first ones.
func inStores(kind diskfault.Kind, members int) func(*trial) string {
	return func(x *trial) string {
		for _, p := range x.members {
			p.stop()
		}
		for i := range members {
			if kind != diskfault.Delete { // bbolt keeps obsolete copies of a page.
				x.damage(i, x.store, kind, 4, kind == diskfault.FlipBit)
			} else if err := os.RemoveAll(filepath.Join(x.dir(i), x.storeDir)); err != nil {
				x.t.Fatal(err)
			}
		}
		return x.observe(0, 1, 2)
	}
}

// inLastWrite damages one of the two copies of a write. The member with the other copy returns last, after the rest
// have had time to elect a leader without it.
func (x *trial) inLastWrite() string {
	intact := x.leader(x.client())
	damaged, behind := (intact+1)%3, (intact+2)%3
	x.members[behind].kill()
	x.write(intact)
	x.members[damaged].kill()
	x.members[intact].kill()
	x.damage(damaged, x.wal, diskfault.FlipBit, len(x.values)-1, false)
	x.start(damaged)
	x.start(behind)
	ctx, cancel := context.WithTimeout(x.t.Context(), observation/2)
	defer cancel()
	for ctx.Err() == nil && x.ledger.put(ctx, behind, "later") != nil {
		<-time.After(pollPause)
	}
	return x.observe(intact)
}

// observe starts some members, and describes the cluster once all serve, or else at the end of the observation.
func (x *trial) observe(start ...int) (outcome string) {
	for _, i := range start {
		x.start(i)
	}
	for end := time.Now().Add(observation); outcome != recovered && time.Now().Before(end); <-time.After(pollPause) {
		if outcome = x.describe(); strings.Contains(outcome, "**") {
			break
		}
	}
	for i, p := range x.members {
		if lines := strings.Split(strings.TrimSpace(p.out.text()), "\n"); p.exited() {
			fatal := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "panic") })
			x.t.Logf("m%d has exited: %.600s", i, lines[(fatal+len(lines))%len(lines)])
		}
	}
	return outcome
}

// describe writes and reads through each member.
func (x *trial) describe() string {
	serving, exited, verdict := 0, 0, ""
	for i, p := range x.members {
		if p.exited() {
			exited++
			continue
		}
		ctx, cancel := context.WithTimeout(x.t.Context(), 2*time.Second)
		err := x.ledger.put(ctx, i, "probe")
		if err == nil {
			err = x.ledger.verify(ctx, i)
		}
		switch cancel(); {
		case errors.Is(err, errLostWrite):
			verdict = "; **an acknowledged write is lost**"
		case errors.Is(err, errWrongValue):
			verdict = "; **one returns a wrong value**"
		case err != nil:
			continue
		}
		serving++
	}
	if verdict == "" && serving > 0 {
		verdict = "; nothing lost"
	}
	if exited > 0 {
		return fmt.Sprintf("%d of 3 members serve, %d exited%s", serving, exited, verdict)
	}
	return fmt.Sprintf("%d of 3 members serve%s", serving, verdict)
}
