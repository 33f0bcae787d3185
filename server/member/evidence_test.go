package member

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pbft"
	"althing/server/evidence"
	"althing/server/mode"
	"althing/server/mode/bft"
	"althing/server/telemetry"
)

// An accuser has found out replica 2 before it begins.
type accuser struct{ process.Process }

// Accusations implements process.Accuser.
func (accuser) Accusations() []process.Proof {
	return []process.Proof{{Liar: 2, Text: "replica 2 lied", Msg: &pbft.Vote{By: 2}}}
}

// TestEvidenceIsKept: a member that cannot write a proof says so once, and tries until it can. The file is there in
// the next life, and counts.
func TestEvidenceIsKept(t *testing.T) {
	a, log := newSeat(t, "a"), new(sheet)
	_, k, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	in := filepath.Join(a.dir, evidence.Dir)
	must(t, os.WriteFile(in, nil, 0o600)) // a file is in the way
	settings := func(c *Config) {
		c.Protocol = pbft.Protocol
		c.Founders = map[string][]string{"a": a.peerURLs(), "b": {"http://127.0.0.1:1"}}
		keys := map[string]signing.Public{"a": signing.Of(k), "b": signing.Of(k)}
		c.Mode = mode.Settings{Signing: bft.Signing{Key: k, Members: keys}}.New
		c.Journal = telemetry.NewJournal("a", telemetry.Outlet{To: log, Format: telemetry.JSON})
	}
	m, err := a.start(t, func(c *Config) {
		settings(c)
		c.Protocol.New = func(c process.Config) process.Process { return accuser{pbft.Protocol.New(c)} }
	})
	must(t, err)
	eventually(t, "the failure", func(context.Context) error {
		if log.count("b lied, and the proof cannot be written") == 0 {
			return fmt.Errorf("the log does not have it")
		}
		return nil
	})
	must(t, os.Remove(in))
	eventually(t, "the proof", func(context.Context) error {
		if log.count("b lied, which no honest member does") == 0 {
			return fmt.Errorf("the log does not have it")
		}
		return nil
	})
	if n := log.count("cannot be written"); n != 1 {
		t.Errorf("the failure was told %d times", n)
	}
	f, err := evidence.Read(filepath.Join(a.dir, evidence.Name(2)))
	if err != nil || f.FoundBy != "a" || len(f.Members) != 2 || f.Members[1].Name != "b" || f.Lie != "b lied" {
		t.Errorf("%+v, %v", f, err)
	}
	must(t, m.Close())

	_, err = a.start(t, settings)
	must(t, err)
	counts := func(n int) {
		t.Helper()
		want := fmt.Sprintf("\nalthing_proven_liars %d\n", n)
		eventually(t, "the metric", func(context.Context) error {
			if !strings.Contains(a.get(t, "/metrics"), want) {
				return fmt.Errorf("it does not say%s", want)
			}
			return nil
		})
	}
	counts(1)
	must(t, os.RemoveAll(in)) // the operator has seen to it
	counts(0)
}

// TestWhy: also a member whose protocol explains nothing says what it waits for.
func TestWhy(t *testing.T) {
	a, b := newSeat(t, "a"), newSeat(t, "b")
	for _, c := range []struct {
		founders map[string][]string
		want     string
	}{
		{map[string][]string{"a": a.peerURLs()}, `"waits":false,"text":"nothing waits; a leads, entry \d+ is applied"`},
		{map[string][]string{"a": {"http://127.0.0.1:1"}, "b": b.peerURLs()},
			`"waits":true,"text":"no leader is known.*; nothing heard of a yet"`},
	} {
		s := a
		if len(c.founders) > 1 {
			s = b
		}
		_, err := s.start(t, func(o *Config) { o.Founders = c.founders })
		must(t, err)
		eventually(t, c.want, func(context.Context) error {
			if got := s.get(t, WhyPath); !regexp.MustCompile(c.want).MatchString(got) {
				return fmt.Errorf("it says %s", got)
			}
			return nil
		})
	}
}
