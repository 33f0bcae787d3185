package workload

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"

	"althing/sim/wholecluster/rig"
)

// A redisPool keeps idle RESP connections, which are logged in as root.
type redisPool struct {
	cluster *rig.Cluster

	mu   sync.Mutex
	idle map[*rig.Machine]*redisConn
}

type redisConn struct {
	net.Conn
	in *bufio.Reader
}

// A redisError is an error reply. The connection stays usable.
type redisError string

func (e redisError) Error() string { return string(e) }

// Is reports whether the reply guarantees that the command has changed nothing.
func (e redisError) Is(target error) bool {
	code, _, _ := strings.Cut(string(e), " ")
	return target == errNoEffect && (code == "NOREPLICAS" || code == "TRYAGAIN" || code == "NOAUTH")
}

func (p *redisPool) dial(ctx context.Context, m *rig.Machine) (*redisConn, error) {
	conn, err := p.cluster.Outside.Dial(ctx, "tcp", m.Address(rig.RedisPort))
	if err != nil {
		return nil, err
	}
	if p.cluster.TLS {
		config := p.cluster.ClientTLS()
		config.ServerName = m.Addr.String()
		conn = tls.Client(conn, config)
	}
	c := &redisConn{conn, bufio.NewReader(conn)}
	// A member refuses the login of root while authentication is disabled.
	if _, err := c.do(ctx, "AUTH", rig.RootUser, rig.RootPassword); err != nil && !errors.As(err, new(redisError)) {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// do sends a command to a machine, and returns the flattened reply.
func (p *redisPool) do(ctx context.Context, m *rig.Machine, args ...any) ([]string, error) {
	return p.with(ctx, m, func(c *redisConn) ([]string, error) { return c.do(ctx, args...) })
}

// with calls f with a connection to a machine, and keeps the connection unless f fails.
func (p *redisPool) with(ctx context.Context, m *rig.Machine, f func(*redisConn) ([]string, error)) (reply []string,
	err error) {
	p.mu.Lock()
	c := p.idle[m]
	delete(p.idle, m)
	p.mu.Unlock()
	if c == nil {
		if c, err = p.dial(ctx, m); err != nil {
			return nil, fmt.Errorf("%w: %w", errNoEffect, err)
		}
	}
	reply, err = f(c)
	p.mu.Lock()
	keep := err == nil && p.idle[m] == nil
	if keep {
		p.idle[m] = c
	}
	p.mu.Unlock()
	if !keep {
		_ = c.Close() // The reply has been read, or never will be.
	}
	return reply, err
}

func (c *redisConn) do(ctx context.Context, args ...any) ([]string, error) {
	if err := c.send(ctx, appendRedisCommand(nil, args)); err != nil {
		return nil, err
	}
	return c.receive(nil)
}

func appendRedisCommand[T any](b []byte, args []T) []byte {
	b = fmt.Appendf(b, "*%d\r\n", len(args))
	for _, arg := range args {
		word := fmt.Sprint(arg)
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(word), word)
	}
	return b
}

// send writes commands. The deadline of ctx also bounds the wait for their replies.
func (c *redisConn) send(ctx context.Context, commands []byte) error {
	deadline, _ := ctx.Deadline()
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	_, err := c.Write(commands)
	return err
}

// receive appends the strings and numbers of one reply in RESP2 or RESP3. A null adds nothing.
func (c *redisConn) receive(words []string) ([]string, error) {
	line, err := c.in.ReadString('\n')
	if err != nil {
		return nil, err
	}
	kind, text := line[0], strings.TrimSpace(line[1:])
	n, _ := strconv.Atoi(text) // It is used only where text is a length.
	switch {
	case kind == '-':
		return nil, redisError(text)
	case kind == '+' || kind == ':':
		return append(words, text), nil
	case kind == '_' || n < 0:
		return words, nil
	case kind == '$':
		bulk := make([]byte, n+len("\r\n"))
		_, err := io.ReadFull(c.in, bulk)
		return append(words, string(bulk[:n])), err
	case kind == '%':
		n *= 2
	case kind != '*' && kind != '~':
		return nil, fmt.Errorf("%w: %q is not RESP", errCorrupt, line)
	}
	for ; n > 0 && err == nil; n-- {
		words, err = c.receive(words)
	}
	return words, err
}

// A redisCommand returns the arguments of a command about an element of a key.
type redisCommand func(key string, e int) []any

// encoding returns an encoding with the default quorums, which are strict. remove may be nil.
func (p *redisPool) encoding(name string, capacity int, add, remove, read redisCommand,
	parse func(key string, reply []string) ([]int, error)) *encoding {
	write := func(command redisCommand) func(context.Context, *rig.Machine, *document, int) error {
		if command == nil {
			return nil
		}
		return func(ctx context.Context, m *rig.Machine, d *document, e int) error {
			_, err := p.do(ctx, m, command(d.key, e)...)
			return err
		}
	}
	return &encoding{name: "redis " + name, capacity: capacity, strict: true, add: write(add), remove: write(remove),
		read: func(ctx context.Context, m *rig.Machine, d *document) ([]int, error) {
			reply, err := p.do(ctx, m, read(d.key, 0)...)
			if err != nil {
				return nil, err
			}
			return parse(d.key, reply)
		}}
}

func onKey(command string) redisCommand {
	return func(key string, _ int) []any { return []any{command, key} }
}

func onElement(command string) redisCommand {
	return func(key string, e int) []any { return []any{command, key, e} }
}

func listedElements(_ string, reply []string) ([]int, error) { return parseElements(reply) }

func summedElements(_ string, reply []string) ([]int, error) {
	sums, err := parseElements(reply)
	if len(sums) == 0 {
		return nil, err
	}
	return counterElements(int64(sums[0])), nil
}

// register overwrites a key with numbers. Such a SET reads first, so no clock decides between the writes.
func (p *redisPool) register() *encoding {
	e := p.encoding("register", 3, onElement("SET"), nil, onKey("GET"), listedElements)
	e.ordered = true
	return e
}

func (p *redisPool) encodings() []*encoding {
	set := func(key string, _ int) []any { return []any{"SET", key, payloadOf(key)} }
	hset := func(key string, e int) []any { return []any{"HSET", key, e, "value"} }
	incrby := func(key string, e int) []any { return []any{"INCRBY", key, counterWeight(e)} }
	hincrby := func(key string, e int) []any { return []any{"HINCRBY", key, "sum", counterWeight(e)} }
	return []*encoding{
		p.encoding("string", 1, set, onKey("DEL"), onKey("GET"), payloads),
		p.encoding("set", 10, onElement("SADD"), onElement("SREM"), onKey("SMEMBERS"), listedElements),
		// A set this small is often emptied, and its tombstone is then reaped while the next element is added.
		p.encoding("small set", 2, onElement("SADD"), onElement("SREM"), onKey("SMEMBERS"), listedElements),
		p.encoding("hash", 10, hset, onElement("HDEL"), onKey("HKEYS"), listedElements),
		p.encoding("counter", counterDigits, incrby, nil, onKey("GET"), summedElements),
		p.encoding("hash counter", counterDigits, hincrby, nil, onKey("HVALS"), summedElements),
	}
}
