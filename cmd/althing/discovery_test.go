package main

import (
	"testing"

	"althing/internal/freeport"
)

// TestDiscoveryToken: members find each other in the store of another cluster, which says how many there are.
func TestDiscoveryToken(t *testing.T) {
	registry := freeport.Addr(t)
	launch(t, serveAt(t, "--listen-client-urls=http://"+registry, "--listen-metrics-urls=")...)
	c := dial(t, registry)
	put(t, c, "/_etcd/registry/t/_config/size", "2")
	var clients []string
	member := func(name string) *program {
		client, peer := freeport.Addr(t), freeport.Addr(t)
		clients = append(clients, client)
		return launchAs(t, "etcd", "--name="+name, "--data-dir="+t.TempDir(), "--listen-client-urls=http://"+client,
			"--advertise-client-urls=http://"+client, "--listen-peer-urls=http://"+peer,
			"--initial-advertise-peer-urls=http://"+peer, "--discovery-token=t",
			"--discovery-endpoints=http://"+registry)
	}
	a, b := member("a"), member("b")
	a.await(t, "ready to serve client requests", 1)
	b.await(t, "ready to serve client requests", 1)
	put(t, dial(t, clients[0]), "k", "v")
	holds(t, dial(t, clients[1]), "k", "v")
	late := member("c")
	late.await(t, "already has its 2 members", 1)
}
