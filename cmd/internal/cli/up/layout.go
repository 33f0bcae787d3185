package up

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/cmd/internal/cli/serve"
	"althing/cmd/internal/localcluster"
	"althing/internal/terminal"
	"althing/process"
	"althing/server/member"
)

// Layout returns the layout in the data directory, after checking that the flags agree with it. If there is none, it
// creates one.
func (u *Command) Layout() (*localcluster.Layout, error) {
	c, err := localcluster.LoadLayout(u.Data)
	if errors.Is(err, fs.ErrNotExist) {
		return u.newLayout()
	}
	if err != nil {
		return nil, err
	}
	if u.Nodes != 0 && u.Nodes != len(c.Members) {
		return nil, terminal.Wrong("nodes", u.Nodes,
			"%s holds a cluster of %d: use that number, or another --data", u.Data, len(c.Members))
	}
	if u.Client != "" && u.Client != c.Members[0].Client && !strings.HasSuffix(u.Client, ":0") {
		return nil, terminal.Wrong("client", u.Client,
			"%s holds a cluster at %s: use that address, or another --data", u.Data, c.Members[0].Client)
	}
	if u.Protocol != "" && u.Protocol != c.ProtocolName() {
		return nil, terminal.Wrong("protocol", u.Protocol,
			"%s holds a cluster with protocol %s: use that one, or another --data", u.Data, c.ProtocolName())
	}
	if u.BlockTime != 0 && u.BlockTime != c.BlockTime {
		return nil, terminal.Wrong("block-time", u.BlockTime, "%s holds a cluster with another block time: leave out "+
			"this flag, or use another --data", u.Data)
	}
	if u.InitialHashRate != 0 && u.InitialHashRate != cmp.Or(c.InitialHashRate, serve.DefaultHashRate) {
		return nil, terminal.Wrong("initial-hash-rate", u.InitialHashRate, "%s holds a cluster that began with "+
			"another value: leave out this flag, or use another --data", u.Data)
	}
	if u.Open && !c.Open {
		return nil, terminal.Wrong("open", true, "%s holds a closed cluster, which cannot be opened: leave out this "+
			"flag, or use another --data", u.Data)
	}
	if err := u.Choose(&u.Confirmations, u.Confirmations != 0, c.BlockTime != 0); err != nil {
		return nil, err
	}
	if u.Confirmations != 0 && c.BlockTime != 0 {
		c.Confirmations = u.Confirmations
	}
	if u.Quorums != nil && !slices.Equal(u.Quorums, c.Quorums) {
		return nil, terminal.Wrong("quorums", u.Quorums,
			"%s holds a cluster with other quorums: leave out this flag, or use another --data", u.Data)
	}
	if err := u.keepPolicies(false); err != nil {
		return nil, err
	}
	for _, m := range c.Members {
		own := filepath.Join(u.Data, m.Name, "member.json")
		if c.Founded && !m.Removed && !member.HasData(filepath.Dir(own)) {
			return nil, fmt.Errorf("%s is missing, and without its data %s could contradict its earlier votes: "+
				"bring the file back, or start a new cluster with another --data", own, m.Name)
		}
	}
	return c, nil
}

// newLayout assigns ports and keys to a new cluster, and saves its layout.
func (u *Command) newLayout() (*localcluster.Layout, error) {
	others, err := os.ReadDir(u.Data)
	if err != nil {
		return nil, err
	}
	if len(others) > 0 {
		return nil, terminal.Wrong("data", u.Data,
			"it contains %s but no cluster: use an empty directory", others[0].Name())
	}
	nodes, client := u.Nodes, u.Client
	if client == "" {
		client = "127.0.0.1:2379"
	}
	host, text, _ := net.SplitHostPort(client) // validate has checked it.
	port, _ := strconv.Atoi(text)
	c := localcluster.NewLayout()
	c.Protocol, c.Quorums = u.Protocol, u.Quorums
	p, err := serve.FindProtocol(c.ProtocolName())
	if err != nil {
		return nil, err
	}
	if nodes == 0 {
		nodes = max(defaultNodes, p.Facts.Replicas(1))
	}
	if _, err = c.Quorums.Apply(p, nodes); err != nil {
		return nil, err
	}
	if _, _, err = serve.WithPolicies(p, u.Policies, nil, nil); err != nil {
		return nil, err
	}
	if _, err = serve.WithInitialData(p, u.InitialData); err != nil {
		return nil, err
	}
	if err := u.checkBlocks(&p); err != nil {
		return nil, err
	}
	c.BlockTime, c.Confirmations, c.InitialHashRate, c.Open = u.BlockTime, u.Confirmations, u.InitialHashRate, u.Open
	count := 3 // ports of a member
	if process.Keeps(p) {
		count++
	}
	if err := c.AssignPorts(host, port, nodes, count); err != nil {
		return nil, err
	}
	if p.Facts.Faults == process.Byzantine {
		if err := c.CreateKeys(u.Data); err != nil {
			return nil, err
		}
	}
	if err := u.keepPolicies(true); err != nil {
		return nil, err
	}
	return c, c.Save(u.Data)
}

// checkBlocks validates the proof-of-work flags of a new cluster, and fills in their defaults.
func (u *Command) checkBlocks(p *process.Protocol) error {
	if err := u.Choose(&u.Confirmations, u.Confirmations != 0, p.Facts.Seals); err != nil {
		return err
	}
	if !p.Facts.Seals {
		if u.Open {
			return terminal.Wrong("open", true, "only nakamoto has open networks, and the protocol is %s", p.Name)
		}
		if u.InitialHashRate != 0 {
			return terminal.Wrong("initial-hash-rate", u.InitialHashRate,
				"only nakamoto mines blocks, and the protocol is %s", p.Name)
		}
		if u.BlockTime != 0 || u.Confirmations != 0 {
			return terminal.Wrong("block-time", u.BlockTime, "only nakamoto mines blocks, and the protocol is %s",
				p.Name)
		}
		return nil
	}
	if u.BlockTime == 0 {
		u.BlockTime = 2 * time.Second
	}
	if u.Confirmations == 0 {
		u.Confirmations = 6
	}
	return serve.CheckBlocks(u.BlockTime, u.Confirmations)
}

// The policies and the initial data of a cluster of althing up, in its directory.
const policiesFile, initialDataFile = "policies.yaml", "initial-data.jsonl"

// keepPolicies copies the policies and the initial data of a new cluster into its directory, and refuses others for one
// that exists.
func (u *Command) keepPolicies(isNew bool) error {
	if err := u.keepFile("policies", u.Policies, policiesFile, isNew); err != nil {
		return err
	}
	return u.keepFile("initial-data", u.InitialData, initialDataFile, isNew)
}

func (u *Command) keepFile(flag, file, as string, isNew bool) error {
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return terminal.Wrong(flag, file, "the file cannot be read: %v", err)
	}
	kept := filepath.Join(u.Data, as)
	if isNew {
		return member.WriteFile(kept, text)
	}
	if old, err := os.ReadFile(kept); errors.Is(err, fs.ErrNotExist) || err == nil && !bytes.Equal(old, text) {
		return terminal.Wrong(flag, file, "%s holds a cluster that was founded with other %s: leave out this flag, or "+
			"use another --data; althing tx change policies changes policies", u.Data,
			strings.ReplaceAll(flag, "-", " "))
	}
	return nil
}
