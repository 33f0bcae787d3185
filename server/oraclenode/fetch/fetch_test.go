package fetch

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"althing/oracle/feeds"
)

// TestPermit only asks the rule: it makes no connection.
func TestPermit(t *testing.T) {
	broad := &feeds.Allow{Hosts: []string{"named"}, Networks: prefixes("0.0.0.0/0", "::/0")}
	for addresses, want := range map[string][2]bool{ // by default, and with broad
		"8.8.8.8 2606:4700::1 ::ffff:8.8.8.8 64:ff9b::808:808":                               {true, true},
		"127.0.0.1 0.0.0.0 0.1.2.3 10.0.0.1 172.16.0.1 192.168.0.1 100.64.0.1 224.0.0.1":     {false, true},
		":: ::1 ::127.0.0.1 ::ffff:10.0.0.1 fc00::1 fec0::1 64:ff9b::7f00:1 2002:7f00:1::":   {false, true},
		"169.254.169.254 ::ffff:169.254.169.254 64:ff9b::a9fe:a9fe fe80::1%lo fd00:ec2::254": {false, false},
		"100.100.100.200 168.63.129.16":                                                      {false, false},
	} {
		for text := range strings.FieldsSeq(addresses) {
			a := netip.MustParseAddr(text)
			got := [2]bool{permit(&feeds.Allow{}, "named", a) == nil, permit(broad, "named", a) == nil}
			if got != want {
				t.Errorf("%s: %v", text, got)
			}
		}
	}
	if err := permit(&feeds.Allow{Hosts: []string{"named"}}, "Named.", netip.MustParseAddr("10.0.0.1")); err != nil {
		t.Error(err)
	}
}

const secret = "s3/cr+t"

func fetcher(t *testing.T, d feeds.Document, allow ...string) *Fetcher {
	if d.Timeout == 0 {
		d.Timeout = time.Minute
	}
	c := &feeds.Config{Documents: []feeds.Document{d}, Allow: feeds.Allow{Networks: prefixes(allow...)}}
	f, err := New(c, func(string) string { return secret + "\n" })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

func serve(t *testing.T, address string, h http.HandlerFunc) string {
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
	return s.URL
}

func expect(t *testing.T, f *Fetcher, want string) Response {
	t.Helper()
	r := f.Fetch(t.Context(), time.Now())[0]
	if !strings.Contains(fmt.Sprint(r.Err), want) {
		t.Errorf("%v, expected %s", r.Err, want)
	}
	return r
}

// resolver answers each question with the loopback address that ends in last.
func resolver(last *atomic.Uint32) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			var m dnsmessage.Message
			b := make([]byte, 512)
			if n, err := far.Read(b); err != nil || m.Unpack(b[2:n]) != nil {
				return
			}
			if m.Response, m.Authoritative = true, true; m.Questions[0].Type == dnsmessage.TypeA {
				address := [4]byte{127, 0, 0, byte(last.Load())}
				m.Answers = []dnsmessage.Resource{{Body: &dnsmessage.AResource{A: address},
					Header: dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Class: dnsmessage.ClassINET}}}
			}
			b, _ = m.Pack()
			far.Write(append([]byte{0, byte(len(b))}, b...))
		}()
		return near, nil
	}}
}

// TestPrivateAddresses has two servers on one port: that on 127.0.0.2 is allowed, and that on 127.0.0.3 is not.
func TestPrivateAddresses(t *testing.T) {
	private := serve(t, "127.0.0.3:0", func(http.ResponseWriter, *http.Request) { t.Error("it was reached") })
	port := private[strings.LastIndex(private, ":"):]
	allowed := serve(t, "127.0.0.2"+port, func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Set("Connection", "close"); r.URL.Path == "/away" {
			http.Redirect(w, r, private, http.StatusFound)
		}
		io.WriteString(w, "1")
	})
	expect(t, fetcher(t, feeds.Document{URL: private}), "add 127.0.0.3 to allow")
	expect(t, fetcher(t, feeds.Document{URL: allowed + "/away"}, "127.0.0.2/32"), "not a public address")

	var last atomic.Uint32
	f := fetcher(t, feeds.Document{URL: "http://source.test" + port}, "127.0.0.2/32")
	f.resolver = resolver(&last)
	last.Store(2)
	expect(t, f, "<nil>")
	last.Store(3)
	expect(t, f, "127.0.0.3 is not a public address")
}

func TestSecrets(t *testing.T) {
	other := serve(t, "127.0.0.1:0", func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(fmt.Sprint(r.Header), "s3") {
			t.Errorf("another server got %v", r.Header)
		}
		io.WriteString(w, "1")
	})
	own := serve(t, "127.0.0.1:0", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Key") != secret || r.FormValue("key") != secret {
			t.Errorf("the source got %v, %v", r.URL, r.Header)
		}
		if r.URL.Path == "/away" {
			http.Redirect(w, r, other, http.StatusFound)
			return
		}
		http.Error(w, secret+" "+r.URL.RawQuery, http.StatusForbidden)
	})
	d := feeds.Document{URL: own + "/away?key=${KEY}", Headers: map[string]string{"X-Key": "${KEY}"}}
	expect(t, fetcher(t, d, "127.0.0.1/32"), "<nil>")
	d.URL = own + "?key=${KEY}"
	if r := expect(t, fetcher(t, d, "127.0.0.1/32"), "HTTP 403"); r.Excerpt != "${KEY} key=${KEY}\n" {
		t.Error(r.Excerpt)
	}
	_, err := New(&feeds.Config{Documents: []feeds.Document{d}}, func(string) string { return "" })
	if !strings.Contains(fmt.Sprint(err), "export KEY=") {
		t.Error(err)
	}
}

func TestBounds(t *testing.T) {
	url := serve(t, "127.0.0.1:0", func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		case "/endless":
			w.Header().Set("Content-Encoding", "gzip")
			for z := gzip.NewWriter(w); r.Context().Err() == nil; z.Flush() {
				z.Write(make([]byte, 1<<20))
			}
		case "/half":
			w.Header().Set("Content-Length", "4")
			io.WriteString(w, "12")
		case "/stalled":
			io.WriteString(w, "12")
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	})
	for path, want := range map[string]string{"/loop": "3 redirects", "/endless": "larger than", "/half": "EOF"} {
		expect(t, fetcher(t, feeds.Document{URL: url + path}, "127.0.0.1/32"), want)
	}
	stalled := feeds.Document{URL: url + "/stalled", Timeout: 50 * time.Millisecond}
	expect(t, fetcher(t, stalled, "127.0.0.1/32"), "no answer within 50ms")
}

func TestHTTPS(t *testing.T) {
	plain := serve(t, "127.0.0.1:0", func(http.ResponseWriter, *http.Request) { t.Error("it was reached") })
	s := httptest.NewTLSServer(http.RedirectHandler(plain, http.StatusFound))
	defer s.Close()
	expect(t, fetcher(t, feeds.Document{URL: s.URL}, "127.0.0.1/32"), "unknown authority")
	f := fetcher(t, feeds.Document{URL: s.URL}, "127.0.0.1/32")
	f.client.Transport.(*http.Transport).TLSClientConfig = s.Client().Transport.(*http.Transport).TLSClientConfig
	expect(t, f, "from https to http")
}

// TestPauses counts the requests in 20 rounds of a second.
func TestPauses(t *testing.T) {
	first := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		status     int
		retryAfter string
		every      time.Duration
		want       int32
	}{
		{200, "", 0, 20}, {500, "", 0, 20}, {200, "", 10 * time.Second, 2}, {500, "", time.Hour, 5}, {429, "", 0, 5},
		{429, "7", 0, 3}, {503, "Fri, 01 Jan 2027 00:00:19 GMT", 0, 2},
	} {
		var requests atomic.Int32
		url := serve(t, "127.0.0.1:0", func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.Header().Set("Retry-After", c.retryAfter)
			w.WriteHeader(c.status)
			io.WriteString(w, "1")
		})
		f := fetcher(t, feeds.Document{URL: url, Every: c.every}, "127.0.0.1/32")
		for round := range time.Duration(20) {
			if r := f.Fetch(t.Context(), first.Add(round*time.Second))[0]; (r.Err == nil) != (c.status == 200) {
				t.Errorf("%+v: %v", c, r.Err)
			}
		}
		if requests.Load() != c.want {
			t.Errorf("%+v: %d requests", c, requests.Load())
		}
	}
}
