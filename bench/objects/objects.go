// Package objects measures the store that always takes writes, beside what no such store can beat, and beside Redis.
package objects

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"althing/bench/child"
	"althing/bench/result"
)

// Part is what rows of this package are of.
const Part = "writes of 100 B, three processes with W=2 of N=3, durable"

// Names of the systems.
const (
	Floor   = "floor, PUT"
	Althing = "althing, PUT"
	Sets    = "althing, SET"
	Redis   = "Redis, one process, SET"
)

// Crowds are numbers of connections that ask again as soon as they have an answer.
var Crowds = []int{1, 64, 512}

// Crowd names the load of so many connections.
func Crowd(conns int) string { return fmt.Sprintf("%d connections", conns) }

// HalfLoad is half of the floor's highest rate, for all alike.
const HalfLoad = "half of the floor's highest rate"

// pacers is how many connections share a fixed load.
const pacers = 256

// Options say what is measured, and where.
type Options struct {
	Loads *regexp.Regexp // of Stored: only the steps whose first load matches; nil: all

	Self    []string // runs a relay of this program
	Althing string   // the program
	Redis   string   // the program; empty: left out
	Dir     string
	Warm    time.Duration
	Measure time.Duration
	Profile string // a directory for CPU profiles of Althing's members; none if empty

	Systems []string // only those whose names begin so; none: all
	Args    []string // more flags for Althing

	env      []string   // more variables for Althing
	started  [][]string // how each member was started
	clients  []string   // where they serve HTTP
	profiles []string   // where they serve profiles
}

const (
	patience = 30 * time.Second
	grace    = 5 * time.Second
	nodes    = 3
)

const (
	// turn is how long a system has a load before the next one gets it.
	turn = 5 * time.Second
	// rest follows each turn, so that what a system has put off does not fall on the next one. Its CPU time counts.
	rest = 1200 * time.Millisecond
)

// A system is what is measured, while it runs.
type system struct {
	name     string
	ask      asker
	log      *os.File
	children []*child.Child
	addrs    []string
	profiles []string
}

// Measure runs all systems at the same time, and gives each load to them in turns. So a change of the machine's speed
// falls on all alike.
func Measure(ctx context.Context, o Options) (rows []result.Row, err error) {
	dir, err := os.MkdirTemp(o.Dir, "objects-")
	if err != nil {
		return nil, fmt.Errorf("make a directory: %w", err)
	}
	defer os.RemoveAll(dir)
	puts := func(ctx context.Context, log *os.File, dir string) (all []*child.Child, addrs []string, err error) {
		all, _, err = o.members(ctx, log, dir)
		return all, o.clients, err
	}
	var systems []*system
	for _, x := range []struct {
		name  string
		ask   asker
		start starter
	}{{Floor, putter(), o.relays}, {Althing, putter(), puts}, {Sets, set, o.members}, {Redis, set, o.redis}} {
		named := func(name string) bool { return strings.HasPrefix(x.name, name) }
		if x.name == Redis && o.Redis == "" || len(o.Systems) > 0 && !slices.ContainsFunc(o.Systems, named) {
			continue
		}
		s := &system{name: x.name, ask: x.ask}
		defer s.stop()
		if err := o.begin(ctx, s, filepath.Join(dir, strings.ReplaceAll(s.name, " ", "-")), x.start); err != nil {
			return nil, s.told(err)
		}
		systems = append(systems, s)
	}
	highest := 0.0 // of the floor
	for _, n := range Crowds {
		got, err := o.turns(ctx, systems, Crowd(n), n, 0)
		if rows = append(rows, got...); err != nil {
			return rows, err
		}
		floor, _ := result.Find(got, Part, Floor, Crowd(n))
		highest = max(highest, floor.PerSecond)
	}
	if highest == 0 {
		return rows, nil
	}
	got, err := o.turns(ctx, systems, HalfLoad, pacers, highest/2)
	return append(rows, got...), err
}

// begin starts a system and warms it up.
func (o *Options) begin(ctx context.Context, s *system, dir string, start starter) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if s.log, err = os.Create(filepath.Join(dir, "log")); err != nil {
		return err
	}
	o.profiles = nil
	if s.children, s.addrs, err = start(ctx, s.log, dir); err != nil {
		return err
	}
	s.profiles = o.profiles
	if err := ready(ctx, s.ask, s.addrs); err != nil {
		return err
	}
	_, _, err = bear(s.ask, s.addrs, pacers, 0, o.Warm)
	return err
}

func (s *system) stop() {
	for _, c := range s.children {
		_ = c.Interrupt(grace) // its files go next
	}
	s.log.Close()
}

// told adds the end of the system's log to an error.
func (s *system) told(err error) error {
	var said []byte
	if s.log != nil {
		said, _ = os.ReadFile(s.log.Name())
	}
	return fmt.Errorf("%s: %w: %s", s.name, err, said[max(0, len(said)-1000):])
}

// turns measures one load. A row is of all requests of all turns, also its p99.
func (o *Options) turns(ctx context.Context, systems []*system, load string, conns int, rate float64) (
	rows []result.Row, err error) {
	turns := 1 // a profile is of one piece
	if o.Profile == "" {
		turns = max(1, int(o.Measure/turn))
	}
	tallies, d := make([]tally, len(systems)), o.Measure/time.Duration(turns)
	for range turns {
		for i, s := range systems {
			profiled := make(chan error, 1)
			go func() { profiled <- child.Profile(ctx, s.profiles, d, o.Profile, s.name+"-"+load) }()
			before := spent(s.children)
			if err := errors.Join(tallies[i].bear(s.ask, s.addrs, conns, rate, d), <-profiled, ctx.Err()); err != nil {
				return nil, s.told(err)
			}
			time.Sleep(min(rest, d))
			tallies[i].cpu += spent(s.children) - before
		}
	}
	for i, s := range systems {
		row := tallies[i].row()
		row.Part, row.System, row.Load, row.Memory = Part, s.name, load, peakMemory(s.children)
		rows = append(rows, row)
	}
	return rows, nil
}

// peakMemory returns the most that any process has held, in MB.
func peakMemory(children []*child.Child) (most float64) {
	for _, c := range children {
		if bytes, err := c.PeakMemory(); err == nil {
			most = max(most, float64(bytes)/(1<<20))
		}
	}
	return most
}

func spent(children []*child.Child) (sum time.Duration) {
	for _, c := range children {
		t, _ := c.CPU() // of one that has ended: nothing
		sum += t
	}
	return sum
}

// ready waits until each server takes a write.
func ready(ctx context.Context, ask asker, addrs []string) error {
	for end := time.Now().Add(patience); ; {
		var err error
		for i := range addrs {
			_, _, failed := bear(ask, addrs[i:i+1], 1, 0, time.Millisecond)
			err = errors.Join(err, failed)
		}
		if err == nil || time.Now().After(end) || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		time.Sleep(100 * time.Millisecond)
	}
}
