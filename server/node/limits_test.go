package node_test

import (
	"errors"
	"strings"
	"testing"

	"althing/process"
	"althing/protocol/hotstuff"
	"althing/server/node"
)

// The protocol derives its limits from the frame size of the node, and the caller learns why a request is too large.
func TestRequestLargerThanAFrame(t *testing.T) {
	const frame = 64 << 10
	keys := withKeys(t, 4, 0)
	c := newCluster(t, 4, func(o *node.Options) {
		keys(o)
		o.Protocol, o.Config.FrameBytes = hotstuff.Protocol, frame
	})
	_, err := c.group(1).Do(t.Context(), process.Command, make([]byte, frame-1000))
	if r := new(node.RefusedError); !errors.As(err, &r) || !strings.Contains(r.Text, "smaller requests") {
		t.Errorf("a request that fills the frame: %v", err)
	}
	c.do(1, strings.Repeat("x", frame/2))
}
