package bft

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/internal/signing"
	"althing/server/member/core"
)

// testKey returns the same private key for the same number.
func testKey(n int) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%0*d", ed25519.SeedSize, n))
}

// namedKeys returns the public keys n1 to nN.
func namedKeys(n int) map[string]signing.Public {
	all := make(map[string]signing.Public)
	for i := 1; i <= n; i++ {
		all[fmt.Sprint("n", i)] = signing.Of(testKey(i))
	}
	return all
}

func keyedURL(n int, address string) []string {
	return []string{"http://" + signing.Of(testKey(n)).String() + "@" + address}
}

// Without a confirmed roster, the member that was asked may be Byzantine. Its list must neither add a key nor lower f.
func TestJoinKeysTrustOnlyTheOperator(t *testing.T) {
	const self = 9
	founder := func(id uint64, name string) *pb.Member {
		return &pb.Member{ID: id, Name: name, PeerURLs: []string{"http://" + name + ":1"}}
	}
	added := func(id int, name string) *pb.Member {
		return &pb.Member{ID: uint64(id), Name: name, PeerURLs: keyedURL(id, "new:1")}
	}
	n1, n2, n3, n4 := founder(1, "n1"), founder(2, "n2"), founder(3, "n3"), founder(4, "n4")
	for _, c := range []struct {
		name    string
		members []*pb.Member
		want    string // in the error
		retry   bool
	}{
		{"the founders", []*pb.Member{n1, n2, n3, n4}, "", false},
		{"one was removed", []*pb.Member{n1, n2, n4}, "", false},
		{"one was replaced", []*pb.Member{n1, n2, n4, added(5, "n3")}, "keys of n3 are not in", true},
		{"three were replaced", []*pb.Member{n1, added(5, "n2"), added(6, "n3"), added(7, "n4")},
			"only 1 of its", false},
		{"a nameless member", []*pb.Member{n1, n2, n3, n4, added(5, "")}, "keys of new:1 are not in", true},
		{"one key twice", []*pb.Member{n1, founder(2, "n1"), founder(3, "n1")}, "only 1 of its", false},
		{"members are left out", []*pb.Member{n1, n2}, "2 keys that are not in the member list", true},
	} {
		s := Signing{Key: testKey(self), Members: namedKeys(4)}
		id := &core.Identity{Name: "joiner", Member: self, Replica: self}
		err := s.joinKeys(id, append(c.members, added(self, "")))
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) ||
			errors.Is(err, errUnconfirmed) != c.retry {
			t.Errorf("%s: %v, want %q with retry %t", c.name, err, c.want, c.retry)
		}
		for replica, k := range id.Keys {
			if err == nil && k != signing.Of(testKey(int(replica))) {
				t.Errorf("%s: replica %d has another's key", c.name, replica)
			}
		}
	}
}

func TestRosterNeedsOneHonestSignature(t *testing.T) {
	sign := func(members, by int) *signedRoster {
		s, err := (&roster{Cluster: 1, Members: slices.Repeat([]*pb.Member{{}}, members)}).sign(testKey(by))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	forged := sign(5, 1)
	forged.Signer = signing.Of(testKey(2))
	for name, c := range map[string]struct {
		signed []*signedRoster
		want   bool
	}{
		"two founders":         {[]*signedRoster{sign(5, 1), nil, sign(5, 2)}, true},
		"one founder, twice":   {[]*signedRoster{sign(5, 1), sign(5, 1)}, false},
		"a stranger":           {[]*signedRoster{sign(5, 1), sign(5, 8)}, false},
		"a forged signature":   {[]*signedRoster{sign(5, 1), forged}, false},
		"different rosters":    {[]*signedRoster{sign(5, 1), sign(6, 2)}, false},
		"one, of a tiny group": {[]*signedRoster{sign(2, 1)}, false},
		"two, of seven":        {[]*signedRoster{sign(7, 1), sign(7, 2)}, false},
		"three, of seven":      {[]*signedRoster{sign(7, 1), sign(7, 2), sign(7, 3)}, true},
	} {
		count, got := joinTally(slices.Collect(maps.Values(namedKeys(4)))), false
		for _, s := range c.signed {
			r := s.open()
			got = r != nil && count.add(r, s.Signer)
		}
		if got != c.want {
			t.Errorf("%s: confirmed is %t", name, got)
		}
	}
}

func TestRemovalNeedsDistinctTrustedSigners(t *testing.T) {
	key := func(n int) signing.Public { return signing.Of(testKey(n)) }
	without, with := &roster{Cluster: 1, LastReplica: 4}, &roster{Cluster: 1, LastReplica: 4}
	with.Members = []*pb.Member{{ID: 4}}
	for _, c := range []struct {
		name   string
		second *roster
		signer int
		want   bool
	}{
		{"another member", without, 2, true},
		{"a later roster", &roster{Cluster: 1, LastReplica: 6}, 2, true},
		{"the same member", without, 1, false},
		{"a stranger", without, 9, false},
		{"a roster with the replica", with, 2, false},
		{"a roster from before its addition", &roster{Cluster: 1, LastReplica: 3}, 2, false},
		{"another cluster", &roster{Cluster: 2, LastReplica: 4}, 2, false},
	} {
		removed := joinTally([]signing.Public{key(1), key(2), key(3)}).removal(1, 4)
		if first, second := removed(without, key(1)), removed(c.second, key(c.signer)); first || second != c.want {
			t.Errorf("%s: got %t and %t, want false and %t", c.name, first, second, c.want)
		}
	}
}
