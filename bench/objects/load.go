package objects

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"althing/bench/result"
)

// An asker speaks the protocol of a server.
type asker struct {
	request func(b []byte, key, value string) []byte
	answer  func(r *bufio.Reader, key string) error
}

// putter returns an asker of Riak's API. Each PUT has the vector clock of the last answer about its key, and so replaces
// the value. Without that, each would add a sibling, and the values would grow for as long as the run lasts.
func putter() asker {
	var mu sync.Mutex
	clocks := make(map[string]string)
	return asker{
		request: func(b []byte, key, value string) []byte {
			mu.Lock()
			clock := clocks[key]
			mu.Unlock()
			return fmt.Appendf(b, "PUT /buckets/b/keys/%s HTTP/1.1\r\nHost: x\r\nContent-Type: text/plain\r\n"+
				"X-Riak-Vclock: %s\r\nContent-Length: %d\r\n\r\n%s", key, clock, len(value), value)
		},
		answer: func(r *bufio.Reader, key string) error {
			a, err := http.ReadResponse(r, nil)
			if err != nil {
				return err
			}
			text, err := io.ReadAll(a.Body)
			if err != nil || a.StatusCode != http.StatusNoContent {
				return fmt.Errorf("a PUT was answered by %s %s: %w", a.Status, text, err)
			}
			mu.Lock()
			defer mu.Unlock()
			clocks[key] = a.Header.Get("X-Riak-Vclock")
			return nil
		},
	}
}

// set is of Redis.
var set = asker{
	request: func(b []byte, key, value string) []byte {
		return fmt.Appendf(b, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(key), key, len(value), value)
	},
	answer: func(r *bufio.Reader, _ string) error {
		line, err := r.ReadString('\n')
		if err == nil && !strings.HasPrefix(line, "+OK") {
			err = fmt.Errorf("a SET was answered by %q", line)
		}
		return err
	},
}

const (
	valueBytes = 100
	keys       = 100_000
	// callTimeout ends a run whose server hangs.
	callTimeout = 20 * time.Second
)

// A tally sums up the turns of one load.
type tally struct {
	seconds float64
	cpu     time.Duration
	took    []time.Duration
}

// bear adds a turn.
func (t *tally) bear(ask asker, addrs []string, conns int, rate float64, d time.Duration) error {
	perSecond, took, err := bear(ask, addrs, conns, rate, d)
	if err == nil {
		t.seconds, t.took = t.seconds+float64(len(took))/perSecond, append(t.took, took...)
	}
	return err
}

// row returns the figures of all requests of all turns.
func (t *tally) row() result.Row {
	slices.Sort(t.took)
	n := len(t.took)
	at := func(percent int) float64 { return float64(t.took[n*percent/100].Nanoseconds()) / 1000 }
	return result.Row{PerSecond: float64(n) / t.seconds, P50: at(50), P99: at(99),
		CPU: float64(t.cpu.Microseconds()) / float64(n)}
}

// bear has so many connections send SETs, each the next when it has an answer. With a rate, all together send so many a
// second, and a request that starts late has waited since it was due.
func bear(ask asker, addrs []string, conns int, rate float64, d time.Duration) (
	perSecond float64, took []time.Duration, err error) {
	var work sync.WaitGroup
	var mu sync.Mutex
	began := time.Now()
	for i := range conns {
		work.Go(func() {
			mine, failed := send(ask, addrs[i%len(addrs)], i, conns, rate, began, d)
			mu.Lock()
			defer mu.Unlock()
			took, err = append(took, mine...), errors.Join(err, failed)
		})
	}
	work.Wait()
	if err == nil && len(took) == 0 {
		err = errors.New("nothing was answered")
	}
	slices.Sort(took)
	return float64(len(took)) / time.Since(began).Seconds(), took, err
}

func send(ask asker, addr string, i, conns int, rate float64, began time.Time, d time.Duration) (took []time.Duration,
	err error) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	r, value := bufio.NewReader(c), strings.Repeat("x", valueBytes)
	var request []byte
	for n := i; ; n += conns {
		due := time.Now()
		if rate > 0 {
			due = began.Add(time.Duration(float64(n) / rate * float64(time.Second)))
			time.Sleep(time.Until(due))
		}
		if due.Sub(began) > d {
			return took, nil
		}
		key := "key:" + strconv.Itoa(rand.IntN(keys))
		request = ask.request(request[:0], key, value)
		if err := c.SetDeadline(time.Now().Add(callTimeout)); err != nil {
			return took, err
		}
		if _, err := c.Write(request); err != nil {
			return took, err
		}
		if err := ask.answer(r, key); err != nil {
			return took, err
		}
		took = append(took, time.Since(due))
	}
}
