package api

import (
	"fmt"
	"net/http"
	"time"

	"althing/process"
	"althing/protocol/pnyx"
)

// A ReadMode is the parameter "read" of a read or an export.
type ReadMode string

const (
	// ReadDefault first catches up with a quorum. If that fails, the answer says that it may be stale.
	ReadDefault ReadMode = ""
	// ReadLocal asks no other member, so the answer may always be stale.
	ReadLocal ReadMode = "local"
	// ReadFresh is like ReadDefault, but fails with status 503 instead of answering what may be stale.
	ReadFresh ReadMode = "fresh"
)

const (
	// StaleHeader has the reason why an export may be stale, or NotStale.
	StaleHeader, NotStale = "Althing-Stale", "false"
	// StalePrefix precedes the reason in errors and warnings.
	StalePrefix = "the answer may be stale: "
)

// A Reading is the answer to a read.
type Reading struct {
	Value
	// Stale is false if the value reflects every transaction that any member had acknowledged when the read began.
	Stale  bool   `json:"stale"`
	Reason string `json:"reason,omitempty"` // why it may be stale
}

// catchUp prepares a read as its mode says, and returns why it may be stale. It answers the request unless ok is set.
func (a *api) catchUp(w http.ResponseWriter, r *http.Request, key string) (stale string, ok bool) {
	switch mode := ReadMode(r.URL.Query().Get("read")); mode {
	case ReadLocal:
		return "a local read asks no other member", true
	case ReadDefault, ReadFresh:
		if stale = a.Member.CatchUp(r.Context(), key); stale == "" || mode == ReadDefault {
			return stale, true
		}
		http.Error(w, StalePrefix+stale, http.StatusServiceUnavailable)
	default:
		http.Error(w, fmt.Sprintf("read=%.80q: expected local or fresh, or no such parameter", mode),
			http.StatusBadRequest)
	}
	return "", false
}

func (a *api) get(w http.ResponseWriter, r *http.Request) {
	v := pnyx.Item{Key: r.URL.Query().Get("key")}
	if v.Key == "" {
		http.Error(w, "expected a key, as in /tx?key=KEY", http.StatusBadRequest)
		return
	}
	began := time.Now()
	if !a.may(w, r, false, v.Key) {
		return
	}
	stale, ok := a.catchUp(w, r, v.Key)
	if ok && a.look(w, func(p *pnyx.Replica) { v.Value, v.Version = p.Value(v.Key) }) {
		a.Served(process.Read, time.Since(began))
		answer(w, http.StatusOK, Reading{valueOf(v), stale != "", stale})
	}
}
