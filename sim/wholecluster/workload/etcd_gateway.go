package workload

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/coder/websocket"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"althing/sim/wholecluster/rig"
)

// A gatewayClient uses the JSON gateway of one member.
type gatewayClient struct {
	http  *http.Client
	url   string
	token string // empty while authentication is disabled
}

func loginAtGateway(ctx context.Context, c *rig.Cluster, m *rig.Machine) (*gatewayClient, error) {
	g := &gatewayClient{http: c.HTTP(), url: m.ClientURL() + "/v3/"}
	var response pb.AuthenticateResponse
	err := g.call(ctx, "auth/authenticate", &pb.AuthenticateRequest{Name: rig.RootUser, Password: rig.RootPassword},
		&response)
	if err != nil && !strings.Contains(err.Error(), rpctypes.ErrAuthNotEnabled.Error()) {
		return nil, err
	}
	g.token = response.Token
	return g, nil
}

// post returns the body of a successful response, which the caller closes.
func (g *gatewayClient) post(ctx context.Context, path string, message proto.Message) (io.ReadCloser, error) {
	text, err := protojson.Marshal(message)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, g.url+path, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	if g.token != "" {
		request.Header.Set("Authorization", g.token)
	}
	response, err := g.http.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		reason, _ := io.ReadAll(response.Body) // The status is an error by itself.
		return nil, fmt.Errorf("%s: %s: %s", path, response.Status, reason)
	}
	return response.Body, nil
}

func (g *gatewayClient) call(ctx context.Context, path string, request, response proto.Message) error {
	body, err := g.post(ctx, path, request)
	if err != nil {
		return err
	}
	defer body.Close()
	text, err := io.ReadAll(body)
	if err == nil && protojson.Unmarshal(text, response) != nil {
		return wrongAnswer("%s answers %q", path, text)
	}
	return err
}

// socket is like post, over a WebSocket.
func (g *gatewayClient) socket(ctx context.Context, path string, message proto.Message) (io.ReadCloser, error) {
	options := &websocket.DialOptions{HTTPClient: g.http}
	if g.token != "" {
		options.Subprotocols = []string{"Bearer", g.token}
	}
	text, err := protojson.Marshal(message)
	if err != nil {
		return nil, err
	}
	conn, _, err := websocket.Dial(ctx, g.url+path, options)
	if err != nil {
		return nil, err
	}
	stream := websocket.NetConn(ctx, conn, websocket.MessageText)
	if _, err := stream.Write(text); err != nil {
		_ = conn.CloseNow() // It has failed already.
		return nil, err
	}
	return stream, nil
}

func (t *queryTable) jsonRange(ctx context.Context, c etcdSession) error {
	g, err := loginAtGateway(ctx, t.cluster, c.machine)
	if err != nil {
		return err
	}
	var got pb.RangeResponse
	request := &pb.RangeRequest{Key: []byte(t.prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(t.prefix))}
	if err := g.call(ctx, "kv/range", request, &got); err != nil {
		return err
	}
	return sameRows("the JSON gateway", got.Kvs, t.rows)
}

// jsonWatch replays the creation of the table, as lines of JSON or over a WebSocket.
func (t *queryTable) jsonWatch(ctx context.Context, c etcdSession) error {
	g, err := loginAtGateway(ctx, t.cluster, c.machine)
	if err != nil {
		return err
	}
	open := g.post
	if t.random.Below(2) == 0 {
		open = g.socket
	}
	body, err := open(ctx, "watch", &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(t.prefix), StartRevision: t.first[0].ModRevision,
			RangeEnd: []byte(clientv3.GetPrefixRangeEnd(t.prefix))}}})
	if err != nil {
		return err
	}
	defer body.Close()
	for lines := json.NewDecoder(body); ; {
		var line struct{ Result, Error json.RawMessage }
		if err := lines.Decode(&line); err != nil {
			return err
		}
		var response pb.WatchResponse
		if protojson.Unmarshal(line.Result, &response) != nil || response.Canceled {
			return fmt.Errorf("the watch has ended: %s%s", line.Result, line.Error)
		}
		var got []*mvccpb.KeyValue
		for _, e := range response.Events[:min(tableKeys, len(response.Events))] {
			got = append(got, e.Kv)
		}
		if len(got) > 0 {
			return sameRows("the events of the JSON gateway", got, t.first)
		}
	}
}
