package core

import (
	"testing"

	"althing/process"
)

var three = map[string][]string{"b": {"http://b:1"}, "a": {"http://a:1"}, "c": {"http://c:2", "http://c:1"}}

// clusterNumber is that of the cluster which three found with the token "token".
const clusterNumber = 0xb32ed1abfaeb90

// All founders come to the same group, whatever order they were told in, and
// every release must: the numbers are what clusters are known by.
func TestFound(t *testing.T) {
	for i, name := range []string{"a", "b", "c"} {
		id, members, err := Found(name, "token", three)
		if err != nil {
			t.Fatal(err)
		}
		if id.Cluster != clusterNumber || id.Replica != process.ID(i+1) || id.Member != members[i].ID ||
			ReplicaOf(id.Member) != id.Replica || len(members) != 3 || members[i].Replica != id.Replica {
			t.Errorf("%s: %x, %+v, %+v", name, id.Cluster, id, members)
		}
	}
	id, _, err := Found("a", "another", three)
	if err != nil || id.Cluster == clusterNumber {
		t.Errorf("two tokens make one cluster: %v", err)
	}
	for name, founders := range map[string]map[string][]string{
		"nobody": nil, "not me": {"b": {"http://b:1"}}, "no URL": {"a": nil}, "no name": {"a": {"x"}, "": {"y"}},
	} {
		if _, _, err := Found("a", "token", founders); err == nil {
			t.Errorf("%s: founded", name)
		}
	}
}

func TestDigest(t *testing.T) {
	if digest("ab", "c") == digest("a", "bc") || digest("a") == digest("a", "") {
		t.Error("two lists have one digest")
	}
}

// TestChannel: members that would not count alike do not talk to one another.
func TestChannel(t *testing.T) {
	seen := map[uint64]Identity{}
	for _, id := range []Identity{
		{}, {Protocol: "vr"}, {Protocol: "multipaxos"}, {Variant: "4, 2"},
		{Protocol: "multipaxos", Variant: "4, 2"}, {Protocol: "multipaxos", Variant: "3, 3"},
	} {
		id.Cluster = clusterNumber
		c := id.channel()
		if other, ok := seen[c]; ok {
			t.Errorf("%+v and %+v have one channel", id, other)
		}
		seen[c] = id
	}
	if raft := (Identity{Cluster: clusterNumber, Protocol: "raft"}); raft.channel() != clusterNumber {
		t.Error("the channel of Raft has changed: releases no longer talk to one another")
	}
}
