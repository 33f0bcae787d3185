package sandbox

import (
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// A Network connects nodes through a bridge. Only the runner can create one.
type Network struct {
	Nodes    []*Node
	filtered bool // Drop has installed rules.
}

// NewNetwork creates a node for each host, whose processes write to the log with the same index. dir is a directory
// for the file that replaces /etc/hosts.
func NewNetwork(hosts []Host, logs []io.Writer, dir string) (*Network, error) {
	if os.Getpid() != 1 {
		return nil, errors.New("a network can be created only inside the sandbox")
	}
	if err := mountHosts(hosts, filepath.Join(dir, "hosts")); err != nil {
		return nil, denied("replace /etc/hosts", err)
	}
	bridge := &netlink.Bridge{LinkAttrs: netlink.LinkAttrs{Name: "br0"}}
	if err := netlink.LinkAdd(bridge); err != nil {
		return nil, fmt.Errorf("create a bridge, which needs the kernel module bridge: %w", err)
	}
	first := hosts[0].Address
	if err := configure(bridge.Name, first[:strings.LastIndexByte(first, '.')]+".1"); err != nil {
		return nil, fmt.Errorf("configure the bridge: %w", err)
	}
	w := new(Network)
	for i, h := range hosts {
		n := new(Node)
		w.Nodes = append(w.Nodes, n)
		err := n.connect(bridge, i, h.Address)
		if err == nil {
			err = n.startAgent(identity{h.Name, !strings.HasPrefix(dir, "/dev/shm/")}, logs[i])
		}
		if err != nil {
			w.Close()
			return nil, fmt.Errorf("create the namespaces of %s: %w", h.Name, err)
		}
	}
	return w, nil
}

// Close ends all nodes.
func (w *Network) Close() {
	for _, n := range w.Nodes {
		n.Close()
	}
}

// mountHosts makes the names of the nodes resolve, in the runner's mount namespace and in those that derive from it.
func mountHosts(hosts []Host, file string) error {
	text := "127.0.0.1 localhost\n::1 localhost\n"
	for _, h := range hosts {
		text += h.Address + " " + h.Name + "\n"
	}
	if err := errors.Join(os.WriteFile(file, []byte(text), 0o644), os.Chmod(file, 0o644)); err != nil {
		return err
	}
	return unix.Mount(file, "/etc/hosts", "", unix.MS_BIND, "")
}

// hardwareAddress returns the locally administered MAC address of a node.
func hardwareAddress(node int) net.HardwareAddr { return net.HardwareAddr{2, 0, 0, 0, 1, byte(node)} }

// connect creates the node's network namespace, and a veth pair between it and the bridge.
func (n *Node) connect(bridge *netlink.Bridge, index int, address string) error {
	err := onThread(func() (err error) {
		if err = unix.Unshare(unix.CLONE_NEWNET); err == nil {
			n.network, err = netns.GetFromPath("/proc/thread-self/ns/net")
		}
		return err
	})
	if err != nil {
		return err
	}
	veth := netlink.NewVeth(netlink.NewLinkAttrs())
	veth.Name, veth.MasterIndex, veth.Flags = fmt.Sprint("veth", index), bridge.Index, net.FlagUp
	veth.PeerName, veth.PeerHardwareAddr, veth.PeerNamespace = "eth0", hardwareAddress(index), netlink.NsFd(n.network)
	if err := netlink.LinkAdd(veth); err != nil {
		return fmt.Errorf("create a link, which needs the kernel module veth: %w", err)
	}
	return n.InNetwork(func() error { return configure("eth0", address) })
}

// configure brings up the loopback interface and another one, in the network namespace of the thread.
func configure(name, address string) error {
	loopback, err := netlink.LinkByName("lo")
	if err != nil {
		return err
	}
	link, err := netlink.LinkByName(name)
	if err != nil {
		return err
	}
	subnet := &net.IPNet{IP: net.ParseIP(address), Mask: net.CIDRMask(24, 32)}
	return errors.Join(netlink.LinkSetUp(loopback), netlink.AddrAdd(link, &netlink.Addr{IPNet: subnet}),
		netlink.LinkSetUp(link))
}

// Drop replaces all packet filters. Each node filters its input by the sender's MAC address, which also covers IPv6
// and virtual addresses. ARP passes, so a partition is silent: senders get no "host unreachable".
func (w *Network) Drop(drops []Drop) error {
	if len(drops) == 0 && !w.filtered {
		return nil
	}
	w.filtered = true
	for to, n := range w.Nodes {
		c, err := nftables.New(nftables.WithNetNSFd(int(n.network)))
		if err != nil {
			return err
		}
		table := c.AddTable(&nftables.Table{Family: nftables.TableFamilyINet, Name: "althing"})
		chain := c.AddChain(&nftables.Chain{Name: "faults", Table: table, Type: nftables.ChainTypeFilter,
			Hooknum: nftables.ChainHookPrerouting, Priority: nftables.ChainPriorityRaw})
		c.FlushChain(chain)
		for _, d := range drops {
			if d.To == to {
				c.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: d.rule()})
			}
		}
		if err := c.Flush(); err != nil {
			return fmt.Errorf("install a packet filter, which needs the kernel module nf_tables: %w", err)
		}
	}
	return nil
}

func (d Drop) rule() []expr.Any {
	const sourceOffset = 6 // in an Ethernet header
	source := hardwareAddress(d.From)
	rule := []expr.Any{
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseLLHeader, Offset: sourceOffset, Len: uint32(len(source))},
		&expr.Cmp{Register: 1, Op: expr.CmpOpEq, Data: source},
	}
	if d.Percent < 100 { // Registers compare as big-endian numbers. A random one is uniform in any byte order.
		threshold := binaryutil.BigEndian.PutUint32(uint32(math.MaxUint32 / 100 * uint64(d.Percent)))
		rule = append(rule, &expr.Meta{Register: 1, Key: expr.MetaKeyPRANDOM},
			&expr.Cmp{Register: 1, Op: expr.CmpOpLt, Data: threshold})
	}
	return append(rule, &expr.Verdict{Kind: expr.VerdictDrop})
}
