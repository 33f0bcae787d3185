package pow

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"

	"althing/internal/printable"
	"althing/internal/tlsconfig"
	"althing/retry"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node/transport"
	"althing/server/overlay"
)

// NetworkPath is where a node of an open network serves its invitation over HTTP.
const NetworkPath = "/network"

// maxInvitation bounds what is read at NetworkPath.
const maxInvitation = 2 * maxNetworkBytes

// An invitation is what a node tells anybody who wants to join. Its JSON form is a wire format.
type invitation struct {
	ID      string          `json:"id"` // for people; a joiner computes it
	Network json.RawMessage `json:"network"`
	Listen  string          `json:"listen"` // the sender's peer address
	Peers   []string        `json:"peers"`  // those of other nodes
}

// ErrClosed says that a URL leads to something other than a node of an open network.
var ErrClosed = errors.New("it answers, but belongs to no open network. Only a chain that was founded with --open " +
	"takes new miners; the members of any other chain are fixed")

// A Contact asks running nodes for their network.
type Contact struct {
	core.Env
	URLs               []string // client or peer URLs
	ClientTLS, PeerTLS tlsconfig.Files
	// Network, unless it is 0, is the ID of the only network that is accepted.
	Network uint64
}

// Join returns the description of the network, and addresses of its nodes. It retries for a while if no URL answers.
func (c *Contact) Join(ctx context.Context) (n *Network, seeds []overlay.Seed, err error) {
	err = retry.Do(ctx, retry.Consensus, rand.Float64, func(ctx context.Context) (err error) {
		n, seeds, err = c.ask(ctx)
		return err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("join through %s: %w", strings.Join(c.URLs, ","), err)
	}
	return n, seeds, nil
}

// A reply is the outcome of one request for an invitation.
type reply struct {
	network *Network
	seeds   []overlay.Seed
	err     error
	final   bool // a node has answered, so asking again does not help
}

// ask asks all URLs at once. Their answers must agree, because the first one could come from an impostor.
func (c *Contact) ask(ctx context.Context) (n *Network, seeds []overlay.Seed, err error) {
	replies := make([]chan reply, len(c.URLs))
	for i, u := range c.URLs {
		replies[i] = make(chan reply, 1)
		go func() { replies[i] <- c.askURL(ctx, u) }()
	}
	var failures []error
	var conflict error
	final := true
	for i, u := range c.URLs {
		switch r := <-replies[i]; {
		case r.err != nil:
			failures, final = append(failures, fmt.Errorf("%s: %w", u, r.err)), final && r.final
		case n != nil && n.ID() != r.network.ID():
			conflict = fmt.Errorf("%s: it belongs to network %v, and an earlier URL to %v: choose one with "+
				"--network-id", u, r.network, n)
		default:
			n, seeds = r.network, append(seeds, r.seeds...)
		}
	}
	switch {
	case conflict != nil:
		return nil, nil, retry.Permanent(conflict)
	case n != nil:
		return n, seeds, nil
	case final:
		return nil, nil, retry.Permanent(errors.Join(failures...))
	}
	return nil, nil, errors.Join(failures...)
}

// askURL tries a URL as a peer URL and as a client URL at once, since either kind of port may just wait for the other
// protocol's request to end.
func (c *Contact) askURL(ctx context.Context, raw string) reply {
	u, err := url.Parse(raw)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return reply{err: errors.New("expected http://HOST:PORT or https://HOST:PORT"), final: true}
	}
	ctx, cancel := context.WithTimeout(ctx, core.AskTimeout)
	defer cancel()
	replies := make(chan reply, 2)
	go func() { replies <- c.askPeerPort(ctx, u) }()
	go func() { replies <- c.askClientPort(ctx, u) }()
	first := <-replies
	if first.final {
		cancel()
		<-replies
		return first
	}
	second := <-replies
	if !second.final {
		second.err = fmt.Errorf("no miner answers (%w; %w)", first.err, second.err)
	}
	return second
}

func (c *Contact) askPeerPort(ctx context.Context, u *url.URL) reply {
	config, err := c.PeerTLS.Server()
	if err != nil {
		return reply{err: err, final: true}
	}
	d := &notingDialer{Env: c.Env}
	b, err := transport.AskVia(ctx, d.dial, u.Host, config)
	var answer deploy.Introduction
	if err == nil {
		err = json.Unmarshal(b, &answer)
	}
	switch {
	case err != nil && u.Scheme == "https" && config == nil:
		return reply{err: errors.New("as a peer URL: it needs --peer-cert-file and --peer-key-file")}
	case err != nil:
		return reply{err: fmt.Errorf("as a peer URL: %s", printable.String(err.Error()))}
	case answer.Invitation == nil:
		return reply{err: ErrClosed, final: true}
	}
	r := c.accept(answer.Invitation, u.Hostname(), d.remote)
	r.seeds = append([]overlay.Seed{{Address: u.Host}}, r.seeds...)
	return r
}

func (c *Contact) askClientPort(ctx context.Context, u *url.URL) reply {
	config, err := c.ClientTLS.Client()
	if err != nil {
		return reply{err: err, final: true}
	}
	d := &notingDialer{Env: c.Env}
	code, b, err := get(ctx, d.dial, u.Scheme+"://"+u.Host+NetworkPath, config)
	switch {
	case err != nil:
		return reply{err: fmt.Errorf("as a client URL: %s", printable.String(err.Error()))}
	case code == http.StatusNotFound:
		return reply{err: ErrClosed, final: true}
	case code != http.StatusOK:
		return reply{err: fmt.Errorf("as a client URL: status %d, %.80q", code, strings.TrimSpace(string(b)))}
	}
	return c.accept(b, u.Hostname(), d.remote)
}

// A notingDialer records the IP address that its one connection leads to. A host name does not show whether a node may
// tell private addresses.
type notingDialer struct {
	core.Env
	remote string
}

func (d *notingDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := d.DialContext(ctx, network, address)
	if err == nil {
		d.remote, _, _ = net.SplitHostPort(conn.RemoteAddr().String())
	}
	return conn, err
}

// get makes an HTTP request. It follows no redirect, which could lead anywhere.
func get(ctx context.Context, dial transport.Dial, at string, config *tls.Config) (code int, body []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return 0, nil, err
	}
	client := &http.Transport{TLSClientConfig: config, DialContext: dial, DisableKeepAlives: true}
	answer, err := client.RoundTrip(request)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	body, err = io.ReadAll(io.LimitReader(answer.Body, maxInvitation))
	return answer.StatusCode, body, err
}

// accept validates the invitation of the node at a host, which has the IP address remote.
func (c *Contact) accept(b []byte, host, remote string) reply {
	var in invitation
	if json.Unmarshal(b, &in) != nil || in.Network == nil {
		return reply{err: ErrClosed, final: true}
	}
	n, err := parseNetwork(in.Network)
	if err == nil && c.Network != 0 && n.ID() != c.Network {
		err = fmt.Errorf("it belongs to network %v, and not to %016x", n, c.Network)
	}
	if err != nil {
		return reply{err: err, final: true}
	}
	source := cmp.Or(remote, host)
	own := overlay.Seed{Source: source,
		Address: cmp.Or(overlay.ListenAddress(in.Listen, host), overlay.ListenAddress(in.Listen, source))}
	if named, _, _ := net.SplitHostPort(own.Address); named == host { // The operator has chosen this host.
		own.Source = ""
	}
	r := reply{network: n, seeds: append(n.seeds(source), own), final: true}
	for _, address := range in.Peers[:min(len(in.Peers), overlay.Slots)] {
		r.seeds = append(r.seeds, overlay.Seed{Address: address, Source: source})
	}
	return r
}

// invitation returns this node's invitation for somebody at a host, which is "" if it is unknown.
func (m *OpenMode) invitation(host string) json.RawMessage {
	n := m.settings.Network
	b, _ := json.Marshal(invitation{ID: n.String(), Network: n.encode(), Listen: core.HostOf(m.Host.PeerURLs...),
		Peers: m.overlay.Addresses(host)}) // Numbers and strings always encode.
	return b
}

// Introduce answers with the invitation alone. A linearizable member list would let strangers put reads into the chain.
func (m *OpenMode) Introduce(
	context.Context, func(context.Context) (*deploy.Introduction, error),
) (*deploy.Introduction, error) {
	return &deploy.Introduction{Protocol: m.Host.Protocol.Name, Invitation: m.invitation("")}, nil
}

func (m *OpenMode) serveInvitation(w http.ResponseWriter, r *http.Request) {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // Without a host, it is told no local addresses.
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(append(m.invitation(host), '\n')) // A write fails only if the client is gone.
}
