package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"althing/cmd/internal/clustertest/testfile"
)

// The scripts return nil to refuse.
const (
	swapScript = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return false end
		return redis.call('SET', KEYS[1], ARGV[2])`
	transferScript = `if tonumber(redis.call('GET', KEYS[1]) or 0) < tonumber(ARGV[1]) then return false end
		redis.call('DECRBY', KEYS[1], ARGV[1])
		return redis.call('INCRBY', KEYS[2], ARGV[1])`
	acquireScript = `if redis.call('EXISTS', KEYS[1]) == 1 then return false end
		local token = redis.call('INCR', KEYS[2])
		redis.call('SET', KEYS[1], token, 'PX', ARGV[1])
		return token`
	releaseScript = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return false end
		return redis.call('DEL', KEYS[1])`
)

// rejections are the errors with which Redis declines a command before it executes it.
var rejections = []string{"READONLY", "LOADING", "MASTERDOWN", "NOREPLICAS", "NOAUTH", "NOPERM", "EXECABORT", "MISCONF",
	"MOVED", "CROSSSLOT", "unknown command"}

// A redisConn uses one connection of its client, because WAIT counts only the writes of its own connection.
type redisConn struct {
	*Config
	client *redis.Client
	conn   *redis.Conn
}

type silence struct{}

// Printf discards the library's log, which would interleave with the progress.
func (silence) Printf(context.Context, string, ...any) {}

var silenceRedis = sync.OnceFunc(func() { redis.SetLogger(silence{}) })

func redisOptions(c *Config, n Node) (*redis.Options, error) {
	silenceRedis()
	o := &redis.Options{Addr: n.Endpoint}
	if strings.Contains(n.Endpoint, "://") {
		var err error
		if o, err = redis.ParseURL(n.Endpoint); err != nil {
			return nil, Fatal{err}
		}
	}
	if c.Password != "" {
		o.Username, o.Password = cmp.Or(c.User, o.Username), c.Password
	}
	if c.TLS != nil {
		o.TLSConfig = c.TLS
	}
	o.Protocol, o.DisableIdentity, o.MaxRetries, o.DialerRetries, o.ContextTimeoutEnabled = 2, true, -1, 1, true
	o.DialTimeout, o.ReadTimeout = c.Timeout.Duration, -1 // The context has the deadline.
	if c.Dial != nil {
		o.Dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := c.Dial(ctx, network, address)
			if err != nil || c.TLS == nil {
				return conn, err
			}
			config := c.TLS.Clone()
			config.ServerName, _, _ = net.SplitHostPort(address)
			return tls.Client(conn, config), nil
		}
	}
	return o, nil
}

func openRedis(ctx context.Context, c *Config) (Conn, error) {
	if c.Sentinel == "" {
		return findPrimary(ctx, c, dialRedis)
	}
	o, err := redisOptions(c, c.Nodes[0])
	if err != nil {
		return nil, err
	}
	sentinels := []string{o.Addr}
	for _, n := range c.Nodes[1:] {
		if !*c.Pin {
			sentinels = append(sentinels, n.Endpoint)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout.Duration)
	defer cancel()
	return checkRole(ctx, c, redis.NewFailoverClient(&redis.FailoverOptions{MasterName: c.Sentinel,
		SentinelAddrs: sentinels, Dialer: o.Dialer, Username: o.Username, Password: o.Password, Protocol: o.Protocol,
		DisableIdentity: true, MaxRetries: -1, DialerRetries: 1, ContextTimeoutEnabled: true,
		DialTimeout: o.DialTimeout,
		ReadTimeout: -1, TLSConfig: o.TLSConfig}))
}

func dialRedis(ctx context.Context, c *Config, n Node) (Conn, error) {
	o, err := redisOptions(c, n)
	if err != nil {
		return nil, err
	}
	return checkRole(ctx, c, redis.NewClient(o))
}

// checkRole refuses a replica. A server without the command ROLE counts as a primary.
func checkRole(ctx context.Context, c *Config, client *redis.Client) (Conn, error) {
	r := &redisConn{c, client, client.Conn()}
	role, err := r.conn.Do(ctx, "ROLE").Slice()
	switch {
	case err == nil && len(role) > 0 && role[0] == "sentinel":
		err = Fatal{errors.New("the server is a Sentinel: set client.sentinel to the name of its master")}
	case err == nil && len(role) > 0 && role[0] != "master":
		err = errors.New("the server is a replica, and no primary is reachable")
	case redis.HasErrorPrefix(err, "unknown command"), redis.HasErrorPrefix(err, "NOPERM"):
		err = nil
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

func redisLeads(ctx context.Context, c *Config) bool {
	own := c.Nodes[0]
	if c.Sentinel == "" {
		conn, err := dialRedis(ctx, c, own)
		if err == nil {
			conn.Close()
		}
		return err == nil
	}
	o, err := redisOptions(c, own)
	if err != nil {
		return false
	}
	o.Username, o.Password = "", ""
	sentinel := redis.NewSentinelClient(o)
	defer sentinel.Close()
	master, err := sentinel.GetMasterAddrByName(ctx, c.Sentinel).Result()
	return err == nil && len(master) > 0 && (master[0] == own.Address || master[0] == own.Name)
}

func (r *redisConn) Close() {
	r.conn.Close()
	r.client.Close()
}

func (r *redisConn) Clean(ctx context.Context) error {
	pattern := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(r.Prefix) + "*"
	keys := r.client.Scan(ctx, 0, pattern, 1000).Iterator()
	for key := range keys.Vals(ctx) {
		if err := r.client.Del(ctx, key).Err(); err != nil {
			return err
		}
	}
	return keys.Err()
}

func (r *redisConn) Do(ctx context.Context, op Op) (any, error) {
	result, err := r.execute(ctx, op)
	switch {
	case errors.Is(err, redis.Nil) && op.F == "read":
		return nil, nil
	case errors.Is(err, redis.Nil):
		return nil, ErrRefused
	case slices.ContainsFunc(rejections, func(prefix string) bool { return redis.HasErrorPrefix(err, prefix) }):
		return nil, Failure{err}
	case err != nil || op.F == "read" || r.Wait == 0:
		return result, err
	}
	replicas, err := r.conn.Do(ctx, "WAIT", r.Wait, max(r.Timeout.Milliseconds()/2, 1)).Int()
	if err == nil && replicas < r.Wait {
		err = fmt.Errorf("WAIT: %d of %d replicas acknowledged the write", replicas, r.Wait)
	}
	return result, err
}

func (r *redisConn) execute(ctx context.Context, op Op) (any, error) {
	key, c := r.Prefix+op.Key, r.conn
	switch op.F {
	case "read":
		return r.read(ctx, key)
	case "write":
		return nil, c.Set(ctx, key, op.Value, 0).Err()
	case "cas":
		return nil, c.Eval(ctx, swapScript, []string{key}, op.Value.(Swap)[0], op.Value.(Swap)[1]).Err()
	case "add":
		if r.Workload == testfile.Set {
			return nil, c.SAdd(ctx, key, op.Value).Err()
		}
		return nil, c.IncrBy(ctx, key, op.Value.(int64)).Err()
	case "init":
		var pairs []any
		for account, balance := range op.Value.(Balances) {
			pairs = append(pairs, key+"/"+account, balance)
		}
		return nil, c.MSet(ctx, pairs...).Err()
	case "transfer":
		t := op.Value.(Transfer)
		return nil, c.Eval(ctx, transferScript, []string{key + "/" + t.From, key + "/" + t.To}, t.Amount).Err()
	case "txn":
		return r.transact(ctx, slices.Clone(op.Value.([]Action)))
	case "acquire":
		return c.Eval(ctx, acquireScript, []string{key, key + "/token"}, op.Value).Int64()
	}
	return nil, c.Eval(ctx, releaseScript, []string{key}, op.Value).Err()
}

func (r *redisConn) read(ctx context.Context, key string) (any, error) {
	switch r.Workload {
	case testfile.Set:
		elements, err := r.conn.SMembers(ctx, key).Result()
		return parseAll(elements), err
	case testfile.Bank:
		values, err := r.conn.MGet(ctx, accountKeys(key)...).Result()
		stored := make([]string, len(values))
		for i, v := range values {
			stored[i], _ = v.(string)
		}
		return balances(stored), err
	}
	value, err := r.conn.Get(ctx, key).Result()
	return parse(value), err
}

func (r *redisConn) transact(ctx context.Context, actions []Action) (any, error) {
	replies, err := r.conn.TxPipelined(ctx, func(p redis.Pipeliner) error {
		for _, a := range actions {
			if a.appends() {
				p.RPush(ctx, r.Prefix+a.key(), a[2])
			} else {
				p.LRange(ctx, r.Prefix+a.key(), 0, -1)
			}
		}
		return nil
	})
	for i, reply := range replies {
		if list, ok := reply.(*redis.StringSliceCmd); ok {
			actions[i][2] = parseAll(list.Val())
		}
	}
	return actions, err
}
