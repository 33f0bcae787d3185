package dynamo

import (
	"context"
	"log/slog"
	"time"

	protocol "althing/protocol/dynamo"
	"althing/server/member/core"
	"althing/server/objects/riak"
)

// siblingWarningInterval is the least time between two warnings about siblings.
const siblingWarningInterval = 10 * time.Second

// watchSiblings logs keys whose siblings approach their limits.
func (m *Mode) watchSiblings(ctx context.Context) {
	w, stopwatch := siblingWatch{log: m.Host.Log}, m.Host.Stopwatch()
	for range m.Host.Ticks(ctx, core.PollInterval) {
		if r, err := m.objects.Report(); err == nil {
			w.observe(&r.Counts, stopwatch())
		}
	}
}

// A siblingWatch rate-limits the warnings. Each names the latest key, and counts the writes since the last one.
type siblingWatch struct {
	log    *slog.Logger
	logged uint64 // Counts.SiblingWarnings at the last warning
	next   time.Duration
}

func (w *siblingWatch) observe(c *protocol.Counts, now time.Duration) {
	if c.SiblingWarnings == w.logged || now < w.next {
		return
	}
	x := &c.LastWarning
	bucket, key := riak.BucketAndKey(x.Key)
	w.log.Warn("a key has many or large siblings, and further ones will be refused: have its clients read it, and "+
		"write with the vector clock", "bucket", bucket, "key", key, "siblings", x.Count, "max_siblings", x.MaxCount,
		"bytes", x.Bytes, "max_bytes", x.MaxBytes, "writes", c.SiblingWarnings-w.logged)
	w.logged, w.next = c.SiblingWarnings, now+siblingWarningInterval
}
