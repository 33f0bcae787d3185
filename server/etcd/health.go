package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/server/kv"
)

// stalledReadTimeout bounds a check on a stalled disk, so that a probe gets the reason within its usual second.
const stalledReadTimeout = 500 * time.Millisecond

// healthHandler serves the HTTP health checks.
type healthHandler struct {
	*backend
	registrar *registrar
}

// Health returns the handler of /health, /livez, /readyz and /version, for load balancers and kubelets.
func (s *Server) Health() http.Handler { return (&healthHandler{s.backend, s.registrar}).routes() }

func (s *healthHandler) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /health", s.serveHealth)
	mux.Handle("GET /livez", s.checks("livez", "serializable_read"))
	mux.Handle("GET /livez/{check}", s.checks("livez", "serializable_read"))
	ready := []string{"data_corruption", "serializable_read", "linearizable_read", "non_learner", "disk_stall"}
	mux.Handle("GET /readyz", s.checks("readyz", ready...))
	mux.Handle("GET /readyz/{check}", s.checks("readyz", ready...))
	mux.HandleFunc("GET /version", s.serveVersion)
	return mux
}

func (s *healthHandler) serveHealth(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	reason := s.alarmReason(q["exclude"])
	if err := s.checkRepaired(); err != nil && reason == "" && q.Get("serializable") != "true" {
		reason = err.Error() // A liveness probe must not restart a member during its repair.
	}
	if err := s.noDiskStall(r.Context()); err != nil && reason == "" && q.Get("serializable") != "true" {
		reason = err.Error() // A restart would not help, and could not complete.
	}
	check := s.linearizableRead
	if q.Get("serializable") == "true" {
		check = s.serializableRead
	}
	if reason == "" {
		if err := check(r.Context()); err != nil {
			reason = "RANGE ERROR:" + err.Error()
		}
	}
	s.Metrics.Clients.Health(reason == "")
	code := http.StatusOK
	if reason != "" {
		code = http.StatusServiceUnavailable
	}
	writeJSON(w, code, struct {
		Health string `json:"health"`
		Reason string `json:"reason"`
	}{fmt.Sprint(reason == ""), reason})
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(b) // A failure means that the client is gone.
}

func (s *healthHandler) serveVersion(w http.ResponseWriter, _ *http.Request) {
	cluster := majorMinor(s.Version) + ".0"
	writeJSON(w, http.StatusOK, struct {
		Server  string `json:"etcdserver"`
		Cluster string `json:"etcdcluster"`
		Storage string `json:"storage"`
	}{s.Version, cluster, cluster})
}

// checks serves all the named checks, or the one in the path. The query parameter exclude skips a check, and verbose
// reports each one.
func (s *healthHandler) checks(name string, names ...string) http.Handler {
	run := map[string]func(context.Context) error{
		"data_corruption":   s.noCorruption,
		"serializable_read": s.serializableRead,
		"linearizable_read": s.linearizableRead,
		"non_learner":       s.nonLearner,
		"disk_stall":        s.noDiskStall,
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		todo := names
		if one := r.PathValue("check"); one != "" {
			if !slices.Contains(names, one) {
				http.NotFound(w, r)
				return
			}
			todo = []string{one}
		}
		q := r.URL.Query()
		var told strings.Builder
		failed := false
		for _, n := range todo {
			if slices.Contains(q["exclude"], n) {
				fmt.Fprintf(&told, "[+]%s excluded: ok\n", n)
				continue
			}
			err := run[n](r.Context())
			s.Metrics.Clients.Checked(name, n, err)
			if err != nil {
				failed = true
				fmt.Fprintf(&told, "[-]%s failed: %v\n", n, err)
				continue
			}
			fmt.Fprintf(&told, "[+]%s ok\n", n)
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		switch {
		case failed:
			http.Error(w, told.String()+name+" check failed", http.StatusServiceUnavailable)
		case q.Has("verbose"):
			fmt.Fprintf(w, "%sok\n", told.String())
		default:
			fmt.Fprintln(w, "ok")
		}
	})
}

func (s *healthHandler) serializableRead(context.Context) error {
	_, err := s.Store.Range(&kv.Range{Key: []byte("a"), Limit: 1})
	if errors.Is(err, kv.ErrSharded) { // The store is alive, which is all that this checks.
		return nil
	}
	return err
}

// linearizableRead also requires that the member is listed as started, so that /health and /readyz both imply it.
func (s *healthHandler) linearizableRead(ctx context.Context) error {
	if s.noDiskStall(ctx) != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, stalledReadTimeout)
		defer cancel()
	}
	if !s.hasLeader() {
		return rpctypes.ErrGRPCNoLeader // A probe should not wait for an election.
	}
	if err := s.barrier(ctx); err != nil {
		return err
	}
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	if !s.registrar.awaitRecord(bounded) {
		return errUnlisted
	}
	if _, err := s.keys.WatchRevision(ctx); err != nil {
		return err
	}
	return s.serializableRead(ctx)
}

func (s *healthHandler) noCorruption(context.Context) error {
	for _, a := range s.Store.Alarms() {
		if a.Kind == kv.Corrupt {
			return fmt.Errorf("member %x raised the alarm CORRUPT", a.Member)
		}
	}
	return s.checkRepaired()
}

func (s *healthHandler) noDiskStall(context.Context) error {
	if s.CheckDisk == nil {
		return nil
	}
	return s.CheckDisk()
}

func (s *healthHandler) nonLearner(context.Context) error {
	if !s.isVoter() {
		return errors.New("this member is not a voter (yet)")
	}
	return nil
}
