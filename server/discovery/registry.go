package discovery

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// registryPrefix is where etcd's discovery protocol keeps its keys.
const registryPrefix = "/_etcd/registry/"

// A Registry lets the founders of a new cluster find each other in the store of a running one. The operator first
// puts the size of the new cluster at /_etcd/registry/TOKEN/_config/size.
type Registry struct {
	Client *clientv3.ConfigSpec // of the running cluster
	Token  string               // names the new cluster
}

// A SizeError reports that the size of the new cluster could not be read from the registry.
type SizeError struct{ error }

// Unwrap returns the cause.
func (e SizeError) Unwrap() error { return e.error }

// Register adds a member to the registry, and waits until enough members have registered. It returns the first of
// them as NAME=URL, the form of --initial-cluster. A member that came too late is not among them.
func (r Registry) Register(ctx context.Context, name string, peerURLs []string) (founders []string, err error) {
	config, err := clientv3.NewClientConfig(r.Client, zap.NewNop())
	if err != nil {
		return nil, err
	}
	config.Context = ctx
	client, err := clientv3.New(*config)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	prefix := registryPrefix + r.Token
	size, err := registrySize(ctx, client, prefix+"/_config/size")
	if err != nil {
		return nil, SizeError{err}
	}
	var entries []string
	for _, u := range peerURLs {
		entries = append(entries, name+"="+u)
	}
	value := strings.Join(entries, ",")
	key := fmt.Sprintf("%s/members/%x", prefix, sha256.Sum256([]byte(value)))
	absent := clientv3.Compare(clientv3.CreateRevision(key), "=", 0) // It may have registered before a crash.
	if _, err := client.Txn(ctx).If(absent).Then(clientv3.OpPut(key, value)).Commit(); err != nil {
		return nil, fmt.Errorf("register this member: %w", err)
	}
	return awaitFounders(ctx, client, prefix+"/members/", size)
}

// registrySize reads the number of founding members.
func registrySize(ctx context.Context, client *clientv3.Client, key string) (int, error) {
	r, err := client.Get(ctx, key)
	if err != nil {
		return 0, err
	}
	if len(r.Kvs) == 0 {
		return 0, fmt.Errorf("the number of members is missing: put it at %s with etcdctl", key)
	}
	size, err := strconv.Atoi(string(r.Kvs[0].Value))
	if err != nil || size < 1 {
		return 0, fmt.Errorf("the number of members at %s is %q: expected 1 or more", key, r.Kvs[0].Value)
	}
	return size, nil
}

// awaitFounders waits until size members have registered, and returns the entries of the earliest ones.
func awaitFounders(ctx context.Context, client *clientv3.Client, prefix string, size int) ([]string, error) {
	for {
		r, err := client.Get(ctx, prefix, clientv3.WithPrefix(),
			clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
		if err != nil {
			return nil, fmt.Errorf("read the members: %w", err)
		}
		if len(r.Kvs) >= size {
			var founders []string
			for _, kv := range r.Kvs[:size] {
				founders = append(founders, strings.Split(string(kv.Value), ",")...)
			}
			return founders, nil
		}
		watch, stop := context.WithCancel(clientv3.WithRequireLeader(ctx))
		<-client.Watch(watch, prefix, clientv3.WithPrefix(), clientv3.WithRev(r.Header.GetRevision()+1))
		stop() // Both an event and an error lead to another read.
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}
