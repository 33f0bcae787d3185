package e2e

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"althing/internal/freeport"
)

// A redisCluster is a Dynamo-style cluster that serves the Redis protocol.
type redisCluster struct {
	*cluster
	addrs []string
}

func planRedisCluster(t *testing.T, n int) *redisCluster {
	c := &redisCluster{cluster: planCluster(t, n, "--protocol=dynamo")}
	for i := range n {
		c.addrs = append(c.addrs, freeport.Addr(t))
		c.args[i] = append(c.args[i], "--listen-redis-urls=redis://"+c.addrs[i])
	}
	return c
}

// startAll returns when each member accepts a write to an expired key, for which it needs the releases and the
// clocks of the others.
func (c *redisCluster) startAll() {
	for i := range c.members {
		c.start(i)
	}
	for _, addr := range c.addrs {
		awaitReply(c.t, addr, ":1", "SET ready 5 EXAT 1", "INCR ready")
		awaitReply(c.t, addr, ":1", "DEL ready")
	}
}

// allowCrossKey sets the property non_atomic_multi, and waits until each member knows it.
func (c *redisCluster) allowCrossKey() {
	eventually(c.t, func(ctx context.Context) string {
		r, err := http.NewRequestWithContext(ctx, http.MethodPut, c.clients[0]+"/buckets/redis/props",
			strings.NewReader(`{"props": {"non_atomic_multi": true}}`))
		if err != nil {
			return err.Error()
		}
		r.Header.Set("Content-Type", "application/json")
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			return err.Error()
		}
		if a.Body.Close(); a.StatusCode != http.StatusNoContent {
			return a.Status
		}
		return ""
	})
	for _, addr := range c.addrs {
		awaitReply(c.t, addr, "*[:0]", "MULTI", "EXISTS a b", "EXEC")
	}
}

// awaitReply repeats inline commands until the last of them gets a reply.
func awaitReply(t *testing.T, addr, want string, commands ...string) {
	t.Helper()
	eventually(t, func(context.Context) string {
		got, err := lastReply(addr, commands...)
		if err != nil || got.String() != want {
			return fmt.Sprintf("%s at %s: %s, %v; want %s", commands, addr, got, err, want)
		}
		return ""
	})
}

// lastReply sends inline commands on a new connection.
func lastReply(addr string, commands ...string) (respValue, error) {
	c, err := dialRESP(addr)
	if err != nil {
		return respValue{}, err
	}
	defer c.Close()
	replies, err := c.exchange(strings.Join(commands, "\r\n")+"\r\n", len(commands))
	if err != nil {
		return respValue{}, err
	}
	return replies[len(replies)-1], nil
}

// A respConn is a connection that keeps the exact types of replies, which client libraries hide.
type respConn struct {
	net.Conn
	from *bufio.Reader
}

func dialRESP(addr string) (*respConn, error) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return &respConn{c, bufio.NewReader(c)}, nil
}

// exchange sends a pipeline of n requests, and returns their replies.
func (c *respConn) exchange(pipeline string, n int) (replies []respValue, err error) {
	if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return nil, err
	}
	if _, err := io.WriteString(c, pipeline); err != nil {
		return nil, err
	}
	return c.read(n)
}

// A respValue is a reply. kind is its first byte.
type respValue struct {
	kind  byte
	text  string      // of a scalar; "-1" for the nulls of RESP2
	items []respValue // of an aggregate, never nil; keys and values alternate in a map
}

func (v respValue) String() string {
	if v.items != nil {
		return fmt.Sprintf("%c%v", v.kind, v.items)
	}
	return string(v.kind) + v.text
}

func (c *respConn) read(n int) ([]respValue, error) {
	values := make([]respValue, n)
	for i := range values {
		line, err := c.from.ReadString('\n')
		if err != nil {
			return nil, err
		}
		v := respValue{kind: line[0], text: strings.TrimSuffix(line[1:], "\r\n")}
		switch size, malformed := strconv.Atoi(v.text); {
		case malformed != nil || size < 0:
		case v.kind == '$' || v.kind == '=':
			b := make([]byte, size+2)
			_, err = io.ReadFull(c.from, b)
			v.text = strconv.Quote(string(b[:size]))
		case v.kind == '*' || v.kind == '~':
			v.items, err = c.read(size)
		case v.kind == '%':
			v.items, err = c.read(2 * size)
		}
		if values[i] = v; err != nil {
			return nil, err
		}
	}
	return values, nil
}
