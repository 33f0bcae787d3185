package member

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pbft"
	"althing/server/kv"
	"althing/server/telemetry"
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
		id := &identity{Name: "joiner", Member: self, Replica: self}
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
		must(t, err)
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

// A keyedCluster is a PBFT cluster in which every member is started with the keys of the four founders only.
type keyedCluster struct {
	t       *testing.T
	seats   map[int]*seat
	members map[int]*Member
	log     sheet
}

const operatorKey = 99

func (k *keyedCluster) start(n int) {
	m, err := k.seats[n].start(k.t, func(c *Config) {
		c.Protocol = pbft.Protocol
		c.Signing = Signing{testKey(n), namedKeys(4), []signing.Public{signing.Of(testKey(operatorKey))}}
		c.Journal = telemetry.NewJournal(c.Name, telemetry.Outlet{To: &k.log, Format: telemetry.JSON})
		if n > 4 {
			c.Others = k.seats[1].peerURLs()
			return
		}
		c.Founders = make(map[string][]string)
		for i := 1; i <= 4; i++ {
			c.Founders[k.seats[i].name] = k.seats[i].peerURLs()
		}
	})
	must(k.t, err)
	k.members[n] = m
}

// change adds member n under a name, and removes the member with an ID unless that is 0.
func (k *keyedCluster) change(n int, name string, remove uint64) {
	k.seats[n] = newSeat(k.t, name)
	m := k.members[1]
	g := process.Group{Outgoing: m.store.State().Group.Voters}
	g.Voters = slices.DeleteFunc(slices.Clone(g.Outgoing), func(id process.ID) bool { return id == replicaOf(remove) })
	g.Voters = append(g.Voters, process.ID(n))
	added := &kv.Member{ID: uint64(n), Replica: uint16(n), PeerURLs: keyedURL(n, k.seats[n].peer)}
	cmd := kv.SignMembers(testKey(operatorKey), m.id.Cluster, g, kv.MemberChange{Upsert: added, Remove: remove})
	ctx, cancel := context.WithTimeout(k.t.Context(), patience)
	defer cancel()
	_, err := m.group.Do(ctx, process.Members, cmd)
	must(k.t, err)
}

func (k *keyedCluster) awaitRead(n int) {
	k.t.Helper()
	eventually(k.t, fmt.Sprint("a read at member ", n), func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, patience/20)
		defer cancel()
		_, err := k.members[n].group.Barrier(ctx)
		return err
	})
}

// A joiner that has only the founders' keys joins after a replacement, even if the others have no quorum without it. A
// founder that has missed the change catches up, and nobody accuses anybody. An outdated key on the disk is corrected.
func TestMembersLearnMissingKeys(t *testing.T) {
	t.Parallel()
	k := &keyedCluster{t: t, seats: map[int]*seat{}, members: map[int]*Member{}}
	for n := 1; n <= 4; n++ {
		k.seats[n] = newSeat(t, fmt.Sprint("n", n))
	}
	for n := 1; n <= 4; n++ {
		k.start(n)
	}
	k.awaitRead(3)
	must(t, k.members[3].Close())
	k.change(5, "n3", k.members[3].id.Member)
	k.start(5)
	k.awaitRead(5)

	must(t, k.members[4].Close())
	k.change(6, "n6", 0)
	k.start(6)
	k.awaitRead(6)
	k.start(4)
	k.awaitRead(4)
	if n := k.log.count("forged"); n > 0 {
		t.Errorf("%d log lines accuse honest members", n)
	}

	must(t, k.members[6].Close())
	id := k.members[6].id
	id.Keys[5] = signing.Of(testKey(3)) // Release 0.2 took the founder's key for the member that replaced it.
	must(t, id.save(k.seats[6].dir))
	k.start(6)
	eventually(t, "the current key", func(context.Context) error {
		m := k.members[6]
		m.idMu.Lock()
		defer m.idMu.Unlock()
		if m.id.Keys[5] != signing.Of(testKey(5)) {
			return errors.New("member 6 has the outdated one")
		}
		return nil
	})
}
