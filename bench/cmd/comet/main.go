// Command comet is a member of a cluster of CometBFT that serves two calls of the etcd API: KV.Put
// submits a transaction and answers when it is committed, KV.Range finds nothing. So the clients that
// measure Althing can measure CometBFT. The transactions go straight into its mempool, and its
// application only counts them: neither its RPC server nor a store takes part.
//
// The flags are those of etcd that package api gives to each server. Nothing is secret here: a member's
// keys follow from its name, so that all members know those of the others.
package main

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	"github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/node"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	"github.com/cometbft/cometbft/proxy"
	"github.com/cometbft/cometbft/types"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/grpcserver"
)

// A member is one process of a cluster.
type member struct {
	name, dir, client, peers string
	tuned                    bool
}

func main() {
	var m member
	flag.StringVar(&m.name, "name", "", "")
	flag.StringVar(&m.dir, "data-dir", "", "")
	flag.StringVar(&m.client, "listen-client-urls", "", "")
	flag.StringVar(&m.peers, "initial-cluster", "", "")
	flag.BoolVar(&m.tuned, "tuned", false, "with settings for a low latency, not the defaults")
	for _, unused := range []string{"advertise-client-urls", "listen-peer-urls", "initial-advertise-peer-urls",
		"listen-metrics-urls", "initial-cluster-token", "initial-cluster-state", "log-level"} {
		flag.String(unused, "", "")
	}
	flag.Parse()
	if err := m.run(); err != nil {
		fmt.Fprintln(os.Stderr, "comet:", err)
		os.Exit(1)
	}
}

// run serves until an interrupt.
func (m *member) run() error {
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt)
	app := newCounter()
	n, err := m.node(app)
	if err != nil {
		return fmt.Errorf("make the node: %w", err)
	}
	if err := n.Start(); err != nil {
		return fmt.Errorf("start the node: %w", err)
	}
	at, err := url.Parse(m.client)
	if err != nil {
		return fmt.Errorf("read --listen-client-urls: %w", err)
	}
	l, err := net.Listen("tcp", at.Host)
	if err != nil {
		return errors.Join(err, n.Stop())
	}
	clients := grpcserver.New(grpcserver.Options{})
	pb.RegisterKVServer(clients, &keyValue{app: app, pool: n.Mempool()})
	ended := make(chan error, 1)
	go func() { ended <- clients.Serve(l) }()
	select {
	case <-interrupted:
		clients.Stop()
		<-ended
	case err = <-ended:
	}
	return errors.Join(err, n.Stop())
}

// node makes CometBFT's part of the member.
func (m *member) node(app *counter) (*node.Node, error) {
	c := config.DefaultConfig()
	if m.tuned {
		tune(c)
	}
	config.EnsureRoot(m.dir)
	c.SetRoot(m.dir)
	c.RPC.ListenAddress = "" // nobody asks there
	c.P2P.AllowDuplicateIP, c.P2P.AddrBookStrict = true, false
	genesis := &types.GenesisDoc{ChainID: "bench", GenesisTime: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	var others []string
	for one := range strings.SplitSeq(m.peers, ",") {
		name, peer, _ := strings.Cut(one, "=")
		at, err := url.Parse(peer)
		if err != nil {
			return nil, fmt.Errorf("read --initial-cluster: %w", err)
		}
		genesis.Validators = append(genesis.Validators,
			types.GenesisValidator{PubKey: validatorKey(name).PubKey(), Power: 1, Name: name})
		if name == m.name {
			c.P2P.ListenAddress = "tcp://" + at.Host
		} else {
			others = append(others, p2p.IDAddressString(nodeKey(name).ID(), at.Host))
		}
	}
	c.P2P.PersistentPeers = strings.Join(others, ",")
	if err := errors.Join(c.ValidateBasic(), genesis.ValidateAndComplete()); err != nil {
		return nil, err
	}
	validator := privval.NewFilePV(validatorKey(m.name), filepath.Join(m.dir, c.PrivValidatorKey),
		filepath.Join(m.dir, c.PrivValidatorState))
	return node.NewNode(c, validator, nodeKey(m.name), proxy.NewLocalClientCreator(app),
		func() (*types.GenesisDoc, error) { return genesis, nil }, config.DefaultDBProvider,
		node.DefaultMetricsProvider(c.Instrumentation),
		log.NewFilter(log.NewTMLogger(log.NewSyncWriter(os.Stderr)), log.AllowError()))
}

func validatorKey(name string) ed25519.PrivKey {
	return ed25519.GenPrivKeyFromSecret([]byte("validator " + name))
}

func nodeKey(name string) *p2p.NodeKey {
	return &p2p.NodeKey{PrivKey: ed25519.GenPrivKeyFromSecret([]byte("node " + name))}
}

// tune chooses what makes a small cluster on a fast network answer soon and carry much.
func tune(c *config.Config) {
	const bandwidth = 1 << 30 // in bytes a second: no limit here
	c.Consensus.TimeoutCommit, c.Consensus.SkipTimeoutCommit = 0, true
	c.Consensus.CreateEmptyBlocks = false // or blocks without transactions keep all members busy
	c.Consensus.PeerGossipSleepDuration = time.Millisecond
	c.P2P.FlushThrottleTimeout = time.Millisecond
	c.P2P.SendRate, c.P2P.RecvRate = bandwidth, bandwidth
	c.P2P.MaxPacketMsgPayloadSize = 64 << 10
	c.Mempool.Size, c.Mempool.CacheSize = 50_000, 100_000
	c.Mempool.Recheck = false
	c.TxIndex.Indexer = "null"
	c.Storage.DiscardABCIResponses = true
}
