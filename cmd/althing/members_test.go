package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/cmd/internal/instance"
	"althing/cmd/internal/localcluster"
	"althing/internal/freeport"
	"althing/internal/signing"
)

// A member is added to a Byzantine cluster, and an old one removed, while clients write. Only an operator can do that.
func TestMembersChangeWhereSomeMayLie(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	up := launch(t, "up", "--processes", "--data", data, "--nodes=4", "--protocol=pbft",
		fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 50)))
	up.await(t, `Ready after`, 1)
	at := endpoints(t, data)
	var c localcluster.Layout
	b, err := os.ReadFile(filepath.Join(data, localcluster.LayoutFile))
	if err == nil {
		err = json.Unmarshal(b, &c)
	}
	if err != nil {
		t.Fatal(err)
	}
	through := func(operator string) *clientv3.Client {
		listen := freeport.Addr(t)
		launch(t, "proxy", "--endpoints="+strings.Join(at, ","), "--listen="+listen, "--operator-key="+operator).
			await(t, `Serving the etcd API`, 1)
		return dial(t, listen)
	}
	own := filepath.Join(dir, "n5")
	if err := os.Mkdir(own, 0o700); err != nil {
		t.Fatal(err)
	}
	key, err := signing.Create(filepath.Join(own, instance.SigningKeyFile))
	if err != nil {
		t.Fatal(err)
	}
	client, peer := freeport.Addr(t), freeport.Addr(t)
	url := fmt.Sprintf("http://%s@%s", key, peer)

	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	refuses := func(what string, c *clientv3.Client, url, why string) {
		t.Helper()
		if _, err := c.MemberAdd(ctx, []string{url}); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v", what, err)
		}
	}
	refuses("a member alone", dial(t, at[0]), url, "--operator-key")
	stranger := filepath.Join(dir, "stranger.key")
	if _, err := signing.Create(stranger); err != nil {
		t.Fatal(err)
	}
	refuses("a stranger", through(stranger), url, "does not know the operator")
	operator := through(filepath.Join(data, localcluster.OperatorKeyFile))
	refuses("a member without a key", operator, "http://"+peer, "KEY@")

	w := beginWrites(t, at[1:]) // n1 is going to leave
	w.progress(t, "writes begin")
	added, err := operator.MemberAdd(ctx, []string{url})
	if err != nil {
		t.Fatal(err)
	}
	w.progress(t, "writes go on before the new member has started")
	var founders []string
	for _, m := range c.Members {
		founders = append(founders, m.Name+"=http://"+m.Peer)
	}
	flags := []string{"serve", "--name=n5", "--data-dir=" + own, "--protocol=pbft",
		"--listen-client-urls=http://" + client, "--listen-peer-urls=http://" + peer,
		"--initial-advertise-peer-urls=" + url,
		"--initial-cluster=" + strings.Join(founders, ",") + ",n5=" + url, "--initial-cluster-state=existing",
		"--member-keys=" + strings.Join(c.Keys, ","), "--operator-keys=" + c.Operator}
	joined := launch(t, flags...)
	holds(t, dial(t, client), "0/0", "0/0")
	first := added.Members[0]
	if _, err := operator.MemberRemove(ctx, first.ID); err != nil {
		t.Fatal(err)
	}
	w.progress(t, "writes go on without n1")
	kill(t, joined)
	w.progress(t, "writes go on without the new member")
	launch(t, flags...)
	holds(t, dial(t, client), "0/0", "0/0")
	w.end()
	w.check(t, client)
	list, err := operator.MemberList(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if n := len(list.Members); n != 4 || isListed(list.Members, first.ID) || !isListed(list.Members, added.Member.ID) {
		t.Errorf("%d members: %v", n, list.Members)
	}
}

func isListed(members []*pb.Member, id uint64) bool {
	for _, m := range members {
		if m.ID == id {
			return true
		}
	}
	return false
}
