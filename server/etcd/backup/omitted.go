package backup

import (
	"bytes"
	"errors"
	"os"
	"strings"

	"althing/server/kv"
)

const (
	// keyProtocol, in the bucket meta, names the protocol of the cluster. Releases 0.1 and 0.2 do not write it.
	keyProtocol = "althingProtocol"
	// ExportSuffix follows the name of a backup in that of the export which earlier releases wrote beside it.
	ExportSuffix = ".tx.jsonl"
	// bucketProperties is the prefix of the only keys that a leaderless store itself writes through the etcd API.
	bucketProperties = "/althing/buckets/"
)

// Omits returns what the etcd API does not reach in a cluster with a protocol, with the way to save it. That is missing
// from a copy through the API, and from a backup without a Store. It returns "" if the API reaches all data.
func Omits(protocol string) string {
	switch {
	case protocol == "pnyx":
		return "none of the consortium's data (protocol pnyx): althing tx export saves them, and --initial-data " +
			"loads them"
	case protocol == "dynamo", strings.HasPrefix(protocol, "multileader"):
		return "none of the data written through the Riak and Redis APIs (protocol " + protocol + "): only a backup " +
			"that this release or a later one takes of such a cluster has them"
	}
	return ""
}

// Omits returns what the file lacks of its cluster's data, as the function Omits does. For a file that does not name
// its protocol it goes by what the file has and by the file beside it; certain is false if that leaves doubt.
func (f *File) Omits() (what string, certain bool, err error) {
	if f.Store != nil {
		return "", true, nil
	}
	if f.Protocol != "" || f.ofEtcd {
		return Omits(f.Protocol), true, nil
	}
	if _, err := os.Stat(f.file.Name() + ExportSuffix); err == nil {
		return Omits("pnyx"), true, nil
	}
	properties := false
	err = f.Changes(func(c *kv.Change) error {
		for i := range c.Events {
			if properties = bytes.HasPrefix(c.Events[i].KV.Key, []byte(bucketProperties)); properties {
				return errFound
			}
		}
		return nil
	})
	if properties {
		return Omits("dynamo"), true, nil
	}
	return "none of the store's data if its cluster ran dynamo, multileader or pnyx, which release 0.2 and earlier " +
		"do not record", false, err
}

var errFound = errors.New("found")
