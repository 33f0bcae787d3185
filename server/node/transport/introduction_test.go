package transport

import (
	"context"
	"errors"
	"strings"
	"testing"
)

// TestAsk: whoever wants to join is told about the cluster, or why not now.
func TestAsk(t *testing.T) {
	noLeaks(t)
	said, why := strings.Repeat("members ", 10_000), error(nil)
	telling := start(t, 1, "127.0.0.1:0", func(c *Config) {
		c.Introduce = func(context.Context) ([]byte, error) { return []byte(said), why }
	})
	addr := telling.Addr().String()
	if got, err := Ask(t.Context(), addr, nil); err != nil || string(got) != said {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	why = errors.New("no leader")
	var refused *RefusedError
	if _, err := Ask(t.Context(), addr, nil); !errors.As(err, &refused) || refused.Reason != "no leader" {
		t.Errorf("a node that cannot tell: %v", err)
	}
	why, said = nil, strings.Repeat("x", maxIntroduction+1)
	if _, err := Ask(t.Context(), addr, nil); err == nil || errors.As(err, &refused) {
		t.Errorf("an introduction that is too long: %v", err)
	}
	silent := start(t, 2, "127.0.0.1:0", nil) // like one of an earlier release
	if _, err := Ask(t.Context(), silent.Addr().String(), nil); !errors.As(err, &refused) {
		t.Errorf("a node that tells nobody: %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Ask(ended, addr, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("after the end: %v", err)
	}
}
