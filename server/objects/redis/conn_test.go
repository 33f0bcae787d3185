package redis

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"althing/protocol/dynamo"
	"althing/server/objects"
	"althing/server/objects/objectstest"
)

// TestInput: a request is the same in however many packets it comes, and what is none ends the connection.
func TestInput(t *testing.T) {
	large := strings.Repeat("x", 3*ownBuffer)
	for _, x := range []struct{ sent, want string }{
		{encode("a", "", "b c") + encode("d"), "[a  b c] [d] EOF"},
		{"\r\n\r\na  b\r\n*0\r\n*-1\r\n\n c\n" + encode("d"), "[a b] [c] [d] EOF"},
		{encode("a", large) + encode("b") + encode(large, "c"), "[a " + large + "] [b] [" + large + " c] EOF"},
		{"*1\r\n$1\r\nabc", "[a] EOF"},
		{"*x\r\n", "Protocol error: invalid multibulk length"},
		{"*1\r\n:1\r\n", "Protocol error: expected '$', got ':'"},
		{"*1\r\n$x\r\n", "Protocol error: invalid bulk length"},
		{"*1\r\n$-1\r\n", "Protocol error: invalid bulk length"},
		{"*9999999\r\n", "Protocol error: invalid multibulk length: at most 262144 are allowed"},
		{"*1\r\n$99999999\r\n", "Protocol error: invalid bulk length: a request has at most 16777216 bytes"},
		{"*2\r\n$1\r\na\r\n$9223372036854775807\r\n",
			"Protocol error: invalid bulk length: a request has at most 16777216 bytes"},
		{"*" + strings.Repeat("1", maxLine), "Protocol error: too big count string"},
		{strings.Repeat("a ", maxInline/2), "Protocol error: too big inline request"},
		{`a "b c" '' d"\x41\n\q\"\xZ" 'e\'\n'` + "\r\n", "[a b c  dA\nq\"xZ e'\\n] EOF"},
		{"a \"b\r\n", errQuotes.Error()},
		{"a 'b'c\r\n", errQuotes.Error()},
		{"POST / HTTP/1.1\r\n", errBrowser.Error()},
		{"x\r\nHost: here\r\n", "[x] " + errBrowser.Error()},
	} {
		for _, packet := range []int{1, 7, 1 << 20} {
			if len(x.sent) >= maxInline && packet < 7 {
				continue
			}
			in := input{from: &packets{x.sent, packet}}
			var got []string
			for {
				words, err := in.next(true)
				if err != nil {
					got = append(got, err.Error())
					break
				}
				got = append(got, fmt.Sprintf("%s", words))
			}
			if s := strings.Join(got, " "); s != x.want {
				t.Errorf("%.60q in packets of %d: %.100s, instead of %.100s", x.sent, packet, s, x.want)
			}
		}
	}
}

// packets are read with so many bytes at a time.
type packets struct {
	rest string
	size int
}

func (p *packets) Read(b []byte) (int, error) {
	if p.rest == "" {
		return 0, io.EOF
	}
	n := copy(b[:min(len(b), p.size)], p.rest)
	p.rest = p.rest[n:]
	return n, nil
}

// FuzzInput: whatever comes, requests have words, and nothing is read twice.
func FuzzInput(f *testing.F) {
	f.Add(encode("a", "b") + "c d\r\n*0\r\n")
	f.Add("*2\r\n$1\r\na\r\n$5\r\nb")
	f.Fuzz(func(t *testing.T, sent string) {
		in := input{from: &packets{sent, 5}}
		size := 0
		for {
			words, err := in.next(true)
			if err != nil {
				break
			}
			if len(words) == 0 {
				t.Fatal("a request without words")
			}
			for _, w := range words {
				size += len(w)
			}
		}
		if size > len(sent) {
			t.Errorf("%d bytes of %d", size, len(sent))
		}
	})
}

// A gate is a store whose requests for the key "slow" wait until it is opened.
type gate struct {
	objects.Store
	open    chan struct{}
	arrived chan string // all other keys
}

func (g *gate) Do(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error) {
	if strings.HasSuffix(c.Key, "/slow") {
		<-g.open
	} else {
		g.arrived <- c.Verb + c.Key[len("@any//"):]
	}
	return g.Store.Do(ctx, c)
}

// TestPipeline: requests of a pipeline run side by side, those of one key one after another, and the answers have their
// order.
func TestPipeline(t *testing.T) {
	g := &gate{objectstest.New(3).Node(1), make(chan struct{}), make(chan string, 100)}
	_, addr := serve(t, g, objectstest.NewGuard(nil))
	c := dial(t, addr)
	c.send(encode("SET", "a", "1") + encode("SET", "slow", "1") + encode("GET", "slow") + encode("GET", "a") +
		encode("MGET", "b", "slow", "b") + encode("SET", "a", "2") + encode("GET", "a") + encode("INCR", "slow") +
		encode("SADD", "s", "x"))
	seen := map[string]int{}
	for range 5 { // all but those that wait for "slow"
		seen[<-g.arrived]++
	}
	if fmt.Sprint(seen) != "map[changea:2 changes:1 geta:2]" {
		t.Errorf("beside a slow request: %v", seen)
	}
	close(g.open)
	for _, want := range []string{"OK", "OK", "1", "1", "[nil 1 nil]", "OK", "2", "2", "1"} {
		if got := c.answer(); got != want {
			t.Errorf("%s, instead of %s", got, want)
		}
	}
}

// TestLongPipeline: a client may send a long pipeline before it reads anything, though its answers fill all buffers on
// the way.
func TestLongPipeline(t *testing.T) {
	s, addr := serve(t, objectstest.New(1).Node(1), objectstest.NewGuard(nil))
	for name, c := range map[string]*tester{"plain": dial(t, addr), "TLS": dialTLS(t, s)} {
		t.Run(name, func(t *testing.T) {
			c.ask("SET k " + strings.Repeat("x", 10000))
			const n = 2000 // 20 MB of answers
			padding := strings.Repeat(" ", 1000)
			for range n {
				c.send("GET k" + padding + "\r\n")
			}
			for i := range n {
				if got := c.answer(); len(got) != 10000 {
					t.Fatalf("answer %d has %d bytes", i, len(got))
				}
			}
		})
	}
}

// dialTLS has a server listen with TLS, too, and returns a client there.
func dialTLS(t *testing.T, s *Server) *tester {
	t.Helper()
	web := httptest.NewTLSServer(nil) // for its certificate
	defer web.Close()
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: web.TLS.Certificates})
	if err != nil {
		t.Fatal(err)
	}
	go s.Serve(l) // until the server ends
	trust := web.Client().Transport.(*http.Transport).TLSClientConfig
	n, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{RootCAs: trust.RootCAs, ServerName: "example.com"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	_ = n.SetDeadline(time.Now().Add(patience))
	return &tester{t, n, bufio.NewReader(n)}
}

// TestAllAlone: commands that see all keys come after all writes before them.
func TestAllAlone(t *testing.T) {
	c := open(t, objectstest.New(3), 1)
	var all strings.Builder
	for i := range 50 {
		all.WriteString(encode("SET", fmt.Sprint(i), "x"))
	}
	c.send(all.String() + encode("KEYS", "*") + encode("DEL", "0", "1") + encode("KEYS", "*"))
	for range 50 {
		c.answer()
	}
	first, _, last := c.answer(), c.answer(), c.answer()
	if a, b := len(strings.Fields(first)), len(strings.Fields(last)); a != 50 || b != 48 {
		t.Errorf("%d keys, and %d after two were deleted", a, b)
	}
}

// TestUsers has the errors of Redis for those who may not do something.
func TestUsers(t *testing.T) {
	guard := objectstest.NewGuard(map[string]objectstest.User{
		"default": {Password: "pw", Read: []string{path}, Write: []string{path}},
		"ann":     {Password: "x y", Read: []string{path + "a"}, Write: []string{path + "a/"}},
	})
	_, addr := serve(t, objectstest.New(3).Node(1), guard)
	dial(t, addr).script(`
		GET k -> -NOAUTH Authentication required.
		FLY -> -NOAUTH Authentication required.
		HELLO 3 -> -NOAUTH HELLO must be called with the client already authenticated…
		HELLO 3 AUTH default no -> -WRONGPASS invalid username-password pair or user is disabled.
		AUTH no -> -WRONGPASS invalid username-password pair or user is disabled.
		AUTH ann pw -> -WRONGPASS invalid username-password pair or user is disabled.
		PING -> -NOAUTH Authentication required.
		AUTH pw -> OK
		MSET a 1 a/b 2 b 3 -> OK
		HELLO 2 AUTH default pw -> [server redis…
		RESET -> RESET
		GET k -> -NOAUTH Authentication required.
		QUIT -> OK`)
	c := dial(t, addr)
	c.send(encode("AUTH", "ann", "x y"))
	c.answer()
	c.script(`
		GET a -> 1
		GET b -> -NOPERM No permissions to access a key
		MGET a b -> -NOPERM No permissions to access a key
		SET a 2 -> -NOPERM No permissions to access a key
		MSET a/x 1 b 1 -> -NOPERM No permissions to access a key
		SET a/b 3 -> OK
		DEL a/b -> 1
		KEYS * -> [a]`)
	c = dial(t, addr)
	c.send(fmt.Sprintf("*2\r\n$4\r\nAUTH\r\n$%d\r\n", maxStranger+1))
	if got := c.answer(); got != "-ERR Protocol error: unauthenticated bulk length" {
		t.Error(got)
	}
	if _, err := c.from.ReadByte(); !errors.Is(err, io.EOF) {
		t.Errorf("the connection goes on: %v", err)
	}
}

// TestEnd: Close ends connections, whatever they wait for, and counts go back.
func TestEnd(t *testing.T) {
	s, addr := serve(t, objectstest.New(1).Node(1), objectstest.NewGuard(nil))
	var all []*tester
	for range 20 {
		all = append(all, dial(t, addr))
		all[len(all)-1].want("PING", "PONG")
	}
	if n := s.Counts(); n.Connections != 20 || n.Accepted != 20 || n.Requests != 20 {
		t.Errorf("%+v", n)
	}
	if got := all[0].ask("CLIENT LIST"); strings.Count(got, "cmd=") != 20 {
		t.Error(got)
	}
	var wait sync.WaitGroup
	for _, c := range all {
		wait.Go(func() { _, _ = io.Copy(io.Discard, c.from) })
	}
	s.Close()
	wait.Wait()
	if n := s.Counts(); n.Connections != 0 {
		t.Errorf("%d connections are open", n.Connections)
	}
	if _, err := net.Dial("tcp", addr); err == nil {
		t.Error("the listener is open")
	}
}
