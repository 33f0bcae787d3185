// Package client executes the operations of a workload on the system under test: with the usual libraries of etcd,
// Redis and PostgreSQL, or through the user's adapter program.
//
// No client retries an operation. An error leaves the outcome unknown, unless the system has said that the operation
// did not take effect.
package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"unicode"

	"althing/cmd/internal/clustertest/testfile"
)

// An Op is one operation. docs/testing/adapters.md lists those of each workload.
type Op struct {
	F     string `json:"f"`
	Key   string `json:"key,omitempty"`
	Value any    `json:"value"` // nil, int64, Swap, Transfer, Balances or []Action
}

// A Swap is the argument of a compare-and-set: the expected value, and the new one.
type Swap [2]int64

// A Transfer moves an amount between two accounts, unless the source would be overdrawn.
type Transfer struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Amount int64  `json:"amount"`
}

// Balances has a value for each account.
type Balances map[string]any

// Accounts are the accounts of a bank. There are few, so that transfers conflict.
var Accounts = []string{"0", "1", "2", "3", "4"}

// An Action is a step of a transaction: ["append", KEY, ELEMENT], or ["r", KEY, LIST].
type Action [3]any

func (a Action) appends() bool { return a[0] == "append" }
func (a Action) key() string   { return fmt.Sprint("list", a[1]) }

// ErrRefused is the normal answer of an operation that did not take effect: a comparison failed, a lock was taken, or
// a transaction lost a conflict.
var ErrRefused = errors.New("refused")

// A Failure is an error after which the operation has certainly not taken effect.
type Failure struct{ error }

// A Fatal error is a mistake in the test, which no retry corrects.
type Fatal struct{ error }

// A Conn is the connection of one client. After any error but ErrRefused, the caller closes it.
type Conn interface {
	// Do returns the result of a read, a transaction or an acquire, and nil for other operations.
	Do(ctx context.Context, op Op) (any, error)
	Close()
}

// A Cleaner is a Conn that can delete all data of the test.
type Cleaner interface {
	Clean(ctx context.Context) error
}

// A Node is a node that clients can connect to.
type Node struct {
	Name     string `json:"name"`
	Address  string `json:"address"`
	Endpoint string `json:"-"` // HOST:PORT, or a URL
}

// A Config describes one client.
type Config struct {
	testfile.Client
	Workload string
	Prefix   string // of all keys
	Table    string // for PostgreSQL
	TLS      *tls.Config
	Nodes    []Node // the client's own node first

	// Dial connects from the client's network namespace, and InNetwork calls a function there.
	Dial      func(ctx context.Context, network, address string) (net.Conn, error)
	InNetwork func(func() error) error

	Dir string    // of an adapter
	Log io.Writer // takes an adapter's standard error
}

// Open connects. It applies the timeout of the configuration itself.
func Open(ctx context.Context, c *Config) (Conn, error) {
	switch c.Type {
	case testfile.Etcd:
		return openEtcd(ctx, c)
	case testfile.Redis:
		return openRedis(ctx, c)
	case testfile.Postgres:
		return openPostgres(ctx, c)
	}
	return openAdapter(ctx, c)
}

// IsPrimary reports whether the client's own node says that it is the primary.
func IsPrimary(ctx context.Context, c *Config) bool {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout.Duration)
	defer cancel()
	switch c.Type {
	case testfile.Etcd:
		return etcdLeads(ctx, c)
	case testfile.Redis:
		return redisLeads(ctx, c)
	case testfile.Postgres:
		conn, err := dialPostgres(ctx, c, c.Nodes[0])
		if err == nil {
			conn.Close()
		}
		return err == nil
	}
	return false
}

// findPrimary connects to the client's own node, or else to the first other one that accepts writes. The others are
// tried concurrently, so that one which is unreachable adds nothing to the measured outage.
func findPrimary(ctx context.Context, c *Config, dial func(context.Context, *Config, Node) (Conn, error)) (Conn,
	error) {
	own, cancel := context.WithTimeout(ctx, c.Timeout.Duration)
	defer cancel()
	found, err := dial(own, c, c.Nodes[0])
	if err == nil {
		return found, nil
	}
	ctx, cancel = context.WithTimeout(ctx, c.Timeout.Duration)
	defer cancel()
	results := make(chan Conn)
	for _, n := range c.Nodes[1:] {
		go func() {
			conn, _ := dial(ctx, c, n) // The error of the own node stands for all.
			results <- conn
		}()
	}
	for range c.Nodes[1:] {
		if conn := <-results; conn != nil && found == nil {
			found, err = conn, nil
			cancel()
		} else if conn != nil {
			conn.Close()
		}
	}
	return found, err
}

// parse returns a stored value as a number. Anything else, which only corruption produces, becomes a printable string.
func parse(stored string) any {
	if n, err := strconv.ParseInt(stored, 10, 64); err == nil {
		return n
	}
	if strings.ContainsFunc(stored, func(r rune) bool { return r > unicode.MaxASCII || !unicode.IsPrint(r) }) {
		return strconv.QuoteToASCII(stored)
	}
	return stored
}

func parseAll(stored []string) []any {
	values := make([]any, len(stored))
	for i, s := range stored {
		values[i] = parse(s)
	}
	return values
}

// amount returns a stored number; one that is missing is 0.
func amount(stored string) (int64, error) {
	if stored == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(stored, 10, 64)
	if err != nil {
		return 0, Failure{fmt.Errorf("the stored value %.40q is not a number", stored)}
	}
	return n, nil
}

// move returns the balances after a transfer.
func move(t Transfer, storedFrom, storedTo string) (from, to int64, err error) {
	from, errFrom := amount(storedFrom)
	to, errTo := amount(storedTo)
	if err = errors.Join(errFrom, errTo); err == nil && from < t.Amount {
		err = ErrRefused
	}
	return from - t.Amount, to + t.Amount, err
}

// balances pairs Accounts with their stored values.
func balances(stored []string) Balances {
	all := Balances{}
	for i, s := range stored {
		if s != "" {
			all[Accounts[i]] = parse(s)
		}
	}
	return all
}

func accountKeys(bank string) (keys []string) {
	for _, a := range Accounts {
		keys = append(keys, bank+"/"+a)
	}
	return keys
}
