package cluster

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/capability"
	"althing/server/member"
	"althing/server/mode/dynamo"
)

// TestRemoveWithoutHandoff: a Dynamo member that runs, but is partitioned from the leader, may hold the only replicas
// of acknowledged writes. Its removal would drop them.
func TestRemoveWithoutHandoff(t *testing.T) {
	for _, c := range []struct {
		protocol        string
		runs, reached   bool
		refusal, notice string
	}{
		{"dynamo", true, true, "", ""},
		{"dynamo", true, false, "leader n1 cannot reach it", ""},
		{"multileader", true, false, "leader n1 cannot reach it", ""},
		{"dynamo", false, false, "", "without handoff"},
		{"raft", true, false, "", ""},
	} {
		serve := func(name string) *httptest.Server {
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				var answer any = member.Waiting{Member: name, Leader: "n1"}
				if r.URL.Path == dynamo.RingPath {
					answer = dynamo.Ring{Members: []dynamo.RingMember{{ID: "1", Reached: true},
						{ID: "2", Reached: c.reached}}}
				}
				_ = json.NewEncoder(w).Encode(answer)
			}))
			t.Cleanup(s.Close)
			return s
		}
		leader, other := serve("n1"), serve("n2")
		if !c.runs {
			other.Close()
		}
		var notice strings.Builder
		client := memberClient{memberFlags: &memberFlags{Endpoints: []string{leader.URL}}, progress: &notice,
			mode: capability.Of(c.protocol, false), members: []*pb.Member{
				{ID: 1, Name: "n1", ClientURLs: []string{leader.URL}},
				{ID: 2, Name: "n2", ClientURLs: []string{other.URL}}}}
		refusal := ""
		if err := client.checkHandoff(t.Context(), client.members[1]); err != nil {
			refusal = err.Error()
		}
		for _, text := range [][2]string{{refusal, c.refusal}, {notice.String(), c.notice}} {
			if got, want := text[0], text[1]; !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%+v: %q", c, got)
			}
		}
	}
}
