package watchhub

import (
	"testing"
	"testing/synctest"
	"time"

	"althing/server/kv"
)

// A rolledBackLog was at revision 10 when its hub started, and has lost the revisions from 5 on.
type rolledBackLog struct{ kv.EventLog }

func (rolledBackLog) Revisions() (current, compacted int64) { return 10, 0 }

func (rolledBackLog) Events(from, _ int64, _ int) ([]kv.Change, int64, error) { return nil, from, nil }

func TestCatchUpDoesNotSpinAfterARollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewHub(rolledBackLog{}).NewReader(1 << 20)
		r.Watch(&Watcher{Span: Span{key: "k", one: true}}, 5)
		began := time.Now()
		if _, _, more, err := r.CatchUp(t.Context()); !more || err != nil || time.Since(began) == 0 {
			t.Errorf("more: %v, error: %v, after %v", more, err, time.Since(began))
		}
	})
}
