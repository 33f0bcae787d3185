package governance

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pnyx"
)

const policies = `members: {north: 1, south: 2, east: 3, west: 4}
policies:
  - {keys: "asset/*", owner: true, endorse: west}
`

func key(n byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{n}, ed25519.SeedSize))
}

func urls(n byte) []string {
	return []string{fmt.Sprintf("http://%s@host%d:2380", signing.Of(key(n)), n)}
}

func founding() []*Document {
	var founders Members
	for i := byte(1); i <= 4; i++ {
		founders = append(founders, Member{Name: fmt.Sprint("n", i), Replica: process.ID(i), ID: uint64(i),
			Key: signing.Of(key(i))})
	}
	return []*Document{Founding(7, founders, []byte(policies))}
}

func plan(t *testing.T, chain []*Document, c Change) *Document {
	t.Helper()
	d, err := Plan(chain, &c)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestReplacementKeepsItsRoles: it has a new replica ID, and the number of the old member.
func TestReplacementKeepsItsRoles(t *testing.T) {
	replace := Change{Action: Replace, Name: "n4", PeerURLs: urls(5)}
	second := plan(t, founding(), replace)
	rules, err := RulesOf(second.Encode())
	if err != nil {
		t.Fatal(err)
	}
	ops, _ := pnyx.ParseCommand("equal asset/1 west ; set asset/1 north")
	by := func(id process.ID) *pnyx.Transaction { return &pnyx.Transaction{ID: pnyx.NewID(id, 1), Ops: ops} }
	if rules.Refuses(by(5)) != "" || rules.Refuses(by(4)) == "" || !rules.Enough(by(5), []process.ID{1, 2, 5}) ||
		rules.Enough(by(5), []process.ID{1, 2, 3, 4}) {
		t.Error("replica 5 has not taken the place of replica 4")
	}
	if _, err := Plan([]*Document{second}, &replace); !errors.Is(err, ErrInEffect) {
		t.Errorf("the same change again: %v", err)
	}
	third := plan(t, []*Document{second}, Change{Action: Add, Name: "n5", PeerURLs: urls(6)})
	if m := third.Members.Named("n5"); m.Number != 5 || m.Replica != 6 || m.ID&0xffff != 6 ||
		!bytes.Equal(third.Parent, second.Digest()) {
		t.Errorf("the fifth member is %+v", m)
	}
}

func TestPlanRefuses(t *testing.T) {
	with := func(old, text string) []byte { return []byte(strings.Replace(policies, old, text, 1)) }
	for want, c := range map[string]Change{
		"add --policies":         {Action: Remove, Name: "n4"},
		"there is no member":     {Action: Remove, Name: "n9"},
		"a member n1 already":    {Action: Add, Name: "n1", PeerURLs: urls(5)},
		"is or was that":         {Action: Replace, Name: "n4", PeerURLs: urls(4)},
		"SCHEME://KEY@HOST:PORT": {Action: Add, Name: "n5", PeerURLs: []string{"http://host:1"}},
		"different keys":         {Action: Add, Name: "n5", PeerURLs: append(urls(5), urls(6)...)},
		"without spaces":         {Action: Add, Name: "a,b", PeerURLs: urls(5)},
		"its number 5":           {Action: SetPolicies, Policies: with("west: 4", "west: 5")},
		"calls that one n2":      {Action: SetPolicies, Policies: with("north", "n2")},
		"the file gives it 9":    {Action: SetPolicies, Policies: with("north: 1", "n1: 9")},
		"line 3":                 {Action: SetPolicies, Policies: with("endorse: west", "endorse: nobody")},
		"no-break space":         {Action: SetPolicies, Policies: with(`"asset/*"`, "asset/*\u00a0")},
		"already in effect":      {Action: SetPolicies, Policies: []byte(policies)},
		"is empty":               {Action: SetPolicies},
		"there is no change":     {Action: "promote"},
	} {
		if _, err := Plan(founding(), &c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
	plan(t, founding(), Change{Action: Remove, Name: "n4", Policies: with("endorse: west", "endorse: east")})
}

// TestDocumentFormat pins the encoding, on which members of different releases must agree.
func TestDocumentFormat(t *testing.T) {
	d := plan(t, founding(), Change{Action: Add, Name: "n5", PeerURLs: urls(5)})
	if got, want := fmt.Sprintf("%x", d.Digest()[:8]), "fa266f7a27eabdef"; got != want {
		t.Errorf("the digest is %s, want %s", got, want)
	}
	b := d.Encode()
	for n := range len(b) {
		if _, err := Decode(b[:n]); err == nil {
			t.Fatalf("the first %d bytes are accepted", n)
		}
	}
	if _, err := Decode(append(b, 0)); err == nil {
		t.Error("a further byte is accepted")
	}
}

func TestApprovalIsBound(t *testing.T) {
	now, trusted := time.Unix(1e9, 0), []signing.Public{signing.Of(key(1))}
	a := Approval{Cluster: "c", Era: 1, Replica: 2, Issued: now}
	good, _ := a.Sign(key(1))
	if _, err := good.Open(trusted, "c", 2, now.Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	stranger, _ := a.Sign(key(2))
	edited := *good
	edited.Approval = bytes.Replace(good.Approval, []byte(`"era":1`), []byte(`"era":2`), 1)
	refused := func(_ *Approval, err error) bool { return err != nil }
	for name, ok := range map[string]bool{
		"another key":     refused(stranger.Open(trusted, "c", 2, now)),
		"an edit":         refused(edited.Open(trusted, "c", 2, now)),
		"another cluster": refused(good.Open(trusted, "d", 2, now)),
		"another member":  refused(good.Open(trusted, "c", 3, now)),
		"a later time":    refused(good.Open(trusted, "c", 2, now.Add(time.Hour))),
		"an earlier time": refused(good.Open(trusted, "c", 2, now.Add(-time.Hour))),
	} {
		if !ok {
			t.Errorf("an approval is accepted with %s", name)
		}
	}
}

// TestNamesCannotCarryKeys: a name that would add entries to --member-keys enters no document.
func TestNamesCannotCarryKeys(t *testing.T) {
	const name = "a=K1,b=K2,n4"
	chain, add := founding(), Change{Action: Add, Name: "n5", PeerURLs: urls(5)}
	d := plan(t, chain, add)
	d.Members[3].Name, chain[0].Members[3].Name = name, name
	if _, err := Plan(chain, &add); err == nil {
		t.Error("a change is planned")
	}
	if _, err := Decode(d.Encode()); err == nil {
		t.Error("a document is decoded")
	}
}

func TestApprovalIsUsedOnce(t *testing.T) {
	now := time.Unix(1e9, 0)
	a := Approval{Issued: now}
	for last, want := range map[time.Time]bool{{}: true, now.Add(-1): true, now: false, now.Add(MaxSkew): false,
		now.Add(time.Hour): true} {
		if err := a.Follows(last, now); (err == nil) != want {
			t.Errorf("after one of %v: %v", last, err)
		}
	}
}
