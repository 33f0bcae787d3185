package redis

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"althing/server/objects"
	"althing/server/objects/objectstest"
)

// patience is how long a test waits for an answer before it fails, on a busy machine.
const patience = time.Minute

// A tester is a connection of a test. It reads answers as text: see answer.
type tester struct {
	t    testing.TB
	net  net.Conn
	from *bufio.Reader
}

// serve returns the address of a server over a store.
func serve(t testing.TB, store objects.Store, guard objects.Guard) (s *Server, addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s = New(store, objectstest.NewBuckets(), guard)
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(l) }()
	t.Cleanup(func() {
		s.Close()
		if err := <-ended; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return s, l.Addr().String()
}

func dial(t testing.TB, addr string) *tester {
	t.Helper()
	n, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	_ = n.SetDeadline(time.Now().Add(patience))
	return &tester{t, n, bufio.NewReader(n)}
}

// open is a client of a new server without users, at node 1 of a cluster.
func open(t testing.TB, c *objectstest.Cluster, node int) *tester {
	t.Helper()
	_, addr := serve(t, c.Node(node), objectstest.NewGuard(nil))
	return dial(t, addr)
}

func (c *tester) send(text string) {
	c.t.Helper()
	if _, err := c.net.Write([]byte(text)); err != nil {
		c.t.Fatal(err)
	}
}

// encode returns a request with these words.
func encode(words ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(words))
	for _, w := range words {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
	}
	return b.String()
}

// answer returns the next answer: a list as [a b], a map as {a b}, a set as (a b), nothing as nil, and an error with
// its minus.
func (c *tester) answer() string {
	c.t.Helper()
	line, err := c.from.ReadString('\n')
	if err != nil {
		c.t.Fatalf("no answer: %v", err)
	}
	n := 0
	kind, rest := line[0], strings.TrimSuffix(line[1:], "\r\n")
	if strings.IndexByte("$=*%~", kind) >= 0 {
		if _, err := fmt.Sscan(rest, &n); err != nil {
			c.t.Fatalf("%q: %v", line, err)
		}
	}
	switch {
	case kind == '-':
		return "-" + rest
	case kind == '_' || n < 0:
		return "nil"
	case kind == '$' || kind == '=':
		b := make([]byte, n+2)
		for at := 0; at < len(b); {
			n, err := c.from.Read(b[at:])
			if at += n; err != nil {
				c.t.Fatal(err)
			}
		}
		return string(b[:n])
	case kind == '+' || kind == ':':
		return rest
	}
	if kind == '%' {
		n *= 2
	}
	words := make([]string, n)
	for i := range words {
		words[i] = c.answer()
	}
	brackets := map[byte]string{'*': "[]", '%': "{}", '~': "()"}[kind]
	return brackets[:1] + strings.Join(words, " ") + brackets[1:]
}

// ask sends a request of words without spaces, and returns the answer.
func (c *tester) ask(text string) string {
	c.t.Helper()
	c.send(encode(strings.Fields(text)...))
	return c.answer()
}

// want asks, and compares the answer; one that ends with … need only begin so.
func (c *tester) want(text, want string) {
	c.t.Helper()
	got := c.ask(text)
	if begin, ok := strings.CutSuffix(want, "…"); got != want && !(ok && strings.HasPrefix(got, begin)) {
		c.t.Errorf("%s: %s, instead of %s", text, got, want)
	}
}

// script asks line by line: REQUEST -> ANSWER.
func (c *tester) script(text string) {
	c.t.Helper()
	for line := range strings.Lines(text) {
		if ask, want, ok := strings.Cut(strings.TrimSpace(line), " -> "); ok {
			c.want(ask, want)
		}
	}
}
