package api

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"althing/bench/kube"
	"althing/bench/result"
)

// APIServerPart is the part of the rows of MeasureAPIServer, and PeakMemory the load of its last rows.
const (
	APIServerPart = "requests to a kube-apiserver on three processes, durable, 2,500 objects, 8 clients, 4 watches"
	PeakMemory    = "peak memory"
)

const (
	apiObjects, apiClients = 2500, 8
	// apiLists is how many lists are read, each of all objects of one kind.
	apiLists = 80
	// apiTurns divides each load into turns of about a second.
	apiTurns = 10
)

// MeasureAPIServer runs a kube-apiserver on a cluster of each server, and creates, updates and lists objects through
// it. Latencies are those of the Kubernetes API; CPU time and memory are those of the members alone. It returns no
// rows unless every request succeeded, every list was current, and the watches delivered every write.
func MeasureAPIServer(ctx context.Context, servers []Server, o Options) ([]result.Row, error) {
	return withClusters(ctx, servers, o, func(clusters []*Cluster) (rows []result.Row, err error) {
		var workloads []*kube.Workload
		for _, c := range clusters {
			progress("starting kube-apiserver on %s", c.name)
			dir := filepath.Join(filepath.Dir(c.log.Name()), "kube")
			server, failed := kube.Start(ctx, o.APIServer, dir, c.endpoints)
			if failed != nil {
				return nil, fmt.Errorf("%s: %w", c.name, failed)
			}
			defer func() { err = errors.Join(err, server.Stop()) }()
			w, failed := kube.NewWorkload(ctx, server.Client, apiObjects)
			if failed != nil {
				return nil, fmt.Errorf("%s: %w", c.name, failed)
			}
			defer w.Close()
			workloads = append(workloads, w)
		}
		if err := pause(ctx, settle); err != nil {
			return nil, err
		}
		return measureWorkloads(ctx, clusters, workloads)
	})
}

func measureWorkloads(ctx context.Context, clusters []*Cluster, workloads []*kube.Workload) ([]result.Row, error) {
	var rows []result.Row
	for _, l := range []struct {
		name  string
		count int
		do    func(*kube.Workload, context.Context, int) error
	}{
		{"create", apiObjects, (*kube.Workload).Create},
		{"update", apiObjects / 2, (*kube.Workload).Update},
		{"list all objects of a kind, in pages of 500", apiLists, (*kube.Workload).List},
	} {
		each := l.count / apiTurns
		got, err := inTurns(clusters, APIServerPart, l.name, apiTurns, func(i, turn int, s *sample) error {
			return s.timeCalls(each, func(n int) error { return l.do(workloads[i], ctx, turn*each+n) })
		})
		if err != nil {
			return nil, err
		}
		rows = append(rows, got...)
	}
	for i, c := range clusters {
		ctx, cancel := context.WithTimeout(ctx, patience)
		writes, err := workloads[i].CheckWatches(ctx)
		if cancel(); err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, c.told(err))
		}
		progress("the watches on %s delivered all %d writes, once and in order", c.name, writes)
	}
	memory, err := peakMemory(clusters, APIServerPart, PeakMemory)
	return append(rows, memory...), err
}

// timeCalls makes n calls from apiClients goroutines, and adds them to the sample.
func (s *sample) timeCalls(n int, call func(int) error) error {
	var mu sync.Mutex
	began := time.Now()
	err := inParallel(apiClients, n, func(i int) error {
		sent := time.Now()
		err := call(i)
		took := time.Since(sent)
		mu.Lock()
		defer mu.Unlock()
		s.latency.Add(took)
		return err
	})
	s.seconds, s.done = s.seconds+time.Since(began).Seconds(), s.done+uint64(n)
	return err
}
