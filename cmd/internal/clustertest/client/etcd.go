package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/cmd/internal/clustertest/testfile"
)

// An etcdConn stores each element of a set and each account as a key, and a list as one value.
type etcdConn struct {
	*Config
	client *clientv3.Client
}

func etcdConfig(c *Config, nodes []Node) clientv3.Config {
	config := clientv3.Config{TLS: c.TLS, Username: c.User, Password: c.Password, DialTimeout: c.Timeout.Duration,
		Logger: zap.NewNop()}
	for _, n := range nodes {
		config.Endpoints = append(config.Endpoints, n.Endpoint)
	}
	if c.Dial != nil {
		config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, address string) (
			net.Conn, error) {
			return c.Dial(ctx, "tcp", address)
		})}
	}
	return config
}

// transportError returns why there is no connection, if there is none. The library retries until its deadline, and
// then reports only that.
func transportError(config clientv3.Config) error {
	config.Username, config.Password, config.DialTimeout, config.MaxUnaryRetries = "", "", 0, 1
	client, err := clientv3.New(config)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	_, err = pb.NewClusterClient(client.ActiveConnection()).MemberList(ctx, &pb.MemberListRequest{},
		grpc.WaitForReady(false))
	if status.Code(err) != codes.Unavailable {
		return nil
	}
	return errors.New(status.Convert(err).Message())
}

func openEtcd(ctx context.Context, c *Config) (Conn, error) {
	nodes := c.Nodes
	if *c.Pin {
		nodes = nodes[:1]
	}
	config := etcdConfig(c, nodes)
	client, err := clientv3.New(config)
	if err != nil {
		return nil, cmp.Or(transportError(config), err)
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout.Duration)
	defer cancel()
	if _, err := client.Get(ctx, c.Prefix, clientv3.WithSerializable()); err != nil { // The client connects lazily.
		client.Close()
		return nil, cmp.Or(transportError(config), err)
	}
	return &etcdConn{c, client}, nil
}

func etcdLeads(ctx context.Context, c *Config) bool {
	client, err := clientv3.New(etcdConfig(c, c.Nodes[:1]))
	if err != nil {
		return false
	}
	defer client.Close()
	s, err := client.Status(ctx, c.Nodes[0].Endpoint)
	return err == nil && s.Leader == s.Header.MemberId
}

func (e *etcdConn) Close() { e.client.Close() }

func (e *etcdConn) Clean(ctx context.Context) error {
	_, err := e.client.Delete(ctx, e.Prefix, clientv3.WithPrefix())
	return err
}

func (e *etcdConn) Do(ctx context.Context, op Op) (any, error) {
	key := e.Prefix + op.Key
	switch op.F {
	case "read":
		return e.read(ctx, key)
	case "write":
		return nil, e.commit(ctx, nil, clientv3.OpPut(key, fmt.Sprint(op.Value)))
	case "cas":
		swap := op.Value.(Swap)
		return nil, e.commit(ctx, []clientv3.Cmp{clientv3.Compare(clientv3.Value(key), "=", fmt.Sprint(swap[0]))},
			clientv3.OpPut(key, fmt.Sprint(swap[1])))
	case "add":
		if e.Workload == testfile.Set {
			return nil, e.commit(ctx, nil, clientv3.OpPut(fmt.Sprint(key, "/", op.Value), ""))
		}
		return nil, e.update(ctx, []string{key}, func(values []string) error {
			n, err := amount(values[0])
			values[0] = fmt.Sprint(n + op.Value.(int64))
			return err
		})
	case "init":
		var puts []clientv3.Op
		for account, balance := range op.Value.(Balances) {
			puts = append(puts, clientv3.OpPut(key+"/"+account, fmt.Sprint(balance)))
		}
		return nil, e.commit(ctx, nil, puts...)
	case "transfer":
		t := op.Value.(Transfer)
		return nil, e.update(ctx, []string{key + "/" + t.From, key + "/" + t.To}, func(values []string) error {
			from, to, err := move(t, values[0], values[1])
			values[0], values[1] = fmt.Sprint(from), fmt.Sprint(to)
			return err
		})
	case "txn":
		return e.transact(ctx, slices.Clone(op.Value.([]Action)))
	case "acquire":
		return e.acquire(ctx, key, op.Value.(int64))
	}
	return nil, e.commit(ctx, []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(key), "=", op.Value.(int64))},
		clientv3.OpDelete(key)) // release
}

// commit sends a transaction, or a plain request if that suffices.
func (e *etcdConn) commit(ctx context.Context, conditions []clientv3.Cmp, writes ...clientv3.Op) error {
	if len(conditions) == 0 && len(writes) == 1 {
		_, err := e.client.Do(ctx, writes[0])
		return err
	}
	r, err := e.client.Txn(ctx).If(conditions...).Then(writes...).Commit()
	if err == nil && !r.Succeeded {
		return ErrRefused
	}
	return err
}

func (e *etcdConn) readOptions(options ...clientv3.OpOption) []clientv3.OpOption {
	if e.Reads == "serializable" {
		return append(options, clientv3.WithSerializable())
	}
	return options
}

func (e *etcdConn) read(ctx context.Context, key string) (any, error) {
	switch e.Workload {
	case testfile.Bank:
		values, _, err := e.snapshot(ctx, accountKeys(key))
		return balances(values), err
	case testfile.Set:
		r, err := e.client.Get(ctx, key+"/", e.readOptions(clientv3.WithPrefix(), clientv3.WithKeysOnly())...)
		if err != nil {
			return nil, err
		}
		elements := []any{}
		for _, kv := range r.Kvs {
			elements = append(elements, parse(strings.TrimPrefix(string(kv.Key), key+"/")))
		}
		return elements, nil
	}
	r, err := e.client.Get(ctx, key, e.readOptions()...)
	if err != nil || len(r.Kvs) == 0 {
		return nil, err
	}
	return parse(string(r.Kvs[0].Value)), nil
}

// snapshot reads keys at one revision, and returns conditions that hold while none of them changes.
func (e *etcdConn) snapshot(ctx context.Context, keys []string) (values []string, unchanged []clientv3.Cmp, err error) {
	var gets []clientv3.Op
	for _, key := range keys {
		gets = append(gets, clientv3.OpGet(key, e.readOptions()...))
	}
	r, err := e.client.Txn(ctx).Then(gets...).Commit()
	if err != nil {
		return nil, nil, err
	}
	values = make([]string, len(keys))
	for i, response := range r.Responses {
		var revision int64
		if kvs := response.GetResponseRange().Kvs; len(kvs) > 0 {
			values[i], revision = string(kvs[0].Value), kvs[0].ModRevision
		}
		unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(keys[i]), "=", revision))
	}
	return values, unchanged, nil
}

// update is an optimistic transaction: it reads keys, and writes the values that change alters.
func (e *etcdConn) update(ctx context.Context, keys []string, change func(values []string) error) error {
	values, unchanged, err := e.snapshot(ctx, keys)
	if err != nil {
		return err
	}
	before := slices.Clone(values)
	if err := change(values); err != nil {
		return err
	}
	var puts []clientv3.Op
	for i := range keys {
		if values[i] != before[i] {
			puts = append(puts, clientv3.OpPut(keys[i], values[i]))
		}
	}
	if len(puts) == 0 {
		return nil
	}
	return e.commit(ctx, unchanged, puts...)
}

func (e *etcdConn) transact(ctx context.Context, actions []Action) (any, error) {
	var keys []string
	for _, a := range actions {
		if !slices.Contains(keys, e.Prefix+a.key()) {
			keys = append(keys, e.Prefix+a.key())
		}
	}
	return actions, e.update(ctx, keys, func(values []string) error {
		for i, a := range actions {
			if list := &values[slices.Index(keys, e.Prefix+a.key())]; a.appends() {
				*list += fmt.Sprint(" ", a[2])
			} else {
				actions[i][2] = parseAll(strings.Fields(*list))
			}
		}
		return nil
	})
}

// acquire creates a key with a lease. Its revision is the fencing token.
func (e *etcdConn) acquire(ctx context.Context, key string, milliseconds int64) (any, error) {
	if held, err := e.client.Get(ctx, key, e.readOptions()...); err != nil {
		return nil, err
	} else if len(held.Kvs) > 0 {
		return nil, ErrRefused
	}
	lease, err := e.client.Grant(ctx, (milliseconds+999)/1000)
	if err != nil {
		return nil, err
	}
	r, err := e.client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).
		Then(clientv3.OpPut(key, "", clientv3.WithLease(lease.ID))).Commit()
	if err != nil {
		return nil, err
	}
	if !r.Succeeded {
		return nil, ErrRefused
	}
	return r.Header.Revision, nil
}
