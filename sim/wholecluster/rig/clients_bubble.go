//go:build bubble

package rig

import _ "unsafe" // for go:linkname

// watchDone is the Done channel of the context that clientv3 gives each watch stream. It is never closed. But it is
// made outside the bubble, so a goroutine that waits for it would stop virtual time. A nil channel means the same.
//
//go:linkname watchDone go.etcd.io/etcd/client/v3.valCtxCh
var watchDone chan struct{}

func init() { watchDone = nil }
