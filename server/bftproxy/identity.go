package bftproxy

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Two endpoints may reach one member, whose answer must still count once. Each endpoint keeps the member ID of its
// first response for good, so a member that turns Byzantine later cannot become two. IDs are not signed: an endpoint
// that claims another's ID loses its own vote beside that member, and takes away nobody else's.

// lookupTimeout bounds the resolution of all endpoints at the start.
const lookupTimeout = 2 * time.Second

// checkEndpoints returns an error if two endpoints are the same address. With TLS, one address may lead to different
// members by their names, so those are not resolved.
func checkEndpoints(ctx context.Context, o *Options) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	owners := make(map[string]int)
	for i, e := range o.Endpoints {
		addresses := []string{e}
		if host, port, err := net.SplitHostPort(e); err == nil && o.TLS == nil {
			ips, _ := net.DefaultResolver.LookupHost(ctx, host) // The member may be down, and its name with it.
			for _, ip := range ips {
				addresses = append(addresses, net.JoinHostPort(ip, port))
			}
		}
		for _, a := range addresses {
			if first, taken := owners[a]; taken && first != i {
				return fmt.Errorf("the endpoints %s and %s are the same member: name one address of each member",
					o.Endpoints[first], e)
			}
			owners[a] = i
		}
	}
	return nil
}

// learnID takes the member ID of an endpoint from a response, unless it is known.
func (p *Proxy) learnID(m *member, h *pb.ResponseHeader) {
	id := h.GetMemberId()
	if id == 0 || !m.id.CompareAndSwap(0, id) {
		return
	}
	for _, other := range p.members {
		if other != m && other.id.Load() == id {
			p.log.Warn("two endpoints answer as the same member, and count once: name one address of each member",
				"endpoint", m.name, "other", other.name, "member", fmt.Sprintf("%x", id))
		}
	}
}

// learnsID returns an interceptor that calls learnID with each response.
func (p *Proxy) learnsID(m *member) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, request, response any, conn *grpc.ClientConn,
		invoke grpc.UnaryInvoker, options ...grpc.CallOption,
	) error {
		err := invoke(ctx, method, request, response, conn, options...)
		if r, ok := response.(hasHeader); ok && err == nil {
			p.learnID(m, r.GetHeader())
		}
		return err
	}
}

// identify asks an endpoint for its member ID, before a stream whose answers have none.
func (m *member) identify(ctx context.Context) error {
	if m.id.Load() != 0 {
		return nil
	}
	_, err := pb.NewAuthClient(m.conn).AuthStatus(ctx, &pb.AuthStatusRequest{}) // It needs no user.
	if status.Code(err) == codes.Unimplemented {
		return nil
	}
	return err
}

// distinct returns one endpoint for each member among some endpoints.
func (p *Proxy) distinct(endpoints []int) (one []int) {
	for _, i := range endpoints {
		id := p.members[i].id.Load()
		if id == 0 || !slices.ContainsFunc(one, func(j int) bool { return p.members[j].id.Load() == id }) {
			one = append(one, i)
		}
	}
	return one
}
