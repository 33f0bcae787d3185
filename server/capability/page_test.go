package capability_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/protocol"
	"althing/server/capability"
)

var update = flag.Bool("update", false, "write docs/reference/capabilities.md")

const pageFile = "../../docs/reference/capabilities.md"

const pageHead = `# Capability matrix

Which procedure works in which deployment mode. [Operations](../operating/operations.md) describes the procedures.
` + "The members, `althing doctor` and `althing member` base their errors and their advice on this table.\n\n" +
	"<!-- Generated from server/capability: go test ./server/capability -update -->\n\n"

const pageFoot = `
## How it is tested

For each mode, an end-to-end test starts five members with TLS, client certificates and authentication. It runs
every procedure under a writer that uses all APIs of the mode, and then reads back every acknowledged write. It takes
the commands from what the members and the doctor print. A cell with "no" must be refused, and the commands in the
refusal must work.

    make matrix                  # all modes
    make matrix MODES=main       # raft, ranges, pbft, dynamo, pnyx and nakamoto-open, as in CI

The full-disk test uses a small tmpfs, so it needs root. With a protocol that may lose acknowledged writes when a
member fails, such as asynchronous primary-backup, the writer pauses while a member stops.
`

var cells = []struct {
	support     capability.Support
	word, means string
}{
	{capability.Yes, "yes", "works"},
	{capability.Signed, "signed", "works through [a proxy with an operator's key]" +
		"(../operating/byzantine.md#change-the-membership)"},
	{capability.Approved, "approved", "takes effect once [a quorum of the organisations has approved it]" +
		"(../operating/consortium.md#change-members-or-policies)"},
	{capability.Partial, "partial", "keeps only the store's keys of which the remaining member has a replica"},
	{capability.Ranged, "own ranges", "keeps the ranges of which the remaining member has a replica; if others are " +
		"missing, it [names them and needs a further flag](../operating/sharding.md#recover-from-quorum-loss)"},
	{capability.Vouched, "certified", "takes only a snapshot that [f+1 members have signed]" +
		"(../operating/byzantine.md#repair-of-a-damaged-store), or for which most miners have voted"},
	{capability.FourZones, "4 zones", "needs two thirds of the members, and so " +
		"[four zones, or three of equal size](../operating/zones.md#how-many-zones-and-members)"},
	{capability.FullBackups, "full backups", "[`--backup-url`](../operating/continuous-backup.md) uploads a full " +
		"backup in each interval, and no changes between them"},
	{capability.Unasked, "open", "miners [join, leave and move](../operating/open-network.md) without approval; the " +
		"member list keeps the founders"},
	{capability.IntoClosed, "closed", "the new cluster has fixed members, because a miner that joins could not " +
		"verify restored data"},
	{capability.Replayed, "replay", "computes the state again from the blocks of the chain"},
	{capability.No, "no", "refused. Instead of a membership change, create a new cluster from a fresh backup; " +
		"after the loss of the quorum, from the latest one"},
}

func page() string {
	var b strings.Builder
	b.WriteString(pageHead + "| mode |")
	for p := range capability.Procedures {
		fmt.Fprintf(&b, " %s |", p)
	}
	b.WriteString("\n|---|" + strings.Repeat("---|", int(capability.Procedures)) + "\n")
	words := make(map[capability.Support]string)
	for _, c := range cells {
		words[c.support] = c.word
	}
	for _, m := range capability.Modes {
		fmt.Fprintf(&b, "| `%s` |", m.Name)
		for _, cell := range m.Cells {
			fmt.Fprintf(&b, " %s |", words[cell])
		}
		b.WriteString("\n")
	}
	b.WriteString("\nA mode is a value of `--protocol`, except for `ranges` (`raft` with `--ranges`),\n" +
		"`ranges-clock` (the same with `--range-order=clock`) and `nakamoto-open` (`nakamoto` with `--open`).\n\n" +
		"| cell | meaning |\n|---|---|\n")
	for _, c := range cells {
		fmt.Fprintf(&b, "| %s | %s |\n", c.word, c.means)
	}
	return b.String() + pageFoot
}

// TestPage checks that the page in the docs is the one that the matrix gives.
func TestPage(t *testing.T) {
	if *update {
		if err := os.WriteFile(pageFile, []byte(page()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(pageFile); err != nil || string(got) != page() {
		t.Errorf("%s is outdated (%v): run go test ./server/capability -update", pageFile, err)
	}
}

// TestRows checks the matrix against the catalog of protocols.
func TestRows(t *testing.T) {
	for _, p := range protocol.All {
		served := p.Facts.Stores || p.Facts.Serves() && p.Facts.Replicas(1) > 0
		listed := slices.ContainsFunc(capability.Modes, func(m capability.Mode) bool { return m.Protocol == p.Name })
		if served != listed {
			t.Errorf("%s: served %v, but in the matrix %v", p.Name, served, listed)
		}
		if !served {
			continue
		}
		m := capability.Of(p.Name, false)
		for procedure, cell := range m.Cells[:capability.RollingRestart] {
			signed := cell == capability.Signed || cell == capability.Approved
			if cell != capability.No && signed != (p.Facts.Faults == process.Byzantine) {
				t.Errorf("%s: %s must be signed exactly if the protocol is Byzantine", p.Name,
					capability.Procedure(procedure))
			}
		}
		if (m.Cells[capability.StoreRepair] == capability.Vouched) != (p.Facts.Faults == process.Byzantine) {
			t.Errorf("%s: a snapshot must be certified exactly if the protocol is Byzantine", p.Name)
		}
		if m.ArchivesChanges() == (p.Facts.Stores || p.Facts.Loses || p.Facts.Seals) {
			t.Errorf("%s: changes can be archived exactly if a final log has all data", p.Name)
		}
		if m.Leaderless() != (p.Facts.Stores && p.Facts.Faults == process.Crash) {
			t.Errorf("%s: a mode is leaderless exactly if it has a crash fault-tolerant store", p.Name)
		}
	}
}

// TestAdvice checks that no advice names a procedure that its mode refuses, and that every refusal names a command.
func TestAdvice(t *testing.T) {
	commands := map[capability.Procedure]string{capability.Add: "member add", capability.Replace: "member replace",
		capability.ForceNewCluster: "--force-new-cluster"}
	var target capability.Target
	for _, m := range capability.Modes {
		all := []string{m.Grow(target), m.LostData(target), m.LostQuorum(target), m.LostAll(), m.NoSnapshot(target)}
		for p := range capability.Procedures {
			refusal := m.Refusal(p, target)
			if m.Supports(p) == strings.Contains(refusal, "`althing restore ") {
				t.Errorf("%s, %s: the refusal is %q", m.Name, p, refusal)
			}
			if changes := m.ChangeRefusal(p, target); m.IsOpen() && p <= capability.Move &&
				!strings.Contains(changes, "--join") {
				t.Errorf("%s, %s: a change of the member list is refused with %q", m.Name, p, changes)
			}
			all = append(all, refusal)
		}
		for p, command := range commands {
			if m.Cells[p] == capability.Approved {
				command = strings.Replace(command, "member", "tx change", 1)
			}
			if (m.Supports(p) && !m.IsOpen()) != strings.Contains(strings.Join(all, "\n"), command) {
				t.Errorf("%s: supports %s: %v, but the advice is %q", m.Name, p, m.Supports(p), all)
			}
		}
	}
}
