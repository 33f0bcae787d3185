package deploy

import "net/http"

// StoreDir is the subdirectory of the data directory that has Host.Store.
const StoreDir = "kv"

// Rebuilding reports whether Store has replaced a damaged store, and is not up to date yet. Such a store may lack the
// users and their permissions, so a mode must not serve its own APIs.
func (h *Host) Rebuilding() bool { return h.Repairs.Pending(StoreDir) }

// UnlessRebuilding returns a handler that refuses all requests while Rebuilding, and otherwise passes them to api.
func (h *Host) UnlessRebuilding(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h.Rebuilding() {
			http.Error(w, "this member is rebuilding its damaged store: ask another member",
				http.StatusServiceUnavailable)
			return
		}
		api.ServeHTTP(w, r)
	})
}
