// Command oracle measures oracle networks whose operators are processes on this machine. The method is in
// docs/operating/oracle.md.
package main

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"althing/bench/child"
	"althing/bench/result"
)

type flags struct {
	Althing string        `default:"../bin/althing" help:"The program to measure."`
	Dir     string        `default:"data" help:"Where files go: on the disk that is to be measured."`
	Port    int           `default:"21600" help:"The first of 62 free ports."`
	Measure time.Duration `default:"3s" help:"How long each period is measured."`
	Long    time.Duration `default:"30s" help:"How long the thousand feeds are measured."`
	Into    string        `help:"A document: what stands in it between the marks is replaced by the table."`
}

// sustained is the part of its rounds in which a network must report, for its period to count.
const sustained = 0.95

func main() {
	var f flags
	k := kong.Parse(&f, kong.Name("oracle"))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	k.FatalIfErrorf(f.run(ctx))
}

func (f *flags) run(ctx context.Context) error {
	var table strings.Builder
	to := io.MultiWriter(&table, os.Stdout)
	sign, verify := signatureCosts()
	fmt.Fprint(to, "\n| operators | feeds | period | reports a second | values a second | CPU ms a report | "+
		"signatures' share | p50 ms | p99 ms |\n|---:|---:|---:|---:|---:|---:|---:|---:|---:|\n")
	row := func(l load, s sample) {
		reports := s.reports / float64(l.operators)
		fmt.Fprintf(to, "| %d | %d | %v | %.1f | %.0f | %.1f | %.0f %% | %.0f | %.0f |\n", l.operators, l.feeds,
			l.period, reports/s.seconds, s.values/float64(l.operators)/s.seconds, 1000*s.cpuSeconds/reports,
			100*(s.signed*sign+s.verified*verify)/s.cpuSeconds, 1000*s.delay(0.5), 1000*s.delay(0.99))
	}
	for _, operators := range []int{4, 31} {
		l, s, err := f.fastest(ctx, operators)
		if err != nil {
			return err
		}
		row(l, s)
	}
	many := load{operators: 4, feeds: 1000, documents: 10, period: time.Second}
	s, err := f.measure(ctx, many, f.Long)
	if err != nil {
		return err
	}
	row(many, s)
	fmt.Fprintf(to, "\nA signature takes %.0f µs to make, and %.0f µs to verify.\n", 1e6*sign, 1e6*verify)
	if f.Into == "" {
		return nil
	}
	return result.Replace(f.Into, "oracle", table.String())
}

// fastest lengthens the period until a network with one feed keeps up with it.
func (f *flags) fastest(ctx context.Context, operators int) (load, sample, error) {
	l := load{operators: operators, feeds: 1, documents: 1,
		period: time.Duration(operators*operators/16) * time.Millisecond}
	for ; l.period < 5*time.Second; l.period += max(time.Millisecond, (l.period / 3).Round(time.Millisecond)) {
		s, err := f.measure(ctx, l, max(f.Measure, 30*l.period))
		if err != nil {
			return l, s, err
		}
		part := s.reports / float64(operators) / s.seconds * l.period.Seconds()
		fmt.Fprintf(os.Stderr, "%d operators, period %v: reports in %.0f %% of the rounds\n", operators, l.period,
			100*part)
		if part >= sustained {
			return l, s, nil
		}
	}
	return l, sample{}, fmt.Errorf("%d operators keep up with no period", operators)
}

// signatureCosts returns the CPU seconds that it takes to make a signature, and to verify one.
func signatureCosts() (sign, verify float64) {
	cost := func(f func()) float64 {
		const times = 3000
		before, _ := child.CPU(0) // a process can read its own clock
		for range times {
			f()
		}
		after, _ := child.CPU(0)
		return (after - before).Seconds() / times
	}
	key, message := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), make([]byte, 79)
	public, signature := key.Public().(ed25519.PublicKey), ed25519.Sign(key, message)
	return cost(func() { ed25519.Sign(key, message) }), cost(func() { ed25519.Verify(public, message, signature) })
}
