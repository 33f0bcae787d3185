package api

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"althing/bench/child"
	"althing/bench/result"
	"althing/internal/load"
)

// KubernetesPart is the part of the rows of KubernetesLoads, and of the memory that they take.
const KubernetesPart = "loads like those of Kubernetes, three processes, durable, 20,000 objects of 3,000 B, " +
	"9 connections to all members"

// The rows of memory.
const (
	AtStart     = "peak memory during the start"
	WhenIdle    = "memory when idle and empty"
	AfterWrites = "peak memory after the writes"
	AfterLists  = "peak memory after the lists"
)

// A KubernetesLoad is a load on a store of objects.
type KubernetesLoad struct {
	Name       string
	Workload   load.Workload
	Clients    int
	Rate       float64 // requests per second; 0: a closed loop
	ValueBytes int
	Updates    int // of each object, before the load
}

// KubernetesLoads are the loads of MeasureKubernetes.
var KubernetesLoads = []KubernetesLoad{
	{"transactions, 200 per second", load.Txn, 64, 200, objectBytes, 0},
	{"transactions, 1,000 per second", load.Txn, 64, 1000, objectBytes, 0},
	{"transactions, 3,000 per second", load.Txn, 64, 3000, objectBytes, 0},
	{"lists of 500 objects, 8 clients", load.Range, 8, 0, objectBytes, 0},
	{"lists of 500 objects of 256 B, 8 clients", load.Range, 8, 0, smallObjectBytes, 0},
	// Althing stores the versions of a key together, so a list skips the old ones. A fresh store is its best case.
	{"lists of 500 objects of 256 B with 5 versions each, 8 clients", load.Range, 8, 0, smallObjectBytes, 4},
}

const (
	objectCount                   = 20_000
	objectBytes, smallObjectBytes = 3000, 256
	// objectWriters create the objects, over objectConnections like every load.
	objectWriters, objectConnections = 64, 9
	// settle lets a cluster finish the background work of its start, or of being filled.
	settle = 2 * time.Second
	// leastUseful is the share of requests that must write their object or return a full list. A transaction that
	// conflicts only reads, which is cheaper; 64 clients on 20,000 keys conflict in well under 1 %.
	leastUseful = 0.95
)

// MeasureKubernetes measures the servers with objects and rates like those of Kubernetes, and then their failover.
// Every value is new random bytes, so that no storage engine gains from compression.
func MeasureKubernetes(ctx context.Context, servers []Server, o Options) (rows []result.Row, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	for _, size := range []int{objectBytes, smallObjectBytes} {
		loads := slices.DeleteFunc(slices.Clone(KubernetesLoads), func(l KubernetesLoad) bool {
			return l.ValueBytes != size || !o.wants(l.Name)
		})
		if len(loads) == 0 {
			continue
		}
		got, failed := withClusters(ctx, servers, o, func(clusters []*Cluster) ([]result.Row, error) {
			m := objectRun{clusters: clusters, o: o, valueBytes: size}
			err := m.measure(ctx, loads)
			return m.rows, err
		})
		if rows, err = append(rows, got...), errors.Join(err, failed); ctx.Err() != nil {
			return rows, err
		}
	}
	got, failed := measureFailover(ctx, servers, o)
	return append(rows, got...), errors.Join(err, failed)
}

// An objectRun measures loads of one object size.
type objectRun struct {
	clusters   []*Cluster
	o          Options
	valueBytes int
	revisions  [][]atomic.Int64 // by cluster and key
	rows       []result.Row
}

func (m *objectRun) measure(ctx context.Context, loads []KubernetesLoad) error {
	if err := pause(ctx, settle); err != nil {
		return err
	}
	err := errors.Join(m.noteMemory(AtStart, (*child.Child).PeakMemory), m.noteMemory(WhenIdle, (*child.Child).Memory))
	if err != nil {
		return err
	}
	for _, c := range m.clusters {
		progress("filling %s with %d objects of %d B", c.name, objectCount, m.valueBytes)
		revisions, err := c.createObjects(ctx, m.valueBytes)
		if err != nil {
			return fmt.Errorf("fill %s: %w", c.name, c.told(err))
		}
		m.revisions = append(m.revisions, revisions)
	}
	if err := pause(ctx, settle); err != nil {
		return err
	}
	for _, phase := range []struct {
		workload load.Workload
		memory   string
	}{{load.Txn, AfterWrites}, {load.Range, AfterLists}} {
		before := len(m.rows)
		for _, l := range loads {
			if l.Workload != phase.workload {
				continue
			}
			if err := m.give(ctx, l); err != nil {
				return err
			}
		}
		if len(m.rows) == before {
			continue
		}
		if err := m.noteMemory(phase.memory, (*child.Child).PeakMemory); err != nil {
			return err
		}
	}
	return nil
}

// noteMemory adds rows of peak memory. Small objects have none.
func (m *objectRun) noteMemory(name string, bytes func(*child.Child) (int64, error)) error {
	if m.valueBytes != objectBytes {
		return nil
	}
	rows, err := mostMemory(m.clusters, KubernetesPart, name, bytes)
	m.rows = append(m.rows, rows...)
	return err
}

// give runs one load on all clusters.
func (m *objectRun) give(ctx context.Context, l KubernetesLoad) error {
	if err := m.update(ctx, l.Updates); err != nil {
		return err
	}
	turns := max(1, int(m.o.Measure/rangeTurn))
	each := Options{Measure: m.o.Measure / time.Duration(turns), Warm: rangeTurn / 10}
	rows, err := inTurns(m.clusters, KubernetesPart, l.Name, turns, func(i, turn int, s *sample) error {
		c, first := m.clusters[i], turn%len(m.clusters[i].endpoints)
		var replies replyCounter
		report, err := c.run(ctx, l.Name, load.Options{
			Endpoints: slices.Concat(c.endpoints[first:], c.endpoints[:first]), Connections: objectConnections,
			Workload: l.Workload, Clients: l.Clients, Rate: l.Rate, Keys: objectCount, Filled: true,
			ValueBytes: l.ValueBytes, UniqueValues: true, Revisions: m.revisions[i],
			Seed: uint64(len(m.rows)*turns + turn), // Each turn has other keys, and each cluster the same ones.
			Dial: []grpc.DialOption{grpc.WithChainUnaryInterceptor(replies.intercept)},
		}, each)
		if err != nil {
			return err
		}
		for _, series := range report.Series {
			s.latency.Merge(series.Latencies)
		}
		s.seconds, s.errors, s.done = s.seconds+report.Seconds, s.errors+report.Failed(), s.done+replies.useful.Load()
		return errors.Join(ctx.Err(), replies.check())
	})
	m.rows = append(m.rows, rows...)
	return err
}

// update writes every object so many times, in batches to save time. It leaves revisions stale: only lists may follow.
func (m *objectRun) update(ctx context.Context, times int) error {
	if times == 0 {
		return nil
	}
	order := objectOrder()
	for _, c := range m.clusters {
		progress("updating each object of %s %d times", c.name, times)
		clients, stop, err := connect(c.endpoints[0], objectConnections)
		if err != nil {
			return err
		}
		err = fillWith(ctx, clients, times*objectCount, func(i int) clientv3.Op {
			return clientv3.OpPut(load.Key(order[i%objectCount], keyBytes), randomValue(m.valueBytes))
		})
		if stop(); err != nil {
			return fmt.Errorf("update the objects of %s: %w", c.name, c.told(err))
		}
	}
	return pause(ctx, settle)
}

// objectOrder returns the numbers of all objects, always in the same shuffled order.
func objectOrder() []int { return rand.New(rand.NewPCG(0, 0)).Perm(objectCount) }

// A replyCounter counts the replies that did the work which a load is meant to measure.
type replyCounter struct{ all, useful atomic.Uint64 }

func (r *replyCounter) intercept(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if err := invoke(ctx, method, request, reply, conn, options...); err != nil {
		return err
	}
	useful := false
	switch reply := reply.(type) {
	case *pb.TxnResponse:
		useful = reply.Succeeded
	case *pb.RangeResponse:
		if len(request.(*pb.RangeRequest).RangeEnd) == 0 {
			return nil // The generator probes each endpoint with a get.
		}
		useful = len(reply.Kvs) == load.RangeKeys
	default:
		return nil
	}
	if r.all.Add(1); useful {
		r.useful.Add(1)
	}
	return nil
}

// check fails if too many replies were conflicts or short lists.
func (r *replyCounter) check() error {
	if useful, all := r.useful.Load(), r.all.Load(); float64(useful) < leastUseful*float64(all) {
		return fmt.Errorf("only %d of %d requests wrote their object or returned a full list", useful, all)
	}
	return nil
}

// createObjects puts the objects one by one and out of key order, as Kubernetes does, and returns their revisions.
func (c *Cluster) createObjects(ctx context.Context, valueBytes int) ([]atomic.Int64, error) {
	var clients []*clientv3.Client
	for _, e := range c.endpoints {
		some, stop, err := connect(e, objectConnections/len(c.endpoints))
		if err != nil {
			return nil, err
		}
		defer stop()
		clients = append(clients, some...)
	}
	revisions, order := make([]atomic.Int64, objectCount), objectOrder()
	return revisions, inParallel(objectWriters, objectCount, func(i int) error {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		r, err := clients[i%len(clients)].Put(ctx, load.Key(order[i], keyBytes), randomValue(valueBytes))
		if err == nil {
			revisions[order[i]].Store(r.Header.Revision)
		}
		return err
	})
}
