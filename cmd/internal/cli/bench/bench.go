// Package bench implements "althing bench", a load generator for any server of the etcd API.
package bench

import (
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"althing/internal/connect"
	"althing/internal/load"
	"althing/internal/terminal"
)

// Command is "althing bench".
type Command struct {
	Workload  string   `arg:"" enum:"put,get,get-serializable,mixed,watch,txn,range,lease"`
	Endpoints []string `default:"127.0.0.1:2379" help:"Client addresses of the servers."`
	Clients   int      `default:"64" help:"Largest number of requests in flight."`
	Conns     int      `default:"8" help:"Number of connections, spread over the endpoints."`
	Rate      float64
	Duration  time.Duration `default:"10s" help:"How long to measure."`
	Warmup    time.Duration `default:"1s" help:"How long to send requests before measuring."`
	Requests  uint64        `help:"Stop after this many requests."`
	Keys      int           `default:"10000" help:"Number of distinct keys."`
	KeySize   int           `default:"24" help:"Size of a key in bytes."`
	ValueSize int           `default:"256" help:"Size of a value in bytes."`
	Reads     float64       `default:"0.9" help:"Share of reads in the mixed workload, 0 to 1."`
	Watchers  int           `default:"100" help:"Number of watchers; each watches all keys."`
	Timeout   time.Duration `default:"10s" help:"Time limit for a request, with its retries."`
	Seed      uint64        `default:"1" help:"Seed of the random keys."`
	PID       []int         `name:"pid" help:"Process IDs of servers on this machine, to measure their CPU time."`
	Output    string        `short:"o" enum:"text,json" default:"text" help:"text or json."`

	connect.Flags
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"workload": "put, get, get-serializable, mixed, watch, txn (compare, put, else get), range (of 500 keys), " +
			"or lease (grant, put, keep alive, revoke).",
		"rate": "Requests per second, sent on schedule even if the servers fall behind; latency is measured from " +
			"the scheduled time. 0: each client sends its next request when it has an answer.",
	}
}

// Run generates the load and prints the results. It returns an error if any request failed.
func (b *Command) Run(to *terminal.Output) error {
	for _, v := range []struct {
		flag  string
		value int64
	}{
		{"clients", int64(b.Clients)}, {"conns", int64(b.Conns)}, {"keys", int64(b.Keys)},
		{"key-size", int64(b.KeySize)}, {"value-size", int64(b.ValueSize)}, {"watchers", int64(b.Watchers)},
		{"duration", int64(b.Duration)}, {"timeout", int64(b.Timeout)},
	} {
		if v.value <= 0 {
			return terminal.Wrong(v.flag, v.value, "expected more than 0")
		}
	}
	config, err := b.TLS()
	if err != nil {
		return err
	}
	o := load.Options{
		Endpoints: b.Endpoints, TLS: config, Workload: load.Workload(b.Workload), Clients: b.Clients,
		Connections: min(b.Conns, max(b.Clients, 1)), Rate: b.Rate, Duration: b.Duration, Warmup: b.Warmup,
		Requests: b.Requests, Keys: b.Keys, KeyBytes: b.KeySize, ValueBytes: b.ValueSize, Reads: b.Reads,
		Watchers: b.Watchers, Timeout: b.Timeout, Seed: b.Seed, PIDs: b.PID,
	}
	if o.User, o.Password, err = b.Login(); err != nil {
		return err
	}
	if o.Warmup == 0 {
		o.Warmup = -1 // none
	}
	var progress func(load.Progress)
	if terminal.Interactive(to.Err) {
		progress = func(p load.Progress) {
			phase := ""
			if p.Warming {
				phase = " (warming up)"
			}
			fmt.Fprintf(to.Err, "\r%4.0fs %9.0f/s   p50 %v   p99 %v   %d errors%s   ", p.Elapsed.Seconds(), p.Rate,
				p.P50.Round(10*time.Microsecond), p.P99.Round(10*time.Microsecond), p.Errors, phase)
		}
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	// The generator may share its CPUs with the servers, and its heap is small, so collect less often.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	r, err := load.Run(ctx, o, progress)
	if progress != nil {
		fmt.Fprintln(to.Err)
	}
	var option *load.OptionError
	if errors.As(err, &option) {
		return terminal.Usage(err)
	}
	if err != nil {
		return b.Explain(b.Endpoints, err)
	}
	if b.Output == "json" {
		err = to.JSON(r)
	} else {
		err = r.WriteText(to.Out)
	}
	if n := r.Failed(); n > 0 && err == nil {
		err = fmt.Errorf("%d requests failed", n)
	}
	return err
}
