package member

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"testing"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pbft"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/mode"
	"althing/server/mode/bft"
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
		c.Mode = mode.Settings{Signing: bft.Signing{Key: testKey(n), Members: namedKeys(4),
			Operators: []signing.Public{signing.Of(testKey(operatorKey))}}}.New
		c.Journal = telemetry.NewJournal(c.Name, telemetry.Outlet{To: &k.log, Format: telemetry.JSON})
		if n > 5 {
			c.Join = k.members[1].config.ClientURLs
			return
		} else if n > 4 {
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
	g := process.Group{Outgoing: m.current().host.Store.State().Group.Voters}
	removed := core.ReplicaOf(remove)
	g.Voters = slices.DeleteFunc(slices.Clone(g.Outgoing), func(id process.ID) bool { return id == removed })
	g.Voters = append(g.Voters, process.ID(n))
	added := &kv.Member{ID: uint64(n), Replica: uint16(n), PeerURLs: keyedURL(n, k.seats[n].peer)}
	change := kv.MemberChange{Upsert: added, Remove: remove}
	cmd := kv.SignMembers(testKey(operatorKey), m.current().host.Self.Cluster(), g, change)
	ctx, cancel := context.WithTimeout(k.t.Context(), patience)
	defer cancel()
	_, err := m.current().host.Group.Do(ctx, process.Members, cmd)
	must(k.t, err)
}

func (k *keyedCluster) awaitRead(n int) {
	k.t.Helper()
	eventually(k.t, fmt.Sprint("a read at member ", n), func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, patience/20)
		defer cancel()
		_, err := k.members[n].current().host.Group.Barrier(ctx)
		return err
	})
}

// A joiner that has only the founders' keys joins after a replacement, even if the others have no quorum without it and
// it knows only a client URL. A founder that has missed the change catches up, and nobody accuses anybody. An outdated
// key on the disk is corrected.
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
	k.change(5, "n3", k.members[3].ID())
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
	id := k.members[6].current().host.Self.Identity()
	id.Keys[5] = signing.Of(testKey(3)) // Release 0.2 took the founder's key for the member that replaced it.
	must(t, id.Save(osDir(k.seats[6].dir)))
	k.start(6)
	eventually(t, "the current key", func(context.Context) error {
		if k.members[6].current().host.Self.Identity().Keys[5] != signing.Of(testKey(5)) {
			return errors.New("member 6 has the outdated one")
		}
		return nil
	})
}
