package soak

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"althing/internal/campaign"
	"althing/internal/testsuite"
	"althing/sim/wholecluster"
	"althing/sim/wholecluster/bubble"
)

var (
	modeFlag     = flag.String("mode", "", "all, or modes and rows of the capability matrix, separated by commas")
	seedFlag     = flag.Uint64("seed", 1, "the first seed")
	seedsFlag    = flag.Int("seeds", 0, "the number of seeds of each mode, instead of -minutes")
	minutesFlag  = flag.Float64("minutes", 10, "CPU-minutes for each mode")
	retryFlag    = flag.Int("retry", 0, "run -seed up to this often, until it fails")
	failuresFlag = flag.Int("failures", 5, "stop a mode after this many failed seeds")
	workersFlag  = flag.Int("workers", runtime.GOMAXPROCS(0), "child processes at a time")
	dirFlag      = flag.String("dir", filepath.Join(os.TempDir(), "althing-soak"), "for journals and failed seeds")
	keepFlag     = flag.Bool("keep", false, "keep the files of seeds that pass")
	partFlag     campaign.Part
)

func init() {
	flag.TextVar(&partFlag, "part", campaign.Part{}, "I/N: run only this share of the seeds")
}

func TestChild(t *testing.T) { Child(t) }

// children builds the binary of the child processes, unless this one supports virtual time itself.
func children(t *testing.T) Children {
	c := Children{Binary: os.Args[0], Dir: *dirFlag}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	args := slices.Concat([]string{"test", "-c", "-vet=off"}, bubble.BuildFlags)
	if mode := testing.CoverMode(); mode != "" {
		c.CoverDir = flag.Lookup("test.gocoverdir").Value.String()
		args = append(args, "-covermode="+mode, "-coverpkg=althing/server/...")
	}
	if !bubble.Supported {
		c.Binary = filepath.Join(t.TempDir(), "soak.test")
		if out, err := exec.Command("go", append(args, "-o", c.Binary, ".")...).CombinedOutput(); err != nil {
			t.Fatalf("build the child: %v\n%s", err, out)
		}
	}
	return c
}

// TestSeeds runs the first seeds of every mode.
func TestSeeds(t *testing.T) {
	c := Campaign{Modes: wholecluster.Modes, First: 1, Seeds: testsuite.Size(2, 30), MaxFailures: 1,
		Runner: children(t).Run, Workers: *workersFlag, Progress: t.Output()}
	if _, err := c.Run(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestSoak runs the campaign that the flags describe.
func TestSoak(t *testing.T) {
	if *modeFlag == "" {
		t.Skip("run by make soak")
	}
	if !(*minutesFlag > 0) || *seedsFlag < 0 || *retryFlag < 0 || *failuresFlag < 1 || *workersFlag < 1 {
		t.Fatal("-minutes, -seeds, -retry, -failures and -workers must be positive")
	}
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	modes, child := chosenModes(t), children(t)
	c := Campaign{Modes: modes, First: *seedFlag, Seeds: *seedsFlag, Part: partFlag, MaxFailures: *failuresFlag,
		Runner: child.Run, Workers: *workersFlag, Keep: *keepFlag, Progress: os.Stdout}
	var err error
	if *retryFlag > 0 {
		if len(modes) > 1 {
			t.Fatal("a retry needs one mode")
		}
		if err := Retry(ctx, child.Run, modes[0].Row(c.First), c.First, *retryFlag, os.Stdout); err != nil {
			t.Error(err)
		}
		return
	}
	if c.Seeds == 0 {
		c.CPU, c.RequireReach = time.Duration(*minutesFlag*float64(time.Minute)), true
		if c.Journal, err = OpenJournal(child.Dir, child.Binary); err != nil {
			t.Fatal(err)
		}
		defer c.Journal.Close()
	}
	tallies, err := c.Run(ctx)
	for _, tally := range tallies {
		fmt.Printf("\n%v", tally)
	}
	if err != nil {
		t.Error(err)
	}
}

func chosenModes(t *testing.T) (modes []wholecluster.Mode) {
	if *modeFlag == "all" {
		return wholecluster.Modes
	}
	for name := range strings.SplitSeq(*modeFlag, ",") {
		m, err := wholecluster.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		modes = append(modes, m)
	}
	return modes
}
