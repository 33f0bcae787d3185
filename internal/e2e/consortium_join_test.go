package e2e

import (
	"context"
	"slices"
	"strings"
	"testing"

	"althing/internal/testsuite"
)

// TestConsortiumJoinWithoutQuorum adds a fifth member while one of four is down, so that nothing commits until it has
// joined. It is refused under any other name than the approved one.
func TestConsortiumJoinWithoutQuorum(t *testing.T) {
	testsuite.Long(t)
	t.Parallel()
	c := newConsortium(t, "")
	stay, lost := c.hostsNow()[:3], c.members[3]
	c.awaitWrites(10)
	h := c.newHost("m5")
	c.newKey(h)
	h.memberKeys, h.bootstrap = c.keys(), []string{"--join=" + stay[0].clientURL()}
	lost.kill()
	c.swap(lost, nil)
	c.file("url", "https://"+h.key+"@"+h.address(peerPort))
	const add = `add m5 --peer-urls="$(cat url)"`
	c.awaitOutput("althing tx change "+add+" --signing-key=OPERATOR_KEY --url="+stay[0].clientURL(),
		"writes stop from the change until m5 has started")
	c.approve(add, stay)
	c.awaitOutput("althing why "+stay[0].clientURL(), "althing tx explain")

	for _, h.name = range []string{"west", "m1"} {
		if c.serve(h); !strings.Contains(c.awaitExit(h), "start it with --name=m5") {
			t.Fatalf("the name %s is not refused: %s", h.name, h.lastLine())
		}
	}
	h.name = "m5"
	c.serve(h)
	c.awaitReady(h)
	c.swap(nil, h)
	c.awaitWrites(10)
	c.stopLoad()
	c.audit(c.snapshot())
}

// TestConsortiumStrandedMember replaces three members of four while the other is down, and then follows the doctor.
func TestConsortiumStrandedMember(t *testing.T) {
	testsuite.Long(t)
	t.Parallel()
	c := newConsortium(t, "")
	c.stopLoad()
	founders := c.hostsNow()
	stranded := founders[3]
	stranded.kill()
	replace := func(old *host, by []*host) {
		c.swap(old, nil)
		c.admit("replace", old.name, by)
		old.kill()
	}
	for _, old := range founders[:3] {
		replace(old, c.without(stranded))
	}
	c.serve(stranded)
	doctor := "althing doctor --endpoints=" + c.without(stranded)[0].clientURL()
	c.awaitOutput(doctor, "m4 is in era 1, and the consortium in era 4")
	stranded.kill()
	replace(stranded, c.without(stranded))
	c.tx(c.hostsNow()[3], "submit set k v", "is done")
}

// without returns the members except for one.
func (c *consortium) without(h *host) []*host {
	return slices.DeleteFunc(slices.Clone(c.hostsNow()), func(o *host) bool { return o == h })
}

// awaitOutput repeats a command until it prints a text.
func (c *consortium) awaitOutput(command, want string) {
	c.t.Helper()
	eventually(c.t, func(context.Context) string {
		if stdout, stderr, _ := c.try(command, nil); !strings.Contains(stdout+stderr, want) {
			return command + " does not print " + want + ":\n" + stdout + stderr
		}
		return ""
	})
}
