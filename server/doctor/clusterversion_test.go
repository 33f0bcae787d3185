package doctor

import (
	"strings"
	"testing"
)

func TestClusterVersion(t *testing.T) {
	const pending = "althing_cluster_version 0\nalthing_cluster_version_missing_votes{server_id=\"1\"} 1\n"
	all := Examine(of(t, "", pending, pending))
	if len(all) != 1 || all[0].Check != "cluster-version" || !strings.Contains(all[0].Text, "votes of n1 are") {
		t.Errorf("during an upgrade: %+v", all)
	}
	const done = "althing_cluster_version 1\n"
	if all := Examine(of(t, done, done, done)); len(all) != 0 {
		t.Errorf("after the upgrade: %+v", all)
	}
}
