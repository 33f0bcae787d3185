package member

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"althing/internal/signing"
	"althing/process"
	"althing/retry"
	"althing/server/capability"
	"althing/server/node/transport"
)

// askTimeout bounds one question to a running member.
const askTimeout = 5 * time.Second

// errNotAdded is wrapped by the error for a member that is in no member list.
var errNotAdded = errors.New("no member with this peer URL has been added")

// joinPause is how often a member that was started before it was added looks
// whether it is in the member list.
var joinPause = retry.Policy{Initial: 100 * time.Millisecond, Max: time.Second, Multiplier: 2, Jitter: 0.25}

// join asks other members for this member's identity. A member that was started
// before it was added waits until it is added.
func (m *Member) join(ctx context.Context) (*identity, error) {
	c := &m.c
	ask, through := m.askClients, c.Join
	if len(c.Join) == 0 {
		ask, through = m.askPeers, c.Others
	}
	target := capability.Target{Member: c.Name, PeerURL: strings.Join(c.PeerURLs, ","),
		Endpoint: strings.Join(c.Join, ",")}
	if byzantine(c.Protocol) {
		target.PeerURL = strings.ReplaceAll(target.PeerURL, "://", "://"+signing.Of(c.Signing.Key).String()+"@")
	}
	for try := 2; ; try++ {
		id, err := m.joinOnce(ctx, func(ctx context.Context) (*roll, error) { return ask(ctx, through) })
		if !errors.Is(err, errNotAdded) {
			if err != nil {
				err = fmt.Errorf("join through %s: %w", strings.Join(through, ","), err)
			}
			return id, err
		}
		if try == 2 {
			m.log.Warn("waiting until this member is added to the cluster", "reason", err, "advice",
				m.mode().Grow(target))
		}
		pause := time.NewTimer(joinPause.Delay(try, rand.Float64()))
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
			return nil, errors.Join(ctx.Err(), err)
		}
	}
}

func (m *Member) joinOnce(ctx context.Context, ask func(context.Context) (*roll, error)) (id *identity, err error) {
	c := &m.c
	err = retry.Do(ctx, retry.Consensus, rand.Float64, func(ctx context.Context) error {
		one, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		r, err := ask(one)
		confirmed := m.confirmJoin(ctx, r)
		if confirmed != nil {
			r = &roll{Cluster: confirmed.Cluster, Protocol: confirmed.Protocol, Members: confirmed.Members}
		} else if err != nil {
			return err
		}
		if r.Protocol != "" && r.Protocol != c.Protocol.Name {
			return retry.Permanent(fmt.Errorf("the cluster runs the protocol %s, and this member was started with %s: "+
				"start it with --protocol=%[1]s", r.Protocol, c.Protocol.Name))
		}
		id, err = identify(c.Name, c.PeerURLs, r.Cluster, r.Members)
		switch {
		case err != nil || !byzantine(c.Protocol):
		case confirmed != nil && confirmed.Keys[id.Replica] == signing.Of(c.Signing.Key):
			id.Keys = confirmed.Keys
		default:
			if err = c.Signing.joinKeys(id, r.Members); errors.Is(err, errUnconfirmed) {
				return err
			}
		}
		return retry.Permanent(err)
	})
	return id, err
}

// confirmJoin returns a roster with this member's key that enough of the members whom its operator named have signed;
// nil if there is none. r, which may be nil, only supplies more addresses to ask.
func (m *Member) confirmJoin(ctx context.Context, r *roll) *roster {
	c := &m.c
	if !byzantine(c.Protocol) {
		return nil
	}
	var addresses []string
	for _, u := range c.Others {
		addresses = append(addresses, hostOf([]string{u}))
	}
	if r != nil {
		for _, member := range r.Members {
			addresses = append(addresses, hostOf(member.PeerURLs))
		}
	}
	return m.poll(ctx, addresses, joinTally(c.Signing.others(c.Name)), func(r *roster) bool {
		return slices.Contains(slices.Collect(maps.Values(r.Keys)), signing.Of(c.Signing.Key))
	})
}

// A roll is what a cluster says of itself to one that wants to join. Both ends of
// the links know its form: later releases may only add to it.
type roll struct {
	Cluster  uint64       `json:"cluster"`            // 0: the member has no quorum, and Signed is all that it says
	Protocol string       `json:"protocol,omitempty"` // "": whoever was asked does not say
	Members  []*pb.Member `json:"members"`            // linearizable

	// Signed is set where members sign. It needs no quorum, which the cluster may lack until the asker takes part.
	Signed *signedRoster `json:"signed,omitempty"`
}

// askClients asks members at their client URLs.
func (m *Member) askClients(ctx context.Context, urls []string) (r *roll, err error) {
	config, err := m.c.ClientTLS.Client()
	if err != nil {
		return nil, retry.Permanent(err)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: urls, TLS: config, Logger: zap.NewNop(),
		DialTimeout: askTimeout, Context: ctx})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	list, err := client.MemberList(ctx)
	if errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrPermissionDenied) ||
		errors.Is(err, rpctypes.ErrUserNotFound) {
		return m.askWithoutLogin(ctx, urls, config)
	}
	if err != nil {
		return nil, err
	}
	return &roll{Cluster: list.Header.GetClusterId(), Members: list.Members}, nil
}

// askWithoutLogin is askClients for a cluster with authentication. A member is no user, so it only learns a peer URL
// at the client URLs, and asks for the member list there.
func (m *Member) askWithoutLogin(ctx context.Context, urls []string, config *tls.Config) (*roll, error) {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
	defer client.CloseIdleConnections()
	for _, u := range urls {
		if w, err := AskWhy(ctx, client, u); err == nil && len(w.PeerURLs) > 0 {
			return m.askPeers(ctx, w.PeerURLs)
		}
	}
	return nil, errors.New("authentication is enabled, and no member tells its peer URL: replace --join by the " +
		"--initial-cluster that etcdctl member add prints, and --initial-cluster-state=existing")
}

// askPeers asks members at their peer URLs, one after another until one answers.
func (m *Member) askPeers(ctx context.Context, urls []string) (*roll, error) {
	config, err := m.c.PeerTLS.Server() // for both sides of a link
	if err != nil {
		return nil, retry.Permanent(err)
	}
	var failed error
	for i, u := range urls {
		one, cancel := context.WithTimeout(ctx, askTimeout/time.Duration(len(urls)-i))
		b, err := transport.Ask(one, hostOf([]string{u}), config)
		cancel()
		r := new(roll)
		if err == nil {
			err = json.Unmarshal(b, r)
		}
		switch {
		case err != nil:
		case r.Cluster == 0:
			err = errUnlinearized
		case slices.Contains(r.Members, nil):
			err = errors.New("its member list has an empty entry")
		default:
			return r, nil
		}
		failed = errors.Join(failed, fmt.Errorf("ask %s: %w", u, err))
	}
	if errors.Is(failed, errUnlinearized) {
		return nil, failed
	}
	return nil, fmt.Errorf("%w: if these members are running an earlier release, add --join=http://HOST:2379 "+
		"with the client URL of one", failed)
}

// barrierPatience is how long a member that signs waits for a quorum before it answers with its roster alone. It is
// short enough for askPeers to get to the next member.
const barrierPatience = time.Second

var errUnlinearized = errors.New("no leader confirmed the member list")

// introduce answers askPeers and poll.
func (m *Member) introduce(ctx context.Context) ([]byte, error) {
	m.idMu.Lock()
	n, r := m.linked, roll{Cluster: m.id.Cluster, Protocol: m.id.protocol()}
	m.idMu.Unlock()
	if n == nil {
		return nil, errors.New("this member is still starting")
	}
	if byzantine(m.c.Protocol) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, barrierPatience)
		defer cancel()
	}
	_, stale := n.Group(groupID).Barrier(ctx)
	for _, s := range m.store.Members() {
		r.Members = append(r.Members, &pb.Member{ID: s.ID, Name: s.Name, PeerURLs: s.PeerURLs, ClientURLs: s.ClientURLs,
			IsLearner: s.Learner})
	}
	if byzantine(m.c.Protocol) && len(r.Members) > 0 {
		var err error
		if r.Signed, err = m.signRoster(r.Members); err != nil {
			return nil, fmt.Errorf("sign the member list: %w", err)
		}
	}
	switch {
	case stale == nil:
	case r.Signed == nil:
		return nil, fmt.Errorf("%w: %w", errUnlinearized, stale)
	default:
		r = roll{Signed: r.Signed}
	}
	return json.Marshal(&r)
}

// identify finds, in a member list, the one with these peer URLs.
func identify(name string, urls []string, cluster uint64, members []*pb.Member) (*identity, error) {
	id := &identity{Format: identityFormat, Cluster: cluster, Name: name}
	id.Peers = make(map[process.ID]string)
	var added []string
	for _, m := range members {
		if address := hostOf(m.PeerURLs); address != "" {
			id.Peers[replicaOf(m.ID)] = address
		}
		if sameURLs(m.PeerURLs, urls) {
			if m.Name != "" {
				return nil, fmt.Errorf("member %s (%x) at %s has already run, but its data are not in this "+
					"directory: remove the member, and add it again", m.Name, m.ID, strings.Join(urls, ","))
			}
			id.Member, id.Replica = m.ID, replicaOf(m.ID)
			continue
		}
		added = append(added, m.PeerURLs...)
	}
	if id.Replica == 0 || cluster == 0 {
		return nil, fmt.Errorf("%w: %s; the member list has %s",
			errNotAdded, strings.Join(urls, ","), strings.Join(added, ", "))
	}
	return id, nil
}

func sameURLs(a, b []string) bool {
	return len(a) > 0 && slices.Equal(bare(a), bare(b))
}

// bare returns URLs in order, without the keys that stand in them.
func bare(urls []string) []string {
	clean := make([]string, len(urls))
	for i, raw := range urls {
		if clean[i] = raw; strings.Contains(raw, "@") {
			if u, err := url.Parse(raw); err == nil {
				u.User = nil
				clean[i] = u.String()
			}
		}
	}
	slices.Sort(clean)
	return clean
}

// hostOf returns host and port of the first URL that has them, or the file of its socket after
// transport.Unix.
func hostOf(urls []string) string {
	for _, raw := range urls {
		u, err := url.Parse(raw)
		if err == nil && strings.HasPrefix(u.Scheme, "unix") {
			return transport.Unix + u.Host + u.Path
		}
		if err == nil && u.Host != "" {
			return u.Host
		}
	}
	return ""
}
