package redis

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"althing/server/objects/objectstest"
)

// TestDocs asks what the manual asks, and compares the answers, as redis-cli prints them.
func TestDocs(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operating/redis.md")
	if err != nil {
		t.Fatal(err)
	}
	c := open(t, objectstest.New(3), 1)
	asked := 0
	for i, block := range strings.Split(string(page), "```") {
		if i%2 == 0 || !strings.HasPrefix(block, "redis\n") {
			continue
		}
		for _, example := range strings.Split(strings.TrimSpace(block), "\n> ")[1:] {
			ask, want, _ := strings.Cut(example, "\n")
			c.send(encode(strings.Fields(ask)...))
			if got := c.print(); got != want {
				t.Errorf("> %s\n%s\nThe manual says:\n%s", ask, got, want)
			}
			asked++
		}
	}
	if asked < 10 {
		t.Errorf("the manual has %d examples", asked)
	}
}

// print returns the next answer as redis-cli prints it.
func (c *tester) print() string {
	c.t.Helper()
	kind, err := c.from.Peek(1)
	if err != nil {
		c.t.Fatal(err)
	}
	mark := kind[0]
	if mark == '*' {
		var n int
		if _, err := fmt.Fscanf(c.from, "*%d\n", &n); err != nil {
			c.t.Fatal(err)
		}
		lines := make([]string, n)
		for i := range lines {
			lines[i] = fmt.Sprintf("%d) %s", i+1, c.print())
		}
		return strings.Join(lines, "\n")
	}
	switch text := c.answer(); mark {
	case '-':
		return "(error) " + text[1:]
	case ':':
		return "(integer) " + text
	case '$':
		return fmt.Sprintf("%q", text)
	default:
		return text
	}
}
