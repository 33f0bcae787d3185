package localcluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/instance"
	"althing/cmd/internal/listen"
	"althing/internal/signing"
	"althing/protocol/raft"
	"althing/server/member"
)

const (
	// LayoutFile holds the layout, in the directory of a cluster.
	LayoutFile = "cluster.json"
	// OperatorKeyFile holds the private key that may change the members of a Byzantine cluster.
	OperatorKeyFile = "operator.key"
	// MaxMembers bounds a cluster: more members on one machine show nothing new.
	MaxMembers = 15
	// PortStep is the distance between the client ports of two members. A member's other ports follow its client port.
	PortStep = 10

	layoutFormat = 1
	// maxPortTries bounds the search for free ports.
	maxPortTries = 100
)

// A Layout is the description that up keeps in the cluster's directory.
type Layout struct {
	Format  int      `json:"format"`
	Token   string   `json:"token"`
	Founded bool     `json:"founded"` // all members have been started
	Members []Member `json:"members"`
	// Protocol is what they speak; "" is raft.
	Protocol string           `json:"protocol,omitempty"`
	Quorums  flagutil.Quorums `json:"quorums,omitempty"`
	// BlockTime and Confirmations are those of serve, where members seal blocks.
	BlockTime     time.Duration `json:"blockTime,omitempty"` // in nanoseconds
	Confirmations int           `json:"confirmations,omitempty"`
	// Keys are the public keys of the members, where they sign: NAME=KEY.
	Keys []string `json:"keys,omitempty"`
	// Operator is the public key of the one in operatorFile, who may change the members.
	Operator string `json:"operator,omitempty"`
}

// A Member has the addresses of a member on this machine.
type Member struct {
	Name    string `json:"name"`
	Client  string `json:"client"` // host:port, like the others
	Peer    string `json:"peer"`
	Metrics string `json:"metrics"`
	Redis   string `json:"redis,omitempty"` // if the protocol has that API
}

// NewLayout returns a layout with a fresh cluster token and no members.
func NewLayout() *Layout {
	return &Layout{Format: layoutFormat, Token: "up-" + strconv.FormatInt(time.Now().UnixNano(), 36)}
}

// LoadLayout reads the layout in a directory. The error is fs.ErrNotExist if there is none.
func LoadLayout(dir string) (*Layout, error) {
	name := filepath.Join(dir, LayoutFile)
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	c := new(Layout)
	if err := json.Unmarshal(b, c); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if c.Format != layoutFormat || len(c.Members) == 0 || len(c.Members) > MaxMembers {
		return nil, fmt.Errorf("read %s: expected format %d and 1 to %d members", name, layoutFormat, MaxMembers)
	}
	return c, nil
}

func (c *Layout) Save(dir string) error {
	b, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return member.WriteFile(filepath.Join(dir, LayoutFile), append(b, '\n'))
}

func (c *Layout) ProtocolName() string { return cmp.Or(c.Protocol, raft.Protocol.Name) }

// place finds free ports for so many members.
func (c *Layout) AssignPorts(host string, port, nodes, count int) error {
	var held []net.Listener // until all are found, so that none is found twice
	defer func() {
		for _, l := range held {
			l.Close()
		}
	}()
	for tries := 0; len(c.Members) < nodes; tries++ {
		ls, err := listenOnPorts(host, port, count)
		held = append(held, ls...)
		switch first := len(c.Members) == 0; {
		case err == nil:
			m := Member{Name: fmt.Sprintf("n%d", len(c.Members)+1),
				Client: ls[0].Addr().String(), Peer: ls[1].Addr().String(), Metrics: ls[2].Addr().String()}
			if count > 3 {
				m.Redis = ls[3].Addr().String()
			}
			c.Members = append(c.Members, m)
		case first || tries >= maxPortTries:
			return err
		}
		if port != 0 {
			port += PortStep
		}
	}
	return nil
}

// makeKeys gives each member a key to sign with.
func (c *Layout) CreateKeys(dir string) error {
	for _, m := range c.Members {
		own := filepath.Join(dir, m.Name)
		if err := os.Mkdir(own, 0o700); err != nil {
			return err
		}
		k, err := signing.Create(filepath.Join(own, instance.SigningKeyFile))
		if err != nil {
			return err
		}
		c.Keys = append(c.Keys, m.Name+"="+k.String())
	}
	k, err := signing.Create(filepath.Join(dir, OperatorKeyFile))
	c.Operator = k.String()
	return err
}

// listenOnPorts listens on a port and those after it, count in all; on any if it is 0.
func listenOnPorts(host string, port, count int) (ls []net.Listener, err error) {
	for i := range count {
		p := port
		if p != 0 {
			p += i
		}
		l, err := listen.Options{}.Listen("client", &url.URL{Host: net.JoinHostPort(host, strconv.Itoa(p))})
		if err != nil {
			return ls, err
		}
		ls = append(ls, l)
	}
	return ls, nil
}
