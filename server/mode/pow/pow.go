package member

import (
	"net/http"
	"time"
)

// Sealing has the settings of protocols that seal blocks by work. All members need the same Interval and Effort.
type Sealing struct {
	Interval time.Duration // from block to block
	Effort   uint64        // hashes that the first blocks take
	Depth    int           // blocks that confirm a write before it is answered
	Share    float64       // of one processor; see node.Limits
}

// HeadersPath is where a member serves the headers of its chain over HTTP: 80 bytes each, the oldest first.
const HeadersPath = "/headers"

func (m *Member) serveHeaders(w http.ResponseWriter, r *http.Request) {
	b, err := m.group.Headers(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = w.Write(b) // whoever asked is gone: nobody to tell
}
