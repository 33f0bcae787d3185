package member

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

func TestIdentify(t *testing.T) {
	list := []*pb.Member{
		{ID: 0xaa0001, Name: "a", PeerURLs: []string{"http://a:1"}},
		{ID: 0xbb0007, PeerURLs: []string{"http://b:1", "http://b:2"}},
	}
	id, err := identify("b", []string{"http://b:2", "http://b:1"}, 9, list)
	if err != nil || id.Replica != 7 || id.Member != 0xbb0007 || id.Cluster != 9 || len(id.Peers) != 2 ||
		id.Peers[1] != "a:1" || id.Peers[7] != "b:1" {
		t.Errorf("%+v: %v", id, err)
	}
	for _, c := range []struct {
		urls    []string
		cluster uint64
		want    string
	}{
		{[]string{"http://a:1"}, 9, "has already run"},
		{[]string{"http://b:1"}, 9, "no member with this peer URL"}, // only one of its two
		{[]string{"http://c:1"}, 9, "the member list has http://a:1, http://b:1"},
		{nil, 9, "no member"},
		{[]string{"http://b:1", "http://b:2"}, 0, "no member"},
	} {
		if _, err := identify("x", c.urls, c.cluster, list); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v, want %q", c.urls, err, c.want)
		}
	}
}
