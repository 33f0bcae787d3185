package member

import (
	"errors"
	"path/filepath"
	"sync/atomic"
	"testing"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// TestDiskCheckEndsWithSpace: a check ends when the disk is nearly full.
func TestDiskCheckEndsWithSpace(t *testing.T) {
	store, err := kv.Open(kv.Options{Dir: filepath.Join(t.TempDir(), storeDir)})
	must(t, err)
	var es []process.Entry
	for i := range 20 {
		put := &kv.Put{Key: []byte{byte(i)}, Value: make([]byte, 100_000)}
		es = append(es, process.Entry{Index: uint64(i) + 1, Req: process.Request{Cmd: kv.Encode(put)}})
	}
	store.Apply(es, func(int, any) {})
	var low atomic.Bool
	h := &deploy.Host{Env: core.Env{}.WithDefaults(), Store: store, Repairs: new(deploy.Repairs)}
	s := &scrubber{host: h, stores: deploy.Base{}.Stores, lowDisk: low.Load}
	must(t, s.verify(t.Context(), 0))
	low.Store(true)
	if err := s.verify(t.Context(), 1); !errors.Is(err, errNoRoom) { // which would take weeks
		t.Error(err)
	}
	must(t, store.Close())
}
