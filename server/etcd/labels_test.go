package etcd

import (
	"strings"
	"testing"

	"althing/process"
	"althing/server/kv"
)

// A member that has gone down may come back with an earlier release, whatever it ran before.
func TestFirstLabelWaitsForAllMembersToBeUp(t *testing.T) {
	store, err := kv.Open(kv.Options{Dir: t.TempDir(), CacheBytes: 1 << 20, MemTableBytes: 1 << 20,
		Group:   process.Group{Voters: []process.ID{1, 2}},
		Members: []kv.Member{{Replica: 1, ID: 1}, {Replica: 2, ID: 0xb2}}})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	up := false
	r := &replica{Options: &Options{Store: store, Member: 1, Self: 1,
		WireVersions: func() map[process.ID]int { return map[process.ID]int{2: VersionLabels} },
		Connected:    func(id process.ID) bool { return id == 2 && up }}}
	if err := r.labelsObstacle(); err == nil || !strings.Contains(err.Error(), "b2") {
		t.Errorf("while a member is down: %v", err)
	}
	up = true
	if err := r.labelsObstacle(); err != nil {
		t.Errorf("while all members are up: %v", err)
	}
}
