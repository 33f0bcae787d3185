package objects

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"althing/bench/child"
	"althing/bench/result"
	"althing/protocol/dynamo"
)

// StoredPart is what rows are of that measure members with more data than memory.
const StoredPart = "large data set: values of 250 B at three members, with 256 MB of memory each"

// Loads of that part.
const (
	HotReads  = "hot GETs"
	HotHot    = "hot GETs, beside as many connections with hot ones"
	HotCold   = "hot GETs, beside as many connections with cold ones"
	Cold      = "those cold GETs"
	Paced     = "1,000 hot GETs/s"
	PacedHot  = "the same, beside 1,000 more hot GETs/s"
	PacedDisk = "the same, beside another program that reads 3,000 blocks/s"
	PacedCold = "the same, beside 1,000 cold GETs/s"
	Calm      = "300 hot GETs/s"
	CalmCold  = "the same, beside 300 cold GETs/s"
	One       = "one member alone: 1,000 hot GETs/s"
	OneCold   = "one member alone: the same, beside 1,000 cold GETs/s"
	Fill      = "SETs of new keys, 16 in a row"
	Restart   = "restart of a member after kill -9"
	Exchange  = "anti-entropy, after a member missed 1,000 writes"
	Join      = "a fourth member takes its share"
)

const (
	storedValue = 250
	hotKeys     = 1000
	pacedRate   = 1000
	calmRate    = 300 // leaves most of two slow cores idle
	missedKeys  = 1000
	newKeys     = 100_000
	inARow      = 16 // requests that a connection sends before it waits
	fillers     = 48
	readers     = 16
)

func keyName(n int) string { return "key:" + strconv.Itoa(n) }

// A full is a cluster with many keys.
type full struct {
	Options
	dir     string
	log     *os.File
	keys    int
	running []*child.Child
	addrs   []string
	rows    []result.Row
}

// Stored gives a cluster so many keys, and measures reads of a few keys beside reads of all, writes, a restart, the
// exchange of hash trees, and a new member.
func Stored(ctx context.Context, o Options, keys int) (rows []result.Row, err error) {
	f := &full{Options: o, keys: keys}
	if f.dir, err = os.MkdirTemp(o.Dir, "stored-"); err != nil {
		return nil, fmt.Errorf("make a directory: %w", err)
	}
	defer os.RemoveAll(f.dir)
	if f.log, err = os.Create(filepath.Join(f.dir, "log")); err != nil {
		return nil, err
	}
	defer f.log.Close()
	f.Args, f.env = []string{"--data-cache-bytes=33554432"}, []string{"GOMEMLIMIT=200MiB"}
	defer func() {
		for i := range f.running {
			f.kill(i) // its files go next
		}
	}()
	for _, step := range []struct {
		load string // the first that it measures; empty: none
		do   func(context.Context) error
	}{{"", f.found}, {HotReads, f.read}, {Fill, f.write}, {Exchange, f.exchange}, {Join, f.grow}} {
		if step.load != "" && o.Loads != nil && !o.Loads.MatchString(step.load) {
			continue
		}
		if err := errors.Join(step.do(ctx), ctx.Err()); err != nil {
			said, _ := os.ReadFile(f.log.Name())
			return f.rows, fmt.Errorf("%d keys: %w: %s", keys, err, said[max(0, len(said)-1000):])
		}
	}
	return f.rows, nil
}

func (f *full) add(load string, r result.Row) {
	r.Part, r.System, r.Load, r.Memory = StoredPart, fmt.Sprintf("%d keys", f.keys), load, peakMemory(f.running)
	f.rows = append(f.rows, r)
	fmt.Fprintf(os.Stderr, "measured: %s\n", load)
}

// found starts the members with their keys.
func (f *full) found(ctx context.Context) (err error) {
	if f.running, f.addrs, err = f.members(ctx, f.log, f.dir); err != nil {
		return err
	}
	for i := range nodes {
		err = errors.Join(err, f.await(ctx, i, func(*stats) bool { return true }))
	}
	for _, c := range f.running {
		err = errors.Join(err, c.Interrupt(patience))
	}
	if err == nil {
		err = plant(ctx, f.dir, f.keys)
	}
	for i := 0; i < nodes && err == nil; i++ {
		err = f.again(ctx, i)
	}
	if err != nil {
		return err
	}
	return ready(ctx, probe, f.addrs)
}

// probe writes a key that nobody reads.
var probe = asker{func(b []byte, _, value string) []byte { return set.request(b, "probe", value) }, set.answer}

// kill ends a member without warning.
func (f *full) kill(i int) {
	_ = f.running[i].Kill() // it may have ended
}

// again starts a member that was stopped.
func (f *full) again(ctx context.Context, i int) error {
	c, err := f.start(ctx, f.log, f.started[i])
	if err == nil {
		f.running[i] = c
	}
	return err
}

// write adds keys, and then restarts a member, which has them in its log.
func (f *full) write(ctx context.Context) error {
	began := time.Now()
	if err := fill(f.addrs, f.keys, newKeys); err != nil {
		return err
	}
	f.add(Fill, result.Row{PerSecond: newKeys / time.Since(began).Seconds()})
	began = time.Now()
	f.kill(2)
	if err := f.again(ctx, 2); err != nil {
		return err
	}
	if err := ready(ctx, probe, f.addrs[2:]); err != nil {
		return err
	}
	f.add(Restart, result.Row{Seconds: time.Since(began).Seconds()})
	return nil
}

// exchange has a member miss writes, and waits until it has compared each partition with each other member.
func (f *full) exchange(ctx context.Context) error {
	down := func(s *stats) bool { return s.Down > 0 }
	f.kill(2)
	err := errors.Join(f.await(ctx, 0, down), f.await(ctx, 1, down),
		fill(f.addrs[:2], f.keys+newKeys, missedKeys), evict(f.dir))
	began := time.Now()
	if err = errors.Join(err, f.again(ctx, 2)); err != nil {
		return err
	}
	if err := f.await(ctx, 2, func(s *stats) bool { return s.Comparisons >= dynamo.Partitions*(nodes-1) }); err != nil {
		return err
	}
	f.add(Exchange, result.Row{Seconds: time.Since(began).Seconds()})
	return nil
}

func (f *full) grow(ctx context.Context) error {
	began, before := time.Now(), spent(f.running)
	fourth, err := f.join(ctx, f.log, f.dir)
	if f.running = append(f.running, fourth...); err != nil {
		return err
	}
	moved := float64(f.keys+newKeys) * nodes / (nodes + 1)
	f.add(Join, result.Row{Seconds: time.Since(began).Seconds(),
		CPU: float64((spent(f.running) - before).Microseconds()) / moved})
	return new(tally).read(f.addrs, f.keys, 0, time.Second) // the keys are still there
}

type stats struct {
	Down        int `json:"members_down"`
	Comparisons int `json:"comparisons_total"`
}

// await waits until a member answers with statistics that are good.
func (f *full) await(ctx context.Context, member int, good func(*stats) bool) error {
	ctx, cancel := context.WithTimeout(ctx, 10*patience)
	defer cancel()
	for ; ; time.Sleep(100 * time.Millisecond) {
		var s stats
		if err := getJSON(ctx, f.clients[member], "/stats", &s); err == nil && good(&s) || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
	}
}

func getJSON(ctx context.Context, addr, path string, v any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	return json.NewDecoder(answer.Body).Decode(v)
}

// joinTimeout bounds how long a new member may take.
const joinTimeout = 30 * time.Minute

// join adds a member, and waits until it has its share.
func (o *Options) join(ctx context.Context, log *os.File, dir string) (all []*child.Child, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	ports, err := child.FreeAddrs(3)
	if err != nil {
		return nil, err
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: o.clients, Logger: zap.NewNop(), Context: ctx})
	if err != nil {
		return nil, err
	}
	defer client.Close()
	if _, err := client.MemberAdd(ctx, []string{"http://" + ports[0]}); err != nil {
		return nil, fmt.Errorf("add a member: %w", err)
	}
	args := append(member(nodes, dir, ports[0], ports[1], ports[2]), "--join=http://"+o.clients[0])
	c, err := o.start(ctx, log, append(args, o.Args...))
	if err != nil {
		return nil, err
	}
	for {
		done, err := o.settled(ctx)
		if done || ctx.Err() != nil {
			return []*child.Child{c}, errors.Join(err, ctx.Err())
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// settled reports whether each of four members has its parts, and none has to hand any over.
func (o *Options) settled(ctx context.Context) (bool, error) {
	var ring struct {
		Members []struct{ Parts, Leaving int }
	}
	if err := getJSON(ctx, o.clients[0], "/ring", &ring); err != nil {
		return false, err
	}
	for _, m := range ring.Members {
		if m.Parts == 0 || m.Leaving > 0 {
			return false, nil
		}
	}
	return len(ring.Members) == nodes+1, nil
}

// fill writes so many keys, from the first on.
func fill(addrs []string, first, keys int) (err error) {
	var work sync.WaitGroup
	var mu sync.Mutex
	value := strings.Repeat("v", storedValue)
	for i := range fillers {
		work.Go(func() {
			failed := pipeline(addrs[i%len(addrs)], func(b []byte, n int) []byte {
				if n = n*fillers + i; n >= keys {
					return b
				}
				return set.request(b, keyName(first+n), value)
			})
			mu.Lock()
			defer mu.Unlock()
			err = errors.Join(err, failed)
		})
	}
	work.Wait()
	return err
}

// pipeline sends requests in rows until next appends nothing, and expects +OK for each.
func pipeline(addr string, next func(b []byte, n int) []byte) error {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer c.Close()
	r := bufio.NewReader(c)
	for n := 0; ; {
		var b []byte
		sent := 0
		for ; sent < inARow; sent++ {
			was := len(b)
			if b = next(b, n); len(b) == was {
				break
			}
			n++
		}
		if sent == 0 {
			return nil
		}
		if err := c.SetDeadline(time.Now().Add(callTimeout)); err != nil {
			return err
		}
		if _, err := c.Write(b); err != nil {
			return err
		}
		for range sent {
			if line, err := r.ReadString('\n'); err != nil || !strings.HasPrefix(line, "+OK") {
				return fmt.Errorf("a SET was answered by %q: %w", line, err)
			}
		}
	}
}
