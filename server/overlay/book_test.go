package overlay

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

var epoch = time.Unix(1_700_000_000, 0)

func TestAcceptedAddresses(t *testing.T) {
	const remote = "203.0.113.9"
	for _, c := range []struct{ claimed, by, want string }{
		{"198.51.100.1:2380", remote, "198.51.100.1:2380"},
		{"Miner.Example.org:02380", remote, "miner.example.org:2380"},
		{"[::ffff:198.51.100.1]:1", remote, "198.51.100.1:1"},
		{"0.0.0.0:2380", remote, remote + ":2380"},
		{"[::]:2380", "2001:db8::1", "[2001:db8::1]:2380"},
		{"127.0.0.1:2380", "127.0.0.2", "127.0.0.1:2380"},
		{"localhost:2380", "::1", "localhost:2380"},
		{"169.254.0.2:2380", "169.254.0.1", "169.254.0.2:2380"},
		{"127.0.0.1:2380", remote, ""}, {"[::ffff:127.0.0.1]:2380", remote, ""}, {"[::1]:2380", remote, ""},
		{"a.localhost:2380", remote, ""}, {"169.254.0.2:80", remote, ""}, {"169.254.0.2:80", "127.0.0.1", ""},
		{"[fe80::1%eth0]:1", "fe80::2", ""}, {"224.0.0.1:1", remote, ""}, {"255.255.255.255:1", remote, ""},
		{"2130706433:1", remote, ""}, {"0x7f.1:1", remote, ""}, {"unix:1", remote, ""}, {"unix:/a/b", remote, ""},
		{"a:1,b:2", remote, ""}, {"a,unix:2", remote, ""}, {"a:0", remote, ""}, {"a:65536", remote, ""},
		{":1", remote, ""}, {"", remote, ""}, {"a\n:1", remote, ""},
	} {
		if got := ListenAddress(c.claimed, c.by); got != c.want {
			t.Errorf("%q from %s gives %q, want %q", c.claimed, c.by, got, c.want)
		}
	}
}

func TestFloodsFillOnlyTheirShareOfTheBook(t *testing.T) {
	const good = "198.51.100.1:1"
	for _, c := range []struct {
		name            string
		address, source func(i int) string
		want            int
	}{
		{"one source subnet", func(i int) string { return fmt.Sprintf("[2001:%x::1]:1", i) },
			func(i int) string { return fmt.Sprint("203.0.113.", i%250) }, maxPerSubnet + 1},
		{"one subnet", func(i int) string { return fmt.Sprint("198.51.100.2:", i+1) },
			func(i int) string { return fmt.Sprintf("s%d.test", i) }, maxPerSubnet},
		{"many of both", func(i int) string { return fmt.Sprintf("[2001:%x::1]:1", i) },
			func(i int) string { return fmt.Sprintf("s%d.test", i) }, maxEntries},
	} {
		var b book
		b.add(good, "203.0.113.1")
		b.succeeded(good, epoch)
		for i := range 2 * maxEntries {
			b.add(c.address(i), c.source(i))
		}
		if len(b.entries) != c.want || b.find(good) == nil {
			t.Errorf("%s: %d entries, want %d; the verified one: %v", c.name, len(b.entries), c.want, b.find(good))
		}
	}
}

func TestDeadAddressesAgeOut(t *testing.T) {
	var b book
	for _, address := range []string{"never:1", "once:1", "alive:1"} {
		b.add(address, "source")
	}
	b.add("seed:1", "")
	b.succeeded("once:1", epoch)
	left := func(now time.Time) (all []string) {
		b.succeeded("alive:1", now)
		for range maxFailures {
			b.failed("never:1")
			b.failed("once:1")
			b.failed("seed:1")
		}
		if live := b.live(now); !slices.Equal(live, []string{"alive:1"}) {
			t.Errorf("gossip has %v", live)
		}
		for _, e := range b.entries {
			all = append(all, e.Address)
		}
		return all
	}
	if got := left(epoch.Add(maxSilence)); !slices.Equal(got, []string{"once:1", "alive:1", "seed:1"}) {
		t.Errorf("during a partition, the book has %v", got)
	}
	if got := left(epoch.Add(2 * maxSilence)); !slices.Equal(got, []string{"alive:1", "seed:1"}) {
		t.Errorf("in the end, the book has %v", got)
	}
}

func TestPickPrefersUnusedSubnets(t *testing.T) {
	var b book
	for i := range 20 {
		b.add(fmt.Sprint("198.51.100.1:", i+1), "source")
	}
	b.add("203.0.113.1:1", "source")
	load := func(subnet string) int { return map[string]int{"198.51.0.0/16": 1}[subnet] }
	pick := func() string {
		e, _ := b.pick(epoch, maxRetry, load, func(string) bool { return false }, rand.IntN)
		return e.subnet
	}
	if first, second := pick(), pick(); first != "203.0.0.0/16" || second != "198.51.0.0/16" {
		t.Errorf("it picks %s, and then %s", first, second)
	}
}

func TestSavedBook(t *testing.T) {
	const saved = `{"format": 1, "addresses": [null, {"address": "127.0.0.1:1", "source": "203.0.113.1"},
		{"address": "a:1", "source": "b", "answered": "2023-11-14T22:13:20Z"}]}`
	var b, again book
	if err := b.load([]byte(saved)); err != nil {
		t.Fatal(err)
	}
	content, _ := b.encode()
	if err := again.load(content); err != nil || len(again.entries) != 1 || len(again.live(epoch)) != 1 {
		t.Errorf("%v: %s", err, content)
	}
	if b.load([]byte(`{"format": 2}`)) == nil {
		t.Error("a later format was read")
	}
}

func TestPrivateAddressesStayPrivate(t *testing.T) {
	for _, host := range []string{"10.1.2.3", "172.31.0.1", "192.168.1.1", "100.127.0.1", "fd00::1", "::ffff:a00:1"} {
		for source, want := range map[string]bool{"203.0.113.9": false, "100.128.0.1": false, "2001:db8::1": false,
			"a.example": false, "": false, "10.0.0.9": true, "fd00::2": true, "127.0.0.1": true, "fe80::1": true} {
			if mayTell(source, reachOf(host)) != want {
				t.Errorf("%q and %s: want %v", source, host, want)
			}
		}
	}
	if mayTell("10.0.0.9", sameHost) || mayTell("10.0.0.9", sameLink) {
		t.Error("a private source is believed about local addresses")
	}
}

// TestNamesFromPeersAreOneSubnet: any number of domains can lead to one host.
func TestNamesFromPeersAreOneSubnet(t *testing.T) {
	var b book
	for i := range 2 * maxPerSubnet {
		b.add(fmt.Sprintf("d%d.test:1", i), fmt.Sprintf("203.%d.0.1", i))
	}
	if len(b.entries) != maxPerSubnet {
		t.Errorf("the book has %d names", len(b.entries))
	}
	if e := b.add("seed.test:1", ""); e == nil || e.subnet == b.entries[0].subnet {
		t.Errorf("the operator's name is %+v", e)
	}
}
