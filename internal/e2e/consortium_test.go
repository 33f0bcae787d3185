package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/internal/testsuite"
	"althing/server/consortium/api"
	"althing/server/consortium/client"
	"althing/server/consortium/governance"
)

const (
	firstPolicies = `members: {north: 1, south: 2, east: 3, west: 4}
policies:
  - {keys: "asset/*", owner: true}
`
	laterPolicies = `members: {north: 1, south: 2, east: 3, west: 4, centre: 5}
policies:
  - {keys: "asset/*", owner: true}
  - {keys: "audited/*", by: [centre], endorse: west}
`
)

// A consortium is a deployment of pnyx under load. Each transaction adds 1 to a key of its own and to a total.
type consortium struct {
	*deployment
	stopLoad func()

	ledger       sync.Mutex
	submitted    int
	acknowledged map[string]string // transaction IDs by key
}

func newConsortium(t *testing.T, binary string) *consortium {
	c := &consortium{deployment: newSite(t, modeNamed(t, "pnyx")).plan(4), acknowledged: make(map[string]string)}
	first := c.file("first.yaml", firstPolicies)
	c.file("later.yaml", laterPolicies)
	for _, h := range c.members {
		h.binary, h.bootstrap = binary, append(h.bootstrap, "--policies="+first)
	}
	c.found()
	c.enableAuth()
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for range 4 {
		writers.Go(func() { c.write(ctx) })
	}
	c.stopLoad = func() { cancel(); writers.Wait() }
	t.Cleanup(c.stopLoad)
	return c
}

func (c *consortium) file(name, text string) string {
	path := filepath.Join(c.dir, name)
	c.check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (d *deployment) txClient(h *host) *client.Client {
	return &client.Client{URL: h.clientURL(), HTTP: d.http, User: "root", Password: rootPassword}
}

func (c *consortium) write(ctx context.Context) {
	for ctx.Err() == nil {
		c.ledger.Lock()
		c.submitted++
		members, n := c.hostsNow(), c.submitted
		c.ledger.Unlock()
		key := fmt.Sprint("once/", n)
		a, err := c.txClient(members[n%len(members)]).Submit(ctx, "add "+key+" 1 ; add total 1")
		if err != nil {
			time.Sleep(10 * time.Millisecond) // The member is down.
			continue
		}
		c.ledger.Lock()
		c.acknowledged[key] = a.ID
		c.ledger.Unlock()
	}
}

func (c *consortium) snapshot() map[string]string {
	c.ledger.Lock()
	defer c.ledger.Unlock()
	return maps.Clone(c.acknowledged)
}

// awaitWrites waits until so many more transactions have been acknowledged.
func (c *consortium) awaitWrites(more int) {
	c.t.Helper()
	for want := len(c.snapshot()) + more; len(c.snapshot()) < want; { // Only a standstill is a failure.
		last := len(c.snapshot())
		eventually(c.t, func(context.Context) string {
			if len(c.snapshot()) == last {
				return "no transaction is acknowledged"
			}
			return ""
		})
	}
}

// audit requires that the first fresh answer of each member has every acknowledged transaction exactly once.
func (d *deployment) audit(acknowledged map[string]string) {
	d.t.Helper()
	for _, h := range d.hostsNow() {
		var export []byte
		eventually(d.t, func(ctx context.Context) string {
			var err error
			if export, _, err = d.txClient(h).ReadAll(ctx, api.ReadFresh); err != nil {
				return fmt.Sprintf("export the data of %s: %v", h.name, err)
			}
			return ""
		})
		items, err := api.ParseExport(export)
		d.check(err)
		values, applied := make(map[string]string), 0
		for _, x := range items {
			if values[x.Key] = string(x.Value); strings.HasPrefix(x.Key, "once/") {
				if applied++; x.Version != 1 {
					d.t.Fatalf("%s has applied the transaction of %s %d times", h.name, x.Key, x.Version)
				}
			}
		}
		for key, id := range acknowledged {
			if values[key] != "1" {
				d.t.Fatalf("%s lacks the acknowledged transaction %s", h.name, id)
			}
		}
		if values["total"] != fmt.Sprint(applied) {
			d.t.Fatalf("%s has %d transactions, and the total %s", h.name, applied, values["total"])
		}
	}
}

// tx runs althing tx at a member, and requires a text in its output, which it returns.
func (d *deployment) tx(h *host, command, want string) string {
	d.t.Helper()
	stdout, stderr, _ := d.try("althing tx "+command+" --url="+h.clientURL(), values{"MEMBERS": d.keys()})
	if !strings.Contains(stdout+stderr, want) {
		d.t.Fatalf("tx %s at %s: want %q, got:\n%s%s", command, h.name, want, stdout, stderr)
	}
	return stdout
}

func (d *deployment) keys() string {
	return d.list(func(h *host) string { return h.name + "=" + h.key })
}

// approve has some organisations approve a change, each with its member's own key. It returns the last output.
func (c *consortium) approve(change string, by []*host) (stdout string) {
	c.t.Helper()
	for i, h := range by {
		want, wait := "approves the change", ""
		if i == len(by)-1 {
			want, wait = "The change is in effect", " --wait"
		}
		stdout = c.tx(h, "change "+change+" --signing-key="+filepath.Join(h.dir, "signing.key")+wait, want)
	}
	return stdout
}

// admit approves a new member, and starts it with the command that is printed, without policies.
func (c *consortium) admit(action, name string, by []*host) *host {
	c.t.Helper()
	h := c.newHost(name)
	c.newKey(h)
	c.file("url", "https://"+h.key+"@"+h.address(peerPort)) // A part of a key may look like a placeholder.
	printed := c.approve(action+" "+name+` --peer-urls="$(cat url)"`, by)
	args := strings.Fields(strings.ReplaceAll(printed, "\\\n", " "))[1:]
	if action == "add" {
		args = append(args, "--listen-client-urls="+h.clientURL())
	}
	c.launch(h, slices.Concat(args, c.localFlags(h)))
	c.awaitReady(h)
	c.swap(nil, h)
	return h
}

// TestConsortiumChanges replaces a lost member of four, admits a fifth and changes the policies, under load, with TLS
// and authentication. Then it kills all members, and restores a backup.
func TestConsortiumChanges(t *testing.T) {
	testsuite.Long(t)
	t.Parallel()
	c := newConsortium(t, "")
	stay, lost := c.hostsNow()[:3], c.members[3]
	c.file("founders", c.keys())
	const founders, today = ` --member-keys="$(cat founders)"`, " --member-keys=MEMBERS"
	id := strings.Fields(c.tx(lost, "submit 'at asset/1 0 ; set asset/1 west'", "is done"))[1]
	c.file("before.json", c.tx(lost, "receipt "+id, "proof"))
	c.restartAfterApproval(stay[0])
	c.awaitWrites(1000) // The protocol has forgotten the proof by then.

	lost.kill()
	c.swap(lost, nil)
	c.tx(stay[0], "change remove m4 --signing-key="+filepath.Join(stay[1].dir, "signing.key"), "not signed by")
	west := c.admit("replace", "m4", stay)
	c.tx(west, "submit 'equal asset/1 west ; set asset/1 north'"+founders, "is done")
	centre := c.admit("add", "m5", stay)
	c.awaitWrites(50)
	c.approve("policies later.yaml", c.hostsNow()[1:])
	c.tx(stay[0], "change policies later.yaml --signing-key=OPERATOR_KEY", "already in effect")
	c.tx(stay[0], "change remove m4 --signing-key=OPERATOR_KEY", "names west")
	c.tx(stay[0], "submit set audited/1 x", "does not let this member")
	after := strings.Fields(c.tx(centre, "submit set audited/1 x"+today, "is done"))[1]
	c.audit(c.snapshot())

	c.file("history.json", c.tx(centre, "history", "changes"))
	c.file("fetched.json", c.tx(centre, "receipt "+id, "proof")) // It asks its peers.
	c.file("after.json", c.tx(stay[0], "receipt "+after, "proof"))
	for _, check := range []string{"before.json" + founders, "before.json --history=history.json" + today,
		"fetched.json" + founders, "fetched.json" + today, "after.json" + founders, "after.json" + today} {
		c.tx(centre, "receipt "+check, "is done")
	}
	c.tx(centre, "receipt before.json"+today, "add --history")
	c.tx(centre, "receipt "+id+today, "warning: The proof predates the given keys")
	c.tx(centre, "explain "+id, "set asset/1 west")

	c.restartAll()
	c.restoreRenamed()
}

// restartAfterApproval restarts a founder with policies that are not in force. It refuses them, or ignores them once it
// has approved them.
func (c *consortium) restartAfterApproval(h *host) {
	c.t.Helper()
	original, edited := h.bootstrap, []string{"--policies=" + filepath.Join(c.dir, "edited.yaml")}
	c.file("edited.yaml", strings.Replace(firstPolicies, "owner: true", "max: 1", 1))
	restart := func(flags []string) {
		h.kill()
		h.bootstrap = flags
		c.serve(h)
	}
	if restart(edited); !strings.Contains(c.awaitExit(h), "founding-policies.yaml is a copy") {
		c.t.Fatalf("%s does not refuse other policies: %s", h.name, h.lastLine())
	}
	restart(original)
	c.awaitReady(h)
	eventually(c.t, func(context.Context) string { // It must have reached all members.
		_, stderr, _ := c.try("althing tx change policies edited.yaml --signing-key=OPERATOR_KEY --url="+h.clientURL(),
			nil)
		if !strings.Contains(stderr, "1 of the 3 needed") {
			return stderr
		}
		return ""
	})
	replay := c.withdrawal(c.hostsNow()[1])
	restart(edited)
	c.awaitReady(h)
	replay()
	h.await("--policies is ignored")
	c.tx(h, "submit set asset/9 1", "refused: set asset/9: the policy for asset/* lets only the owner")
	c.tx(h, "config", "Approved by m1 (1 of 3)")
	h.bootstrap = original
}

// withdrawal sends a member a signed withdrawal. replay restarts the member, and requires that it refuses the same.
func (c *consortium) withdrawal(h *host) (replay func()) {
	config, err := c.txClient(h).Configuration(c.t.Context())
	c.check(err)
	key, err := signing.Load(filepath.Join(h.dir, "signing.key"))
	c.check(err)
	signed, err := (&governance.Approval{Cluster: config.Cluster, Era: config.Era, Replica: config.Replica,
		Issued: time.Now(), Change: governance.Change{Action: governance.Withdraw}}).Sign(key)
	c.check(err)
	body, err := json.Marshal(signed)
	c.check(err)
	send := func(want int) {
		eventually(c.t, func(ctx context.Context) string {
			q, err := http.NewRequestWithContext(ctx, http.MethodPost, h.clientURL()+"/tx/config",
				bytes.NewReader(body))
			c.check(err)
			q.SetBasicAuth("root", rootPassword)
			r, err := c.http.Do(q)
			if err != nil {
				return err.Error()
			}
			if r.Body.Close(); r.StatusCode == http.StatusServiceUnavailable {
				return r.Status
			} else if r.StatusCode != want {
				c.t.Fatalf("the withdrawal: want status %d, got %s", want, r.Status)
			}
			return ""
		})
	}
	send(http.StatusOK)
	return func() {
		h.kill()
		c.serve(h)
		c.awaitReady(h)
		send(http.StatusConflict)
	}
}

// restartAll kills all members under load. The founders return with the old policies, the new ones and none.
func (c *consortium) restartAll() {
	members := c.hostsNow()
	c.awaitWrites(300)
	for _, h := range members {
		h.kill()
	}
	c.stopLoad()
	members[1].bootstrap, members[2].bootstrap = []string{"--policies=" + filepath.Join(c.dir, "later.yaml")}, nil
	c.serve(members[0])
	eventually(c.t, func(ctx context.Context) string { // Alone, it can only use its own archive.
		_, stale, err := c.txClient(members[0]).Read(ctx, "total", api.ReadDefault)
		if err != nil || !strings.Contains(stale, "does not answer") {
			return fmt.Sprintf("a read without a quorum: %q, %v", stale, err)
		}
		return ""
	})
	c.tx(members[0], "get total --fresh", "althing: the answer may be stale")
	for _, id := range c.snapshot() {
		if parts := strings.Split(id, "."); parts[len(parts)-2] == "1" {
			_, err := c.txClient(members[0]).Receipt(c.t.Context(), id)
			c.check(err)
		}
	}
	for _, h := range members[1:] {
		c.serve(h)
	}
	for _, h := range members {
		c.awaitReady(h)
		c.tx(h, "config -o policies", laterPolicies)
	}
	c.audit(c.snapshot())
	c.tx(members[2], "submit set audited/2 x", "does not let this member")
}

// restoreRenamed restores a backup without m1, so that the replica IDs differ from the numbers in the policies.
func (c *consortium) restoreRenamed() {
	c.must("etcdctl snapshot save backup.db --endpoints="+c.other().clientURL(), nil)
	c.shutDown()
	next := c.plan(matrixMembers)
	next.swap(next.members[0], nil)
	for _, h := range next.members {
		h.bootstrap = nil
		c.must(fmt.Sprintf("althing restore backup.db --name=%s --data-dir=%s --initial-cluster=%s", h.name, h.dir,
			next.initialCluster()), nil)
	}
	for _, h := range next.members {
		next.newKey(h)
	}
	first := next.members[0]
	next.serve(first, "--policies="+filepath.Join(c.dir, "first.yaml"))
	if !strings.Contains(next.awaitExit(first), "start all members without --policies") {
		c.t.Fatalf("%s does not refuse the founders' policies: %s", first.name, first.lastLine())
	}
	for _, h := range next.members {
		next.serve(h)
	}
	for _, h := range next.members {
		next.awaitReady(h)
	}
	next.audit(c.snapshot())
	next.tx(next.members[0], "submit set audited/3 x", "does not let this member")
	next.tx(next.members[3], "submit set audited/3 x", "is done")
	next.tx(next.members[2], "submit 'at asset/2 0 ; set asset/2 west'", "is done")
	next.tx(next.members[2], "submit 'equal asset/2 west ; set asset/2 east'", "is done")
}

// TestConsortiumUpgradeAndChange upgrades a consortium of 0.2 except for a member that is lost, and replaces that.
func TestConsortiumUpgradeAndChange(t *testing.T) {
	old := released(t, release02)
	t.Parallel()
	c := newConsortium(t, old)
	stay, lost := c.hostsNow()[:3], c.members[3]
	c.awaitWrites(300)
	var id string
	for i, h := range stay {
		h.stop()
		h.binary = ""
		c.serve(h)
		c.awaitReady(h)
		if c.awaitWrites(20); i == 0 {
			c.tx(h, "get total", "runs an earlier release")
			c.tx(h, "change remove m4 --signing-key=OPERATOR_KEY", "member m2 runs an earlier release")
			id = strings.Fields(c.tx(lost, "submit set k v", "is done"))[1]
			c.file("before.json", c.tx(h, "receipt "+id, "proof"))
		}
	}
	lost.kill()
	c.swap(lost, nil)
	west := c.admit("replace", "m4", stay)
	c.awaitWrites(50)
	c.stopLoad()
	c.audit(c.snapshot())
	c.tx(west, "receipt before.json --member-keys=MEMBERS --history="+west.clientURL(), "transaction "+id)
	stay[0].stop()
	stay[0].binary = old
	if c.serve(stay[0]); !strings.Contains(c.awaitExit(stay[0]), "format 2") {
		t.Errorf("0.2 does not refuse the directory: %s", stay[0].lastLine())
	}
}
