package oraclenode

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"

	"althing/oracle/oracletest"
)

var discard = slog.New(slog.DiscardHandler)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestHistory(t *testing.T) {
	n, file := oracletest.New("net"), filepath.Join(t.TempDir(), "history.db")
	size := int64(len(n.Report(1, "a=1").Append(nil)))
	h := must(openHistory(file, 6*size, discard))
	expect := func(before uint64, feed string, limit int, want string) {
		t.Helper()
		var rounds []uint64
		for _, r := range must(h.before(before, feed, limit)) {
			rounds = append(rounds, r.Round)
		}
		if fmt.Sprint(rounds) != want {
			t.Errorf("%q before %d: %v, expected %s", feed, before, rounds, want)
		}
	}
	expect(9, "", 9, "[]")
	for round := range uint64(100) {
		h.add(n.Report(round, []string{"a=b", "b=a"}[round%2]))
	}
	expect(999, "a", 2, "[98 96]")
	if err := h.close(); err != nil {
		t.Fatal(err)
	}
	h = must(openHistory(file, 6*size, discard))
	defer h.close()
	h.add(n.Report(99, "b=a")) // as each start does
	expect(999, "", 99, "[99 98 97 96 95 94]")
	expect(99, "b", 99, "[97 95]")
	expect(94, "", 99, "[]")
}

func TestDamagedHistory(t *testing.T) {
	file := filepath.Join(t.TempDir(), "history.db")
	h := must(openHistory(file, 1<<20, discard))
	h.add(oracletest.New("net").Report(1, "a=1"))
	h.close()
	whole := must(os.ReadFile(file))
	for i, kept := range []int{100, 2 * os.Getpagesize()} {
		for j, rest := range [][]byte{nil, bytes.Repeat([]byte{0xff}, len(whole)-kept)} {
			damaged := fmt.Sprint(file, i, j)
			os.WriteFile(damaged, append(whole[:kept:kept], rest...), 0o600)
			if _, err := openHistory(damaged, 1<<20, discard); err == nil {
				t.Errorf("a file with %d good bytes opens", kept)
			}
		}
	}
}

// TestPeersProveTheirKeys: one operator cannot take the connection of another.
func TestPeersProveTheirKeys(t *testing.T) {
	n := oracletest.New("net")
	one, two := &keys{network: n.Network, private: n.Keys[0]}, &keys{network: n.Network, private: n.Keys[1]}
	near, far := net.Pipe()
	defer near.Close()
	client, server := tls.Client(near, must(one.tls())), tls.Server(far, must(two.tls()))
	go func() { server.Write([]byte{1}); far.Close() }()
	must(client.Read(make([]byte, 1)))
	if one.verifyPeer(2, client.ConnectionState()) != nil || two.verifyPeer(1, server.ConnectionState()) != nil {
		t.Error("a real operator is refused")
	}
	if one.verifyPeer(3, client.ConnectionState()) == nil || two.verifyPeer(9, server.ConnectionState()) == nil {
		t.Error("an operator passes for another")
	}
}
