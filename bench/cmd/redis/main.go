// Command redis runs redis-benchmark against Althing and against redis-server. The method is in docs/performance.md.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"time"

	"github.com/alecthomas/kong"

	"althing/bench/objects"
	"althing/bench/result"
)

type flags struct {
	Althing string        `default:"../bin/althing" help:"The program to measure."`
	Redis   string        `default:"redis-server" help:"The program to compare it with."`
	Dir     string        `default:"data" help:"Where files go: on the disk that is to be measured."`
	Measure time.Duration `default:"2s" help:"How long each cell of the table is measured, approximately."`
	Into    string        `help:"A document in which the table replaces the text between its marks."`
}

func main() {
	var f flags
	k := kong.Parse(&f, kong.Name("redis"))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	k.FatalIfErrorf(f.run(ctx))
}

func (f *flags) run(ctx context.Context) error {
	if err := os.MkdirAll(f.Dir, 0o700); err != nil {
		return err
	}
	table, err := objects.RedisBenchmark(ctx, objects.Options{Althing: f.Althing, Redis: f.Redis, Dir: f.Dir,
		Warm: f.Measure, Measure: f.Measure})
	if fmt.Print(table); err != nil || f.Into == "" {
		return err
	}
	return result.Replace(f.Into, "redis", table)
}
