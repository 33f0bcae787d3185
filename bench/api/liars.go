package api

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"althing/bench/result"
	"althing/internal/load"
)

// LiarsPart is what rows of protocols are of whose members may lie.
const LiarsPart = "Byzantine fault tolerance, etcd API, four processes, durable, 250 B"

// Loads of that part. A system's highest rate is that of the best of Crowds.
const (
	HalfLoad = "half of the highest rate"
	Overload = "10,000 clients"
)

// Crowds are numbers of clients that ask again as soon as they have an answer.
var Crowds = []int{250, 1000, 4000}

// Crowd names the load of so many clients.
func Crowd(clients int) string { return fmt.Sprintf("%d clients", clients) }

const (
	liarsMembers     = 4
	liarsKeyBytes    = 24
	liarsValueBytes  = 250 - liarsKeyBytes
	overloaded       = 10_000 // clients
	liarsConnections = 8      // two for each member
)

// MeasureLiars starts a cluster of four members of each server, one after the other, and gives it each
// load: crowds of clients first, then half of the highest rate that they had, and at last more clients
// than it can serve. Rows that were measured before an error are returned too.
func MeasureLiars(ctx context.Context, servers []Server, o Options) (rows []result.Row, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // as in Measure
	dir, err := os.MkdirTemp(o.Dir, "liars-")
	if err != nil {
		return nil, fmt.Errorf("make a directory: %w", err)
	}
	defer os.RemoveAll(dir)
	for i, s := range servers {
		got, failed := measureLiars(ctx, s, filepath.Join(dir, strconv.Itoa(i)), o)
		rows, err = append(rows, got...), errors.Join(err, failed)
		if ctx.Err() != nil {
			break
		}
	}
	return rows, err
}

func measureLiars(ctx context.Context, s Server, dir string, o Options) (rows []result.Row, err error) {
	s.Members, s.Profiled = liarsMembers, s.Profiled && o.Profile != ""
	c, err := open(ctx, s, dir, func(c *Cluster) error { return c.answers(ctx) })
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Stop()) }()
	var dial []grpc.DialOption
	if s.Each {
		signer, err := newSigner(c.id)
		if err != nil {
			return nil, err
		}
		dial = append(dial, grpc.WithChainUnaryInterceptor(signer.sign))
	}
	if s.Together {
		client, err := newTogether(ctx, c.endpoints)
		if err != nil {
			return nil, err
		}
		defer client.Close()
		dial = append(dial, grpc.WithChainUnaryInterceptor(client.sign))
	}
	if o.Ready > 0 { // until the processes have their memory, and the logs their files
		l := load.Options{Clients: Crowds[1], Dial: dial}
		if _, err := c.bear(ctx, "", l, Options{Warm: -1, Measure: o.Ready}); err != nil {
			return nil, c.told(err)
		}
	}
	add := func(name string, l load.Options) error {
		if !o.wants(name) {
			return nil
		}
		l.Dial = dial
		row, err := c.bear(ctx, name, l, o)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", c.name, name, c.told(err))
		}
		rows = append(rows, row)
		return nil
	}
	var highest float64
	for _, n := range Crowds {
		if err := add(Crowd(n), load.Options{Clients: n}); err != nil {
			return rows, err
		}
		if len(rows) > 0 {
			highest = max(highest, rows[len(rows)-1].PerSecond)
		}
	}
	if err := add(HalfLoad, load.Options{Clients: Crowds[len(Crowds)-1], Rate: highest / 2}); err != nil {
		return rows, err
	}
	return rows, add(Overload, load.Options{Clients: overloaded})
}

// bear gives the cluster one load.
func (c *Cluster) bear(ctx context.Context, name string, l load.Options, o Options) (result.Row, error) {
	l.Endpoints, l.Connections = c.endpoints, liarsConnections
	l.KeyBytes, l.ValueBytes = liarsKeyBytes, liarsValueBytes
	report, err := c.run(ctx, name, l, o)
	if err != nil {
		return result.Row{}, err
	}
	r := row(report, LiarsPart, c.name, name)
	r.PerSecond = report.Steady
	return r, nil
}

// answers waits until each endpoint has answered a put. There may be no leader to ask for: in some
// protocols each entry has another one.
func (c *Cluster) answers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, e := range c.endpoints {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{e}, Logger: zap.NewNop(), Context: ctx})
		if err != nil {
			return err
		}
		defer client.Close()
		for n := 0; ; n++ {
			one, cancel := context.WithTimeout(ctx, 5*time.Second)
			r, err := client.Put(one, "ready", fmt.Sprint(e, n))
			cancel()
			if err == nil {
				c.id = r.Header.ClusterId
				break
			}
			select {
			case <-time.After(look):
			case <-ctx.Done():
				return c.told(fmt.Errorf("%s does not answer after %v: %w", e, patience, err))
			}
		}
	}
	return nil
}
