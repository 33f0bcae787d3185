package oraclenode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"althing/oracle"
	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/oracle/oracletest"
	"althing/server/oraclenode/client"
	"althing/server/oraclenode/fetch"
)

func TestReloadable(t *testing.T) {
	n := oracletest.New("net").Network
	old := feeds.Config{Network: n, Period: time.Second, Epoch: 1, Feeds: []feeds.Feed{{}}, Targets: []evm.Target{{}}}
	fewer := must(oracle.NewNetwork("net", []oracle.Operator{n.Operator(1)}))
	for want, change := range map[string]func(*feeds.Config){
		"<nil>":     func(c *feeds.Config) { c.Network, c.Feeds = oracletest.New("net").Network, []feeds.Feed{{}} },
		"network":   func(c *feeds.Config) { c.Network = oracletest.New("other").Network },
		"operators": func(c *feeds.Config) { c.Network = fewer },
		"epoch":     func(c *feeds.Config) { c.Epoch++ },
		"period":    func(c *feeds.Config) { c.Period *= 2 },
		"decimals":  func(c *feeds.Config) { c.Feeds = []feeds.Feed{{Decimals: 1}} },
	} {
		next := old
		change(&next)
		if got := fmt.Sprint(reloadable(&old, &next)); !strings.Contains(got, want) {
			t.Errorf("%s: %s", want, got)
		}
	}
}

// runNetwork runs four operators on loopback. It returns a reader, and a function that makes them reload a text.
func runNetwork(t *testing.T, text string) (*client.Client, func(text string)) {
	n, addresses := oracletest.New("net"), map[string]feeds.Addresses{}
	load := func(text string) (u Update, err error) {
		if u.Config, err = feeds.Parse([]byte(text)); err == nil {
			u.Config.Network, u.Config.Addresses = n.Network, addresses
			u.Fetcher, err = fetch.New(u.Config, os.Getenv)
		}
		return u, err
	}
	all := make([]Options, n.Size())
	for i := range all {
		o := Options{Key: n.Keys[i], Dir: t.TempDir(), Log: discard, Peers: must(net.Listen("tcp", "127.0.0.1:0")),
			API: must(net.Listen("tcp", "127.0.0.1:0"))}
		all[i], addresses[n.Operator(i+1).Name] = o, feeds.Addresses{Peer: o.Peers.Addr().String(),
			API: "http://" + o.API.Addr().String()}
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	signals, texts := make([]chan os.Signal, len(all)), make([]chan string, len(all))
	for i, o := range all {
		u := must(load(text))
		signals[i], texts[i] = make(chan os.Signal), make(chan string)
		o.Config, o.Fetcher, o.Reload = u.Config, u.Fetcher, signals[i]
		o.Load = func() (Update, error) { return load(<-texts[i]) }
		running.Go(func() {
			if err := Run(t.Context(), o); err != nil && !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		})
	}
	return must(client.New(must(load(text)).Config, time.Minute)), func(text string) {
		for i := range all {
			signals[i] <- syscall.SIGHUP
			texts[i] <- text
		}
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for tick, end := time.Tick(50*time.Millisecond), time.Now().Add(2*time.Minute); !holds(); <-tick {
		if time.Now().After(end) {
			t.Fatal("never happened: ", what)
		}
	}
}

// TestReloadComputedFeeds adds a cross rate and an average to a running network, and then lets their input go stale.
func TestReloadComputedFeeds(t *testing.T) {
	if testing.Short() {
		t.Skip("runs rounds in real time")
	}
	var age atomic.Int64
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"eth": 2500, "btc": 60000, "at": %d}`, time.Now().Unix()-age.Load())
	}))
	defer source.Close()
	text := strings.ReplaceAll(`period: 500ms
allow: [127.0.0.1]
feeds:
- {name: ETH, sources: [{name: s, url: "URL/?key=secret", path: eth, time: at, max_age: 1m}]}
- {name: BTC, heartbeat: 500ms, sources: [{url: "URL/?key=secret", path: btc}]}
`, "URL", source.URL)
	reader, reload := runNetwork(t, text)
	latest := func(feed string) (value string, round uint64) {
		if all, _ := reader.Latest(t.Context(), feed); all[feed] != nil {
			return all[feed].Values[0].Value, all[feed].Round
		}
		return "", 0
	}
	eventually(t, "a report", func() bool { _, round := latest("ETH"); return round > 0 })
	reload("feeds: [")
	reload(text + `- {name: cross, heartbeat: 500ms, expression: feed("ETH") / feed("BTC")}
- {name: mean, heartbeat: 500ms, decimals: 1, twap: {feed: ETH, window: 1s}}`)
	for feed, want := range map[string]string{"cross": "0.04166667", "mean": "2500.0"} {
		eventually(t, feed+" is "+want, func() bool { value, _ := latest(feed); return value == want })
	}

	age.Store(3600)
	eventually(t, "all operators name the stale source", func() bool {
		return !slices.ContainsFunc(client.Ask[client.Status](t.Context(), reader, "/v1/status"),
			func(a client.Answer[client.Status]) bool {
				return !slices.Contains(a.Value.Failing, client.Failure{Feed: "ETH", Source: "s", Problem: "stale"})
			})
	})
	stale := uint64(time.Now().UnixMilli())
	eventually(t, "later rounds", func() bool { _, round := latest("BTC"); return round > stale+1000 })
	for _, feed := range []string{"cross", "mean"} {
		if _, round := latest(feed); round == 0 || round > stale {
			t.Errorf("%s has a report of round %d, and its input is stale since %d", feed, round, stale)
		}
	}
}
