package ranges

import (
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"
	"time"

	"althing/internal/campaign"
	"althing/internal/parallel"
	"althing/internal/terminal"
	"althing/protocol/raft"
	"althing/sim/cluster"
	"althing/sim/fault"
)

// Sim is the command althing sim ranges.
type Sim struct {
	Seed        uint64        `default:"1" help:"First seed. The same seed and flags give the same run."`
	Seeds       int           `default:"1" placeholder:"N" help:"Number of seeds to run."`
	Part        campaign.Part `placeholder:"I/N" help:"Run only part I of N of the seeds, from 0."`
	Nodes       int           `placeholder:"N" help:"Number of members (default: 3 to 5, by the seed)."`
	Ranges      int           `placeholder:"N" help:"Number of ranges at the start (default: 1 to 4, by the seed)."`
	Copies      int           `placeholder:"N" help:"Replicas of each range (default 3)."`
	Zones       int           `placeholder:"N" help:"Deal the members to this many zones in turn."`
	LeaderZone  int           `placeholder:"N" help:"With --zones: the zone, from 1, with a higher leader priority."`
	Faults      string        `default:"all" placeholder:"LIST"`
	Duration    time.Duration `default:"3s" help:"Simulated time with faults."`
	Delay       time.Duration `placeholder:"TIME" help:"How long a message takes (default 100µs; with --orders 30ms)."`
	Uncertainty time.Duration `placeholder:"TIME"`
	ClockError  time.Duration `placeholder:"TIME"`
	Growth      bool          `xor:"table"`
	LoseZones   bool          `xor:"table" help:"With --zones: stop each zone in turn, and print those that writes need."`
	Orders      bool          `xor:"table" help:"Print how long operations take with the sequencer, and with clocks."`
}

// FlagHelp implements terminal.FlagHelper.
func (Sim) FlagHelp() map[string]string {
	return map[string]string{
		"faults":      "Faults, as for althing sim. With members, ranges are split and moved.",
		"uncertainty": "Take revisions from clocks that claim to be within this of the true time.",
		"clock-error": "Actual error of the clocks (default: --uncertainty). A larger one can violate the order.",
		"growth":      "Print how put throughput scales from 3 to 30 members, or to --nodes, with measured CPU costs.",
	}
}

// Run simulates until the first seed that violates a guarantee, or prints a table.
func (s *Sim) Run(to *terminal.Output) error {
	faults, err := fault.Parse(s.Faults)
	switch {
	case err != nil:
		return terminal.Wrong("faults", s.Faults, "%v", err)
	case s.Seeds < 1:
		return terminal.Wrong("seeds", s.Seeds, "expected at least 1")
	case s.Duration <= 0 || s.Duration > time.Hour:
		return terminal.Wrong("duration", s.Duration, "expected more than 0, and at most 1h")
	case s.ClockError != 0 && s.Uncertainty == 0:
		return terminal.Wrong("clock-error", s.ClockError, "needs --uncertainty: the sequencer reads no clock")
	case (s.Growth || s.Orders) && (s.Seeds > 1 || s.Part.Divided() || s.Ranges+s.Copies+s.Zones != 0 ||
		s.Uncertainty != 0):
		return terminal.Usage(errors.New("a table takes --seed, --delay and --nodes only"))
	case s.LoseZones:
		err = s.loseZones(to)
	case s.Growth:
		err = s.growth(to)
	case s.Orders:
		err = s.orders(to)
	default:
		err = s.swarm(faults, to)
	}
	if errors.Is(err, cluster.ErrOptions) {
		return terminal.Usage(err)
	}
	return err
}

func (s *Sim) shape(seed uint64) cluster.Shape {
	return cluster.Shape{Seed: seed, Nodes: s.Nodes, Ranges: s.Ranges, Copies: s.Copies, Delay: s.Delay,
		Uncertainty: s.Uncertainty, Error: s.ClockError, Zones: s.Zones, LeaderZone: s.LeaderZone}
}

func (s *Sim) loseZones(to *terminal.Output) error {
	if s.Nodes == 0 || s.Ranges == 0 || s.Seeds > 1 {
		return terminal.Usage(errors.New("--lose-zones runs one seed, and needs --nodes, --ranges and --zones"))
	}
	fatal, err := cluster.LoseZones(raft.Protocol, s.shape(s.Seed))
	for zone := 1; zone <= s.Zones && err == nil; zone++ {
		result := "every range and the meta group take writes"
		if slices.Contains(fatal, zone) {
			result = "some writes fail"
		}
		fmt.Fprintf(to.Out, "Without zone %d, %s.\n", zone, result)
	}
	return err
}

type outcome struct {
	cluster.Result
	seed uint64
	err  error
}

func (s *Sim) swarm(faults fault.Set, to *terminal.Output) error {
	var sum cluster.Result
	var last outcome
	first, share := s.Part.Share(uint64(s.Seeds))
	began, show, done := time.Now(), terminal.Interactive(to.Err), 0
	parallel.InOrder(int(share), func(i int) outcome {
		o := cluster.Options{Faults: faults, Duration: s.Duration, Shape: s.shape(s.Seed + first + uint64(i))}
		r, err := cluster.Run(raft.Protocol, o)
		return outcome{r, o.Seed, err}
	}, func(o outcome) bool {
		if last, done = o, done+1; show {
			fmt.Fprintf(to.Err, "\r%s %d of %d seeds", terminal.Bar(done, int(share)), done, share)
		}
		sum.Add(&o.Result)
		return o.err == nil
	})
	if show {
		fmt.Fprint(to.Err, "\r\x1b[K")
	}
	switch {
	case errors.Is(last.err, cluster.ErrOptions):
		return last.err
	case last.err != nil:
		fmt.Fprintf(to.Out, "Seed %d, %d members, faults %v:\n%v\n", last.seed, last.Nodes, last.Faults, last.err)
		return fmt.Errorf("a guarantee was violated: the same flags with --seed=%d --seeds=1 show it again", last.seed)
	}
	fmt.Fprintf(to.Out, "Ranges: %d seeds in %v, no violation. Every history is strictly serializable.\n  %v\n", done,
		time.Since(began).Round(10*time.Millisecond), &sum)
	return nil
}

// growth prints how many puts clusters of more and more members take.
func (s *Sim) growth(to *terminal.Output) error {
	sizes := []int{3, 6, 9, 15, 21, 30}
	if s.Nodes != 0 {
		sizes = []int{3, s.Nodes}
	}
	fmt.Fprintf(to.Out, "Puts of random keys; each member leads one range, and each range has three copies.\n\n"+
		"%7s  %8s  %6s  %8s  %9s  %s\n", "members", "puts/s", "growth", "p50", "CPU a put", "busiest member")
	base := 0.0
	for _, n := range sizes {
		speed, err := cluster.Measure(raft.Protocol, cluster.Load{Costs: cluster.Measured, Clients: 500, Keys: 1,
			Shape:    cluster.Shape{Seed: s.Seed, Nodes: n, Ranges: n, Delay: s.Delay},
			Duration: 200*time.Millisecond + 20*s.Delay})
		if err != nil {
			return err
		}
		if base == 0 {
			base = speed.PerSecond
		}
		fmt.Fprintf(to.Out, "%7d  %8.0f  %6.1f  %8v  %9v  %.0f %%\n", n, speed.PerSecond, speed.PerSecond/base,
			speed.P50.Round(100*time.Microsecond), speed.Work.Round(time.Microsecond), 100*speed.Busiest)
	}
	return nil
}

// orders prints how long operations take with the sequencer, and with clocks.
func (s *Sim) orders(to *terminal.Output) error {
	shape := cluster.Shape{Seed: s.Seed, Nodes: max(s.Nodes, 3), Delay: s.Delay}
	if shape.Ranges = shape.Nodes; s.Delay == 0 {
		shape.Delay = 30 * time.Millisecond
	}
	fmt.Fprintf(to.Out, "Median times among %d members that are %v apart, one way.\n\n", shape.Nodes, shape.Delay)
	w := tabwriter.NewWriter(to.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "revisions from\tput\tget\ttransaction over two ranges")
	for _, apart := range []time.Duration{0, time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond} {
		row := "the sequencer"
		if shape.Uncertainty = apart / 2; apart != 0 {
			row = fmt.Sprintf("clocks that differ by %v", apart)
		}
		for _, l := range []cluster.Load{{Keys: 1}, {Keys: 1, Reads: true}, {Keys: 2}} {
			l.Shape, l.Clients, l.Duration = shape, 2, 200*(shape.Delay+apart)
			speed, err := cluster.Measure(raft.Protocol, l)
			if err != nil {
				return err
			}
			row += fmt.Sprintf("\t%.1f ms", speed.P50.Seconds()*1000)
		}
		fmt.Fprintln(w, row)
	}
	return w.Flush()
}
