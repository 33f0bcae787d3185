package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/sim/diskfault"
	"althing/sim/rng"
)

var (
	diskRounds = flag.Int("disk-rounds", 0, "rounds of TestDiskFaults; 0: 20, or 4 with -short")
	diskSeed   = flag.Uint64("disk-seed", 1, "the seed of the first cluster of TestDiskFaults")
)

// markersEach is how many markers each member owns. With several, it is likely to have a replica of one.
const markersEach = 3

// TestDiskFaults damages the files of up to all members, round after round. No member may exit, the cluster must repair
// itself, and every member must then have every acknowledged write. Each cluster has its own seed.
func TestDiskFaults(t *testing.T) {
	rounds, each := testsuite.Size(4, 20), testsuite.Size(2, 5)
	if *diskRounds > 0 {
		rounds = *diskRounds
	}
	counts := make(map[string]int)
	for seed := *diskSeed; rounds > 0; seed, rounds = seed+1, rounds-each {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			d := newDamagedCluster(t, seed, counts)
			for i := range min(each, rounds) {
				d.round(fmt.Sprint(i))
			}
		})
	}
	for _, event := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d  %s", counts[event], event)
	}
}

// A damagedCluster is a cluster of real processes whose files are damaged in rounds.
type damagedCluster struct {
	*cluster
	random  *rng.Source
	sharded bool
	ledger  *putLedger
	counts  map[string]int
}

func newDamagedCluster(t *testing.T, seed uint64, counts map[string]int) *damagedCluster {
	r := rng.New(seed, 0)
	d := &damagedCluster{random: &r, sharded: seed%2 == 0, counts: counts}
	flags := []string{"--disk-check-time=1s", fmt.Sprint("--snapshot-count=", rng.Pick(&r, []int{40, 400, 100000}))}
	if d.sharded {
		flags = append(flags, "--ranges=3")
	}
	size := 3 + 2*int((seed-1)/2%2)
	t.Logf("%d members with %v", size, flags)
	d.cluster = newCluster(t, size, flags...)
	d.ledger = newPutLedger(d.cluster)
	t.Cleanup(d.saveLogs)
	d.awaitReady()
	return d
}

// saveLogs counts the repairs of the current processes, and appends their output to files that -artifacts keeps.
func (d *damagedCluster) saveLogs() {
	for i, p := range d.members {
		name := filepath.Join(d.t.ArtifactDir(), fmt.Sprintf("m%d.log", i))
		f := sure(os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600))
		sure(fmt.Fprintf(f, "--- process %d ---\n%s", p.cmd.Process.Pid, p.out.text()))
		f.Close()
		for _, line := range repairLine.FindAllStringSubmatch(p.out.text(), -1) {
			d.counts["repaired: "+line[1]]++
		}
	}
}

func (d *damagedCluster) round(name string) {
	if d.sharded {
		d.ranges("--wait")
	}
	var order []int
	for i := range d.members {
		order = slices.Insert(order, d.random.Below(i+1), i)
	}
	how := rng.Pick(d.random, []string{"kill -9", "kill -9", "clean stop", "running"})
	d.t.Logf("round %s: %s, in the order %v", name, how, order)
	if d.random.Below(4) == 0 {
		d.damageMinority(order, how)
	} else {
		d.damageAll(name, order, how)
	}
	stop := d.ledger.writeMeanwhile()
	d.awaitScrubbed()
	if how == "running" { // Some files are read only at a start.
		d.restart(order, "kill -9", func() {})
		d.awaitScrubbed()
	}
	stop()
	d.awaitReady()
	for i := range d.members {
		d.await(func(ctx context.Context) error { return d.ledger.verify(ctx, i) })
	}
	d.counts["rounds passed: "+how]++
}

// damageMinority damages anything at a minority, after all members have stopped in the middle of writes.
func (d *damagedCluster) damageMinority(order []int, how string) {
	victims := order[:(len(order)-1)/2]
	if d.sharded {
		victims = victims[:1] // A range has three replicas.
	}
	defer d.ledger.writeMeanwhile()()
	d.await(func(ctx context.Context) error { return d.ledger.put(ctx, order[0], "before the damage") })
	d.restart(order, how, func() {
		for i, found := range d.inspect(victims, "") {
			d.inject(victims[i], found.Draw(d.random, []diskfault.Part{diskfault.Segment, diskfault.Segment,
				diskfault.Store, diskfault.Store, diskfault.Identifiers, diskfault.Identity}))
		}
	})
}

// damageAll damages all members as far as diskfault.Plan allows. No write is in flight, so that no replica lags.
func (d *damagedCluster) damageAll(name string, order []int, how string) {
	round, attempt := "", 0
	d.await(func(ctx context.Context) error {
		round, attempt = fmt.Sprint(name, "-", attempt), attempt+1
		for i := range markersEach * len(order) {
			if err := d.ledger.put(ctx, order[0], diskfault.Marker(round, i/markersEach, i)); err != nil {
				return err
			}
		}
		if !diskfault.Replicated(d.inspect(order, round)) {
			return errors.New("a replica lacks a marker")
		}
		return nil
	})
	state := diskfault.Stopped
	if how == "running" {
		state = diskfault.Running
	}
	d.restart(order, how, func() {
		plan := diskfault.Plan(d.random, d.inspect(order, round), state)
		for i, faults := range plan {
			d.inject(order[i], faults)
		}
		if !slices.ContainsFunc(plan, func(f []diskfault.Fault) bool { return !diskfault.LosesData(f) }) {
			d.counts["all members damaged"]++
		}
	})
}

var repairLine = regexp.MustCompile(`repaired corrupted data.*?part\W+(\w+)`)

// restart stops all members in order, calls meanwhile, and starts them. If how is "running", it only calls meanwhile.
func (d *damagedCluster) restart(order []int, how string, meanwhile func()) {
	if how == "running" {
		meanwhile()
		return
	}
	d.requireRunning()
	for _, i := range order {
		if how == "kill -9" {
			d.members[i].kill()
		} else if code := d.members[i].stop(); code != 0 {
			d.t.Fatalf("m%d stops with %d", i, code)
		}
	}
	meanwhile()
	d.saveLogs()
	for _, i := range order {
		d.start(i)
	}
}

func (d *damagedCluster) inspect(members []int, round string) (found []*diskfault.Member) {
	for _, i := range members {
		found = append(found, sure(diskfault.Inspect(os.DirFS(d.dir(i)), round)))
	}
	return found
}

func (d *damagedCluster) inject(i int, faults []diskfault.Fault) {
	for _, f := range faults {
		if err := f.Inject(d.dir(i)); err == nil {
			d.t.Logf("  m%d: %v", i, f)
			d.counts["damage: "+f.Class()]++
		} else if !errors.Is(err, os.ErrNotExist) && !errors.Is(err, os.ErrExist) { // It may be running.
			d.t.Fatal(err)
		}
	}
}

func (d *damagedCluster) requireRunning() {
	for i, p := range d.members {
		if p.exited() {
			d.t.Fatalf("m%d has exited with %d", i, p.cmd.ProcessState.ExitCode())
		}
	}
}

func (p *program) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// await retries f until it succeeds. An exit of a member, or a wrong answer, fails the test at once.
func (d *damagedCluster) await(f func(context.Context) error) {
	d.t.Helper()
	eventually(d.t, func(ctx context.Context) string {
		d.requireRunning()
		err := f(ctx)
		if errors.Is(err, errLostWrite) || errors.Is(err, errWrongValue) {
			d.t.Fatal(err)
		}
		if err != nil {
			return err.Error()
		}
		return ""
	})
}

// ready returns an error unless a member is ready, which it is not during a repair.
func (c *cluster) ready(ctx context.Context, i int) error {
	response, err := http.DefaultClient.Do(sure(http.NewRequestWithContext(ctx, "GET", c.metrics(i)+"/readyz", nil)))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("m%d is not ready: %s", i, body)
	}
	return err
}

func (d *damagedCluster) awaitReady() {
	d.t.Helper()
	for i := range d.members {
		d.await(func(ctx context.Context) error { return d.ready(ctx, i) })
	}
}

// awaitScrubbed waits until each member has been ready during a whole scrub, so that later rounds find no damage.
func (d *damagedCluster) awaitScrubbed() {
	d.t.Helper()
	// The first scrub may have ended before the damage, and the second may have begun before it.
	const enough = 3
	scrubs := make([][]int64, len(d.members))
	d.await(func(ctx context.Context) (pending error) {
		for i := range d.members {
			at, err := d.metric(ctx, i, "althing_disk_check_timestamp_seconds")
			if err = errors.Join(err, d.ready(ctx, i)); err != nil {
				scrubs[i] = nil
			} else if at > 0 && !slices.Contains(scrubs[i], at) {
				scrubs[i] = append(scrubs[i], at)
			}
			if len(scrubs[i]) < enough {
				pending = errors.Join(pending, fmt.Errorf("m%d has finished %d scrubs", i, len(scrubs[i])), err)
			}
		}
		if pending != nil {
			<-time.After(pollPause)
		}
		return pending
	})
}

// pollPause keeps the scrapes of all metrics from taking the members' CPU time.
const pollPause = 200 * time.Millisecond
