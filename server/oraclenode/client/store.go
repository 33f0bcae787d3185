package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/oracle"
)

// Store writes a document with one value under the prefix and the name of its feed, and reports whether it did. It
// writes only what a quorum has signed, and only over an earlier round. The comparison and the write are one
// transaction, so any number of processes may store the same feed.
//
// The value in the store may be of another network, as after a change of the operators. Its signatures cannot be
// checked then, but its round counts. A value that is forged, or not a report of this feed, is replaced.
func Store(ctx context.Context, kv clientv3.KV, prefix string, n *oracle.Network, d *oracle.Document) (bool, error) {
	if err := n.Verify(d); err != nil {
		return false, fmt.Errorf("the report is not valid: %w", err)
	}
	value, err := json.Marshal(d)
	if err != nil {
		return false, err
	}
	key := prefix + d.Values[0].Feed
	stored, err := kv.Get(ctx, key)
	for err == nil {
		var revision int64
		if len(stored.Kvs) > 0 {
			if revision = stored.Kvs[0].ModRevision; supersedes(stored.Kvs[0].Value, d, n) {
				return false, nil
			}
		}
		var r *clientv3.TxnResponse
		r, err = kv.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
			Then(clientv3.OpPut(key, string(value))).Else(clientv3.OpGet(key)).Commit()
		if err == nil && r.Succeeded {
			return true, nil
		} else if err == nil {
			stored = (*clientv3.GetResponse)(r.Responses[0].GetResponseRange())
		}
	}
	return false, fmt.Errorf("write %s: %w", key, err)
}

// supersedes reports whether a stored value is a report of the same feed as d, and not an earlier one.
func supersedes(stored []byte, d *oracle.Document, n *oracle.Network) bool {
	var s oracle.Document
	if json.Unmarshal(stored, &s) != nil || s.Round < d.Round || len(s.Values) != 1 ||
		s.Values[0].Feed != d.Values[0].Feed {
		return false
	}
	err := n.Verify(&s)
	return err == nil || errors.Is(err, oracle.ErrOtherNetwork)
}
