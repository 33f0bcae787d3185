// Command dragonboat is a member of dragonboat for package durable. It is a module of its own, because it needs an
// older Pebble than CometBFT does.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/statemachine"

	"althing/bench/durable"
)

const (
	shard    = 1
	patience = 20 * time.Second
)

func main() {
	system, id, dir := flag.String("system", "", "the name in the table"), flag.Uint64("id", 0, "of the member"),
		flag.String("dir", "", "for its files")
	flag.Parse()
	if err := run(*id, *dir, *system == durable.DragonboatTan); err != nil {
		log.Fatal(err)
	}
}

func run(id uint64, dir string, useTan bool) error {
	l, err := net.Listen("tcp", "127.0.0.1:0") // dragonboat takes only an address.
	if err != nil {
		return err
	}
	c := config.NodeHostConfig{NodeHostDir: dir, RTTMillisecond: 10, RaftAddress: l.Addr().String()}
	if useTan {
		c.Expert.LogDBFactory = tan.Factory
	}
	if err := l.Close(); err != nil {
		return err
	}
	host, err := dragonboat.NewNodeHost(c)
	if err != nil {
		return err
	}
	defer host.Close()
	session := host.GetNoOPSession(shard) // It is faster than a real one, and does not deduplicate.
	// One deadline for all proposals saves each the cost of its own.
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	return durable.Serve(durable.Peer{
		Addr: c.RaftAddress,
		Join: func(peers []string) error { return join(host, id, peers) },
		Propose: func(cmd []byte) error {
			_, err := host.SyncPropose(ctx, session, cmd)
			return err
		},
	}, os.Stdin, os.Stdout)
}

// join starts the replica. The first member waits until it leads.
func join(host *dragonboat.NodeHost, id uint64, peers []string) error {
	members := make(map[uint64]dragonboat.Target)
	for i, address := range peers {
		members[uint64(i+1)] = address
	}
	err := host.StartReplica(members, false, func(uint64, uint64) statemachine.IStateMachine { return new(count) },
		config.Config{ReplicaID: id, ShardID: shard, HeartbeatRTT: 10, ElectionRTT: 100, CheckQuorum: true,
			SnapshotEntries: 100_000, CompactionOverhead: 10_240})
	if err != nil || id != 1 {
		return err
	}
	for began := time.Now(); time.Since(began) < patience; time.Sleep(100 * time.Millisecond) {
		if leader, _, known, _ := host.GetLeaderID(shard); known && leader == id {
			return nil
		} else if known {
			_ = host.RequestLeaderTransfer(shard, id) // It is asked again.
		}
	}
	return errors.New("member 1 does not lead")
}

// count counts commands, like the machines of the other systems.
type count uint64

func (c *count) Update(statemachine.Entry) (statemachine.Result, error) {
	*c++
	return statemachine.Result{}, nil
}

func (c *count) Lookup(any) (any, error) { return *c, nil }
func (*count) Close() error              { return nil }

func (c *count) SaveSnapshot(w io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{}) error {
	_, err := fmt.Fprintln(w, *c)
	return err
}

func (c *count) RecoverFromSnapshot(r io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{}) error {
	_, err := fmt.Fscan(r, c)
	return err
}
