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

// A Layout describes the members of a local cluster. It is stored as JSON in the cluster's directory.
type Layout struct {
	Format  int      `json:"format"`
	Token   string   `json:"token"`
	Founded bool     `json:"founded"` // all members have been started
	Members []Member `json:"members"`
	// Protocol is "" for raft.
	Protocol string           `json:"protocol,omitempty"`
	Quorums  flagutil.Quorums `json:"quorums,omitempty"`
	// BlockTime, Confirmations and InitialHashRate are the flags of serve, for proof of work.
	BlockTime       time.Duration `json:"blockTime,omitempty"` // in nanoseconds
	Confirmations   int           `json:"confirmations,omitempty"`
	InitialHashRate uint32        `json:"initialHashRate,omitempty"`
	// Open says that further miners may join.
	Open bool `json:"open,omitempty"`
	// Keys are the public keys of the members as NAME=KEY, for Byzantine protocols.
	Keys []string `json:"keys,omitempty"`
	// Operator is the public key that belongs to OperatorKeyFile.
	Operator string `json:"operator,omitempty"`
}

// A Member has the name and the addresses of one member, each as host:port.
type Member struct {
	Name    string `json:"name"`
	Client  string `json:"client"`
	Peer    string `json:"peer"`
	Metrics string `json:"metrics"`
	Redis   string `json:"redis,omitempty"`   // if the protocol has that API
	Removed bool   `json:"removed,omitempty"` // from the cluster, so it is not started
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

// Save writes the layout to a directory, atomically.
func (c *Layout) Save(dir string) error {
	b, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return member.WriteFile(filepath.Join(dir, LayoutFile), append(b, '\n'))
}

// ProtocolName returns the name of the cluster's protocol.
func (c *Layout) ProtocolName() string { return cmp.Or(c.Protocol, raft.Protocol.Name) }

// AssignPorts adds nodes members, each with count consecutive free ports. The first member starts at port, and the
// others at multiples of PortStep above it, skipping those in use. With port 0, any free ports are taken.
func (c *Layout) AssignPorts(host string, port, nodes, count int) error {
	var held []net.Listener // They stay open until the end, so that no port is assigned twice.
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

// CreateKeys creates the signing keys of the members and of an operator, and records their public keys.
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

// listenOnPorts listens on count consecutive ports, or on any free ones if port is 0.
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
