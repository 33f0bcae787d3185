// Package admin is the gRPC service with which operators list the ranges of a cluster and change them. It has one
// method, whose request and response are JSON in a google.protobuf.StringValue. With auth, only root may call it.
package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"althing/server/ranges"
)

const (
	service = "althing.Ranges"
	method  = "/" + service + "/Do"
)

// The verbs of requests, with the fields that they read.
const (
	List  = "list"
	Set   = "set"   // Settings; it shards a cluster of one group
	Split = "split" // Key
	Pin   = "pin"   // Key: a prefix
	Unpin = "unpin" // Key
	Move  = "move"  // Range, Members, IgnoreZones
	Drain = "drain" // Members
	Keep  = "keep"  // Members
)

// A Request is what an operator asks for.
type Request struct {
	Verb     string   `json:"verb"`
	Key      []byte   `json:"key,omitempty"`
	Range    uint32   `json:"range,omitempty"`
	Members  []string `json:"members,omitempty"` // names, or IDs as etcdctl prints them
	Settings Settings `json:"settings,omitzero"`
	// IgnoreZones allows a placement that does not survive the loss of a zone.
	IgnoreZones bool `json:"ignoreZones,omitempty"`
}

// Settings are settings to change; zeros change nothing.
type Settings struct {
	ranges.Settings
	Sequencer bool `json:"sequencer,omitempty"` // the opposite of Clock
}

// Over returns the settings with the changes.
func (s Settings) Over(old ranges.Settings) ranges.Settings {
	return ranges.Settings{Ranges: cmp.Or(s.Ranges, old.Ranges), Copies: cmp.Or(s.Copies, old.Copies),
		SplitBytes: cmp.Or(s.SplitBytes, old.SplitBytes), SplitRate: cmp.Or(s.SplitRate, old.SplitRate),
		Clock: (s.Clock || old.Clock) && !s.Sequencer, ClockOffset: old.ClockOffset}
}

// A Listing is the answer to each request: the ranges after it.
type Listing struct {
	Settings ranges.Settings `json:"settings"`
	Ranges   []Range         `json:"ranges"` // the sequencer, and then in the order of their keys
	Pins     [][]byte        `json:"pins,omitempty"`
	Draining []string        `json:"draining,omitempty"`
	Settled  bool            `json:"settled"` // every range has its leader, and no change is under way or due
}

// A Range is one group.
type Range struct {
	Range     uint32   `json:"range"`
	Sequencer bool     `json:"sequencer,omitempty"`
	First     []byte   `json:"first,omitempty"`
	End       []byte   `json:"end,omitempty"` // none: to the end
	Members   []string `json:"members"`
	Leaving   []string `json:"leaving,omitempty"`
	Leader    string   `json:"leader,omitempty"` // empty if none is known
	Bytes     int64    `json:"bytes"`
	Rate      int64    `json:"requestsPerSecond"`
	Pinned    bool     `json:"pinned,omitempty"`
	Placed    bool     `json:"placed,omitempty"`
	Moving    bool     `json:"moving,omitempty"`
	SplitAt   []byte   `json:"splitAt,omitempty"`

	Zones     []string `json:"zones,omitempty"`     // of Members, if any member of the cluster has one
	FatalZone string   `json:"fatalZone,omitempty"` // a zone without which the range has no quorum
}

// A Handler serves requests.
type Handler interface {
	Do(context.Context, *Request) (*Listing, error)
}

// Register adds the service to a server.
func Register(to grpc.ServiceRegistrar, h Handler) {
	to.RegisterService(&grpc.ServiceDesc{ServiceName: service, HandlerType: (*Handler)(nil),
		Methods: []grpc.MethodDesc{{MethodName: "Do", Handler: serve}}}, h)
}

func serve(h any, ctx context.Context, decode func(any) error, around grpc.UnaryServerInterceptor) (any, error) {
	in := new(wrapperspb.StringValue)
	if err := decode(in); err != nil {
		return nil, err
	}
	do := func(ctx context.Context, _ any) (any, error) {
		var q Request
		d := json.NewDecoder(strings.NewReader(in.GetValue()))
		d.DisallowUnknownFields()
		if err := d.Decode(&q); err != nil {
			return nil, status.Errorf(codes.InvalidArgument, "etcdserver: read the request: %v", err)
		}
		l, err := h.(Handler).Do(ctx, &q)
		if err != nil {
			return nil, err
		}
		b, err := json.Marshal(l)
		return wrapperspb.String(string(b)), err
	}
	if around == nil {
		return do(ctx, in)
	}
	return around(ctx, in, &grpc.UnaryServerInfo{Server: h, FullMethod: method}, do)
}

// Ask makes a request.
func Ask(ctx context.Context, c grpc.ClientConnInterface, q *Request) (*Listing, error) {
	b, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	var out wrapperspb.StringValue
	if err := c.Invoke(ctx, method, wrapperspb.String(string(b)), &out); err != nil {
		return nil, err
	}
	l := new(Listing)
	return l, json.Unmarshal([]byte(out.GetValue()), l)
}
