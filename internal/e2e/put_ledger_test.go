package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

var (
	errLostWrite  = errors.New("an acknowledged write is lost")
	errWrongValue = errors.New("a key has a wrong value")
)

// A putLedger writes each key once, and remembers the acknowledged writes.
type putLedger struct {
	clients []*clientv3.Client // one for each member

	mu           sync.Mutex
	next         int
	acknowledged map[string]ledgerPut
}

type ledgerPut struct {
	value    string
	revision int64
}

func newPutLedger(c *cluster) *putLedger {
	l := &putLedger{acknowledged: make(map[string]ledgerPut)}
	for _, endpoint := range c.clients {
		// The default backoff would outlast several rounds.
		retry := grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: 10 * time.Second,
			Backoff: backoff.Config{BaseDelay: pollPause, Multiplier: 1, MaxDelay: pollPause}})
		client := sure(clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop(),
			DialOptions: []grpc.DialOption{retry}}))
		c.t.Cleanup(func() { client.Close() })
		l.clients = append(l.clients, client)
	}
	return l
}

func (l *putLedger) put(ctx context.Context, member int, value string) error {
	l.mu.Lock()
	l.next++
	key := fmt.Sprintf("%c%d", 'a'+l.next*7%26, l.next) // The letter spreads the keys over the ranges.
	l.mu.Unlock()
	r, err := l.clients[member].Put(ctx, key, value)
	if err != nil {
		return fmt.Errorf("put at m%d: %w", member, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acknowledged[key] = ledgerPut{value, r.Header.Revision}
	return nil
}

// writeMeanwhile writes through every member until the result is called.
func (l *putLedger) writeMeanwhile() (stop func()) {
	const pause = 30 * time.Millisecond
	ctx, cancel := context.WithCancel(l.clients[0].Ctx())
	var writers sync.WaitGroup
	for i := range l.clients {
		writers.Go(func() {
			for n, ticks := 0, time.Tick(pause); ctx.Err() == nil; n++ {
				_ = l.put(ctx, i, strings.Repeat(fmt.Sprint(i, n), 1+n%100)) // It fails during an outage.
				<-ticks
			}
		})
	}
	return func() {
		cancel()
		writers.Wait()
	}
}

// verify reads all keys at a member. No write may be in flight.
func (l *putLedger) verify(ctx context.Context, member int) error {
	all, err := l.clients[member].Get(ctx, "", clientv3.WithFromKey())
	if err != nil {
		return fmt.Errorf("read at m%d: %w", member, err)
	}
	found := make(map[string]ledgerPut)
	for _, kv := range all.Kvs {
		found[string(kv.Key)] = ledgerPut{string(kv.Value), kv.ModRevision}
	}
	for key, want := range l.acknowledged {
		if got, ok := found[key]; !ok {
			return fmt.Errorf("%w: m%d lacks %s, of revision %d", errLostWrite, member, key, want.revision)
		} else if got != want {
			return fmt.Errorf("%w: m%d has %s at revision %d with %d bytes, not at %d with %d", errWrongValue, member,
				key, got.revision, len(got.value), want.revision, len(want.value))
		}
	}
	return nil
}
