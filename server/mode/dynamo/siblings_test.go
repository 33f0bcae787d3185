package dynamo

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	protocol "althing/protocol/dynamo"
)

func TestSiblingWarningsAreRateLimited(t *testing.T) {
	var log strings.Builder
	w := siblingWatch{log: slog.New(slog.NewTextHandler(&log, nil))}
	counts := protocol.Counts{LastWarning: protocol.SiblingWarning{Key: "default/cart/ann", Count: 51}}
	for _, x := range []struct {
		at     time.Duration
		writes uint64
		want   string
	}{
		{0, 0, ""},
		{time.Second, 1, "bucket=cart key=ann siblings=51"},
		{2 * time.Second, 4, ""},
		{time.Second + siblingWarningInterval, 4, "writes=3"},
		{time.Hour, 4, ""},
	} {
		log.Reset()
		counts.SiblingWarnings = x.writes
		if w.observe(&counts, x.at); !strings.Contains(log.String(), x.want) || x.want == "" && log.Len() > 0 {
			t.Errorf("at %v the log has %q, want %q", x.at, log.String(), x.want)
		}
	}
}
