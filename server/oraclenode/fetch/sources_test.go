package fetch

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"althing/oracle/beacon"
	"althing/oracle/feeds"
)

var noon = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

// An observer is an operator whose feeds have one source each.
type observer struct {
	*Fetcher
	t      *testing.T
	config *feeds.Config
}

func newObserver(t *testing.T, sources ...string) *observer {
	t.Helper()
	text := "period: 5m\nallow: [127.0.0.1]\nfeeds:\n"
	for i, s := range sources {
		text += fmt.Sprintf("- {name: f%d, sources: [{%s}]}\n", i, s)
	}
	c, err := feeds.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	f, err := New(c, func(string) string { return secret })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return &observer{f, t, c}
}

// expect runs a round. The value of each feed must begin with its text, or its error have what follows "!".
func (o *observer) expect(round time.Time, want ...string) {
	o.t.Helper()
	contents := Contents(o.Fetch(o.t.Context(), round))
	for i := range o.config.Feeds {
		a := o.config.Feeds[i].Evaluate(contents).Answers[0]
		text, fails := strings.CutPrefix(want[i], "!")
		if fails != (a.Err != nil) || fails && !strings.Contains(a.Err.Error(), text) ||
			!fails && !strings.HasPrefix(a.Value.String(), text) {
			o.t.Errorf("feed %d at %v: %v, %v; expected %s", i, round, a.Value, a.Err, want[i])
		}
	}
}

func TestKeptAnswersAge(t *testing.T) {
	url := serve(t, "127.0.0.1:0", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Age", "30")
		io.WriteString(w, "1")
	})
	o := newObserver(t, "url: '"+url+"', path: $, every: 2m, max_age: 1m")
	o.expect(noon, "1.")
	o.expect(noon.Add(30*time.Second), "1.")
	o.expect(noon.Add(31*time.Second), "!stale: 1m1s old")
	o.expect(noon.Add(2*time.Minute), "1.")
}

func TestRateLimitsArePerHost(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusTeapot} {
		var requests atomic.Int32
		handler := func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1); r.URL.Path == "/limited" {
				w.Header().Set("Retry-After", "60")
				w.WriteHeader(status)
			}
			io.WriteString(w, "1")
		}
		one, other := serve(t, "127.0.0.1:0", handler), serve(t, "127.0.0.1:0", handler)
		sources := []string{"path: $, url: '" + one + "/limited'", "path: $, url: '" + one + "/a'",
			"path: $, every: 1h, url: '" + one + "/kept'", "path: $, url: '" + other + "'"}
		o, refused := newObserver(t, sources...), fmt.Sprint("!HTTP ", status)
		o.expect(noon, refused, "1.", "1.", "1.")
		o.expect(noon.Add(59*time.Second), refused, refused, "1.", "1.")
		reloaded := newObserver(t, sources[1])
		reloaded.Inherit(o.Fetcher)
		if reloaded.expect(noon.Add(59*time.Second), refused); requests.Load() != 5 {
			t.Errorf("%d: %d requests", status, requests.Load())
		}
		o.expect(noon.Add(time.Minute), refused, "1.", "1.", "1.")
	}
}

func TestEncodings(t *testing.T) {
	for _, c := range []struct {
		name   string
		writer func(io.Writer) io.WriteCloser
	}{
		{"GZIP", func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }},
		{"deflate", func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) }},
		{"deflate", func(w io.Writer) io.WriteCloser { z, _ := flate.NewWriter(w, 1); return z }},
		{"br", func(w io.Writer) io.WriteCloser { return brotli.NewWriterLevel(w, 1) }},
		{"zstd", func(w io.Writer) io.WriteCloser { z, _ := zstd.NewWriter(w); return z }},
	} {
		url := serve(t, "127.0.0.1:0", func(w http.ResponseWriter, r *http.Request) {
			var b bytes.Buffer
			z := c.writer(&b)
			if io.WriteString(z, "1234"); r.URL.Path == "/bomb" {
				z.Write(bytes.Repeat([]byte(" "), maxBodyBytes))
			}
			if z.Close(); r.URL.Path == "/cut" {
				b.Truncate(b.Len() - 2)
			}
			w.Header().Set("Content-Encoding", c.name)
			w.Write(b.Bytes())
		})
		source := "path: $, headers: {Accept-Encoding: " + c.name + "}, url: " + url
		newObserver(t, source, source+"/bomb", source+"/cut").expect(noon, "1234.", "!larger than", "!Content-Encoding")
	}
}

// localBeacon returns a beacon of one member, whose round 11 is due at noon.
func localBeacon(t *testing.T) (beacon.Chain, func(uint64) beacon.Round) {
	dealing, shares, _ := beacon.Deal(beacon.UnchainedG1, 0, 1, 1)
	group, share, err := beacon.Join([]beacon.Dealing{dealing}, shares)
	if err != nil {
		t.Fatal(err)
	}
	return beacon.Chain{Scheme: group.Scheme, PublicKey: group.Commitments[0], PeriodSeconds: 3,
			GenesisTime: noon.Unix() - 30, Seed: make([]byte, 32)},
		func(n uint64) beacon.Round {
			partial, _ := group.Sign(share, n, nil)
			round, _ := group.Combine(n, nil, [][]byte{partial})
			return round
		}
}

func TestDrand(t *testing.T) {
	chain, sign := localBeacon(t)
	_, forge := localBeacon(t)
	rounds := map[string]beacon.Round{"/public/11": sign(11), "/v2/beacons/b/rounds/10": sign(10),
		"/late/public/11": sign(11), "/old/public/11": sign(10), "/forged/public/11": forge(11)}
	var published atomic.Bool
	url := serve(t, "127.0.0.1:0", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/late/public/11" && !published.Swap(true) {
			w.WriteHeader(http.StatusTooEarly)
		} else if round, ok := rounds[r.URL.Path]; ok {
			json.NewEncoder(w).Encode(round)
		}
	})
	value := func(n uint64) string {
		randomness, err := chain.Verify(sign(n))
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("%x", randomness)
	}
	info, _ := json.Marshal(chain)
	byKey := fmt.Sprintf("drand: {public_key: %s, scheme: %s, period: 3s, genesis_time: %d}, url: %s", chain.PublicKey,
		chain.Scheme, chain.GenesisTime, url)
	o := newObserver(t, byKey, byKey+"/late/", byKey+"/old", byKey+"/forged",
		fmt.Sprintf("drand: {info: '%s', lag: 3s}, url: %s/v2/beacons/b", info, url))
	for _, round := range []time.Time{noon, noon.Add(2999 * time.Millisecond)} {
		o.expect(round, value(11), value(11), "!round 10, and round 11 is due", "!another round or key", value(10))
	}
	newObserver(t, byKey).expect(noon.Add(-time.Hour), "!not due yet")
}

func TestRepeatedSecretIsHidden(t *testing.T) {
	url := serve(t, "127.0.0.1:0", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"p": %q}`, "bad key "+secret)
	})
	newObserver(t, "url: '"+url+"/${KEY}', path: $.p").expect(noon, "!bad key ${KEY}")
}
