package soak

import (
	"flag"
	"os"
	"testing"

	"althing/sim/wholecluster"
	"althing/sim/wholecluster/bubble"
)

var (
	modeFlag  = flag.String("mode", "", "a mode, or a row of the capability matrix")
	seedFlag  = flag.Uint64("seed", 1, "the first seed")
	seedsFlag = flag.Uint64("seeds", 1, "the number of seeds")
	dirFlag   = flag.String("dir", os.TempDir(), "for the files of failed seeds")
	keepFlag  = flag.Bool("keep", false, "keep the files of seeds that pass, and print what they reached")
)

func TestChild(t *testing.T) { Child(t) }

func TestSoak(t *testing.T) {
	if *modeFlag == "" || !bubble.Supported {
		t.Skip("run by make soak")
	}
	mode, err := wholecluster.Find(*modeFlag)
	if err != nil {
		t.Fatal(err)
	}
	for seed := *seedFlag; seed < *seedFlag+*seedsFlag; seed++ {
		o, err := RunSeed(t.Context(), []string{os.Args[0], "-test.run=^TestChild$"}, mode.Row(seed), seed, *dirFlag)
		switch {
		case err != nil:
			t.Fatal(err)
		case len(o.Failures) > 0:
			t.Errorf("%s seed %d FAILED, %v CPU, %s: %s", o.Row, seed, o.CPU, o.Dir, o.Failures[0])
		case *keepFlag:
			t.Logf("%s seed %d, %v CPU, %v virtual, %s: %v", o.Row, seed, o.CPU, o.Virtual, o.Dir, o.Reached)
		default:
			t.Logf("%s seed %d, %v CPU, %v virtual", o.Row, seed, o.CPU, o.Virtual)
			os.RemoveAll(o.Dir)
		}
	}
}
