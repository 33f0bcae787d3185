package etcd_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/etcd"
)

// Gets that share rounds see every put that was answered before they began, at any member.
func TestGetsInRounds(t *testing.T) {
	c := newCluster(t, 3, etcd.Limits{})
	writer, reader := c.dial(c.leader()), c.dial(c.follower())
	var clients sync.WaitGroup
	for i := range 32 {
		clients.Go(func() {
			key := fmt.Sprint("k", i)
			for n := range 20 {
				want := fmt.Sprint(n)
				_, err := writer.Put(testContext(t), key, want)
				r, failed := reader.Get(testContext(t), key)
				if err != nil || failed != nil || r.Count != 1 || string(r.Kvs[0].Value) != want {
					t.Errorf("after put %s of %s (%v): %v, %v", want, key, err, r, failed)
					return
				}
			}
		})
	}
	clients.Wait()
}

// A member that is cut off has the key in memory, and must not answer with it. Gets that outlast their round are
// answered when it is back.
func TestGetsOfAMemberThatIsCutOff(t *testing.T) {
	c := newCluster(t, 3, etcd.Limits{})
	writer, behind := c.dial(c.leader()), c.follower()
	reader := c.dial(behind)
	put(t, writer, "k", "old")
	get(t, reader, "k")
	c.cut(behind)
	put(t, writer, "k", "new")
	patient := ask(func() (*clientv3.GetResponse, error) { return reader.Get(testContext(t), "k") })
	short, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if r, err := reader.Get(short, "k"); err == nil {
		t.Errorf("a member that is cut off answers %s", values(r))
	}
	if r := get(t, reader, "k", clientv3.WithSerializable()); string(r.Kvs[0].Value) != "old" {
		t.Errorf("its serializable get has %s", values(r))
	}
	c.heal(behind)
	if r := <-patient; r.err != nil || string(r.value.Kvs[0].Value) != "new" {
		t.Errorf("the get that waited: %v, %v", r.value, r.err)
	}
}
