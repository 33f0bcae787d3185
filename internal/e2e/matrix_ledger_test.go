package e2e

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A dataAPI is a way in which clients write and read. Each key is written twice, first with "one" and later with
// "two", so that both a lost key and a lost overwrite show.
type dataAPI struct {
	name string
	put  func(ctx context.Context, d *deployment, h *host, key, value string) error
	// read returns the values of at least the given keys.
	read func(ctx context.Context, d *deployment, h *host, keys []string) (map[string]string, error)
	// beside says that the data are in a store beside the replicated log. Its members converge eventually.
	beside bool
	// batch is how many keys read takes at a time; 0: all.
	batch int
}

// dataAPIs returns the APIs that a mode serves.
func dataAPIs(mode string) []*dataAPI {
	switch mode {
	case "dynamo":
		return []*dataAPI{etcdAPI, riakAPI, redisAPI}
	case "multileader", "multileader-lww":
		return []*dataAPI{etcdAPI, riakAPI}
	case "pnyx":
		return []*dataAPI{etcdAPI, txAPI}
	}
	return []*dataAPI{etcdAPI}
}

var etcdAPI = &dataAPI{name: "etcd",
	put: func(ctx context.Context, d *deployment, h *host, key, value string) error {
		c, err := d.client(ctx, h)
		if err == nil {
			_, err = c.Put(ctx, key, value)
		}
		return err
	},
	read: func(ctx context.Context, d *deployment, h *host, _ []string) (map[string]string, error) {
		c, err := d.client(ctx, h)
		if err != nil {
			return nil, err
		}
		r, err := c.Get(ctx, "", clientv3.WithFromKey())
		if err != nil {
			return nil, err
		}
		values := make(map[string]string)
		for _, kv := range r.Kvs {
			values[string(kv.Key)] = string(kv.Value)
		}
		return values, nil
	},
}

// riakBatch is how many keys are read at once, each over a connection of its own.
const riakBatch = 16

var riakAPI = &dataAPI{name: "Riak", beside: true, batch: riakBatch,
	put: func(ctx context.Context, d *deployment, h *host, key, value string) error {
		code, body, err := d.request(ctx, http.MethodPut, h.clientURL()+"/buckets/b/keys/"+key, value)
		if err == nil && code != http.StatusNoContent {
			err = fmt.Errorf("%d %s", code, body)
		}
		return err
	},
	read: func(ctx context.Context, d *deployment, h *host, keys []string) (map[string]string, error) {
		bodies, errs := make([]string, len(keys)), make([]error, len(keys))
		var reads sync.WaitGroup
		for i, key := range keys {
			reads.Go(func() {
				code, body, err := d.request(ctx, http.MethodGet, h.clientURL()+"/buckets/b/keys/"+key, "")
				if bodies[i] = body; err != nil || code >= http.StatusInternalServerError {
					errs[i] = fmt.Errorf("get %s: %d %s %v", key, code, body, err)
				}
			})
		}
		reads.Wait()
		values := make(map[string]string)
		for i, body := range bodies {
			for _, v := range []string{"one", "two"} { // The two writes may be siblings.
				if body == v || strings.Contains(body, "\r\n"+v+"\r\n") {
					values[keys[i]] = v
				}
			}
		}
		return values, cmp.Or(errs...)
	},
}

var redisAPI = &dataAPI{name: "Redis", beside: true, batch: 200,
	put: func(ctx context.Context, d *deployment, h *host, key, value string) error {
		_, err := redisCalls(ctx, d, h, []string{"SET " + key + " " + value})
		return err
	},
	read: func(ctx context.Context, d *deployment, h *host, keys []string) (map[string]string, error) {
		var gets []string
		for _, key := range keys {
			gets = append(gets, "GET "+key)
		}
		replies, err := redisCalls(ctx, d, h, gets)
		values := make(map[string]string)
		for i, reply := range replies {
			values[keys[i]] = reply
		}
		return values, err
	},
}

// redisCalls logs in and sends inline commands whose replies are single lines.
func redisCalls(ctx context.Context, d *deployment, h *host, commands []string) (replies []string, err error) {
	dialer := tls.Dialer{Config: d.http.Transport.(*http.Transport).TLSClientConfig}
	conn, err := dialer.DialContext(ctx, "tcp", h.address(redisPort))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	r := bufio.NewReader(conn)
	commands = append([]string{"AUTH root " + rootPassword}, commands...)
	if _, err := fmt.Fprintf(conn, "%s\r\n", strings.Join(commands, "\r\n")); err != nil {
		return nil, err
	}
	for _, command := range commands {
		line, err := r.ReadString('\n')
		if err == nil && line[0] == '$' && line[1] != '-' {
			line, err = r.ReadString('\n')
		}
		if err != nil || line[0] == '-' {
			return nil, fmt.Errorf("%s: %s %v", command, line, err)
		}
		replies = append(replies, strings.TrimSpace(line))
	}
	return replies[1:], nil
}

var txAPI = &dataAPI{name: "transactions", beside: true,
	put: func(ctx context.Context, d *deployment, h *host, key, value string) error {
		_, body, err := d.request(ctx, http.MethodPost, h.clientURL()+"/tx", "set "+key+" "+value)
		var answer struct{ Outcome string }
		if err == nil && (json.Unmarshal([]byte(body), &answer) != nil || answer.Outcome != "done") {
			err = fmt.Errorf("not done: %s", body)
		}
		return err
	},
	read: func(ctx context.Context, d *deployment, h *host, _ []string) (map[string]string, error) {
		_, body, err := d.request(ctx, http.MethodGet, h.clientURL()+"/tx/export", "")
		values := make(map[string]string)
		for line := range strings.Lines(body) {
			var item struct{ Key, Value string }
			if json.Unmarshal([]byte(line), &item) == nil {
				values[item.Key] = item.Value
			}
		}
		return values, err
	},
}

// acknowledged has, for each API, the last acknowledged value of each key.
type acknowledged map[*dataAPI]map[string]string

// A writeLedger writes through every API at every member, and records what was acknowledged.
type writeLedger struct {
	d     *deployment
	infix string // keeps its keys apart from those of other ledgers
	stop  func() // waits for the writers

	mu      sync.Mutex
	acks    acknowledged
	count   map[*dataAPI]int
	keys    int
	lastErr map[*dataAPI]error
}

const (
	writersPerAPI = 2
	writeInterval = 250 * time.Millisecond // of each writer
	writeTimeout  = 15 * time.Second       // long enough for several blocks of nakamoto
)

func newWriteLedger(d *deployment, infix string) *writeLedger {
	l := &writeLedger{d: d, infix: infix, acks: make(acknowledged), count: make(map[*dataAPI]int),
		lastErr: make(map[*dataAPI]error)}
	for _, api := range dataAPIs(d.mode.Name) {
		l.acks[api] = make(map[string]string)
	}
	l.start()
	d.t.Cleanup(func() { l.stop() })
	return l
}

func (l *writeLedger) start() {
	ctx, cancel := context.WithCancel(l.d.t.Context())
	var writers sync.WaitGroup
	l.stop = func() { cancel(); writers.Wait() }
	for api := range l.acks {
		for i := range writersPerAPI {
			writers.Go(func() { l.write(ctx, api, i) })
		}
	}
}

// write alternates between new keys and the oldest key that was written once.
func (l *writeLedger) write(ctx context.Context, api *dataAPI, turn int) {
	var once []string
	for pace := time.Tick(writeInterval); ; turn++ {
		select {
		case <-pace:
		case <-ctx.Done():
			return
		}
		l.mu.Lock()
		l.keys++
		key, value := fmt.Sprintf("%c%s%d", 'a'+l.keys%26, l.infix, l.keys), "one" // spread over the ranges
		l.mu.Unlock()
		if turn%3 == 0 && len(once) > 0 {
			key, value, once = once[0], "two", once[1:]
		}
		err := l.put(ctx, api, turn, key, value)
		l.mu.Lock()
		if err != nil {
			l.lastErr[api] = err
		} else if l.acks[api][key], l.count[api] = value, l.count[api]+1; value == "one" {
			once = append(once, key)
		}
		l.mu.Unlock()
	}
}

// put writes at the member whose turn it is, and gives up if that one exits.
func (l *writeLedger) put(ctx context.Context, api *dataAPI, turn int, key, value string) error {
	members := l.d.hostsNow()
	h := members[turn%len(members)]
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	go func() {
		select {
		case <-l.d.exited(h):
			cancel()
		case <-ctx.Done():
		}
	}()
	return api.put(ctx, l.d, h, key, value)
}

// awaitWrites waits until some more writes are acknowledged through every API.
func (l *writeLedger) awaitWrites() {
	l.d.t.Helper()
	l.mu.Lock()
	before := maps.Clone(l.count)
	l.mu.Unlock()
	eventually(l.d.t, func(context.Context) string {
		l.mu.Lock()
		defer l.mu.Unlock()
		for api := range l.acks {
			if l.count[api] <= before[api]+writersPerAPI { // So many were under way.
				return fmt.Sprintf("no writes are acknowledged through %s: %v", api.name, l.lastErr[api])
			}
		}
		return ""
	})
}

// snapshot returns what has been acknowledged so far.
func (l *writeLedger) snapshot() acknowledged {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make(acknowledged)
	for api, values := range l.acks {
		all[api] = maps.Clone(values)
	}
	return all
}

// verify fails the test if a member lacks an acknowledged write. A linearizable read gets no second chance.
func (d *deployment) verify(want acknowledged, members ...*host) {
	d.t.Helper()
	for api, values := range want {
		batch := cmp.Or(api.batch, len(values)+1)
		for _, h := range members {
			for keys := range slices.Chunk(slices.Sorted(maps.Keys(values)), batch) {
				eventually(d.t, func(ctx context.Context) string { return d.compare(ctx, api, h, keys, values) })
			}
		}
	}
}

// compare says what is wrong with some keys at a member, if anything.
func (d *deployment) compare(
	ctx context.Context, api *dataAPI, h *host, keys []string, want map[string]string,
) string {
	got, err := api.read(ctx, d, h, keys)
	if err != nil {
		return fmt.Sprintf("read through %s at %s: %v", api.name, h.name, err)
	}
	var lost []string
	for _, key := range keys {
		if got[key] != want[key] && got[key] != "two" { // The second write may have succeeded unacknowledged.
			lost = append(lost, fmt.Sprintf("%s=%q, want %q", key, got[key], want[key]))
		}
	}
	if len(lost) == 0 {
		return ""
	}
	wrong := fmt.Sprintf("%s lacks %d of %d writes acknowledged through %s: %v", h.name, len(lost), len(keys),
		api.name, lost[:min(len(lost), 5)])
	if !api.beside {
		d.t.Fatal(wrong)
	}
	return wrong
}
