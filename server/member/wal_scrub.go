package member

import (
	"context"

	"althing/server/member/deploy"
)

// scrubLog reads the write-ahead log from the disk. The node repairs and reports what is damaged.
func scrubLog(ctx context.Context, h *deploy.Host) {
	if err := h.Node.ScrubLog(ctx, diskCheckPace); err != nil && ctx.Err() == nil {
		h.Log.Warn("could not check the write-ahead log", "error", err)
	}
}
