package multileader

import (
	"fmt"
	"strings"
	"testing"

	"althing/process"
)

// TestRestore: a token of the old group replaces what its client saw, and no write of the new group.
func TestRestore(t *testing.T) {
	old := newDesk(Siblings, process.Config{Self: 1}, 1)
	for i := range 3 {
		old.say(fmt.Sprintf("put large%d %s", i, strings.Repeat("x", chunkBytes)))
	}
	old.say("put deleted ")
	old.say("put k saved")
	frontier, backup := old.Frontier(), old.Backup()
	token := old.say("put k after the backup")

	var restorer Restorer
	if keys, err := backup.Chunks(restorer.Add); keys != 4 || err != nil {
		t.Fatal(keys, err)
	}
	restored := newDesk(restorer.Protocol(Siblings, []process.ID{1, 2}, 1000), process.Config{Self: 1}, 1, 2)
	if got := restored.say("get k"); !strings.HasSuffix(got, ` "saved"`) || !restored.Reached(frontier) {
		t.Errorf("after the restore: %s", got)
	}
	restored.say("set k {} new")
	restored.say("set k " + token + " late")
	if _, got, _ := strings.Cut(restored.say("get k"), " "); got != `"late" "new"` {
		t.Errorf("after a write with an old token: %s", got)
	}
	if old.Reached(restored.Frontier()) || old.Reached(nil) {
		t.Error("a replica claims writes that it lacks")
	}
	if _, err := backup.Chunks(restorer.Add); err == nil {
		t.Error("keys are accepted twice")
	}
}

// TestRestoreSkipsIdleMembers: a member may have made its first write after the backup, and one that joins the new
// group gets its ID.
func TestRestoreSkipsIdleMembers(t *testing.T) {
	var restorer Restorer
	if _, err := newDesk(Siblings, process.Config{Self: 1}, 1, 2).Backup().Chunks(restorer.Add); err != nil {
		t.Fatal(err)
	}
	restored := newDesk(restorer.Protocol(Siblings, []process.ID{1}, 1000), process.Config{Self: 1}, 1)
	if next, members := restored.seen.At(2)+1, restored.group.Members; next <= 1000 || len(members) != 1 {
		t.Errorf("the members are %v, and replica 2 would begin with write %d", members, next)
	}
}
