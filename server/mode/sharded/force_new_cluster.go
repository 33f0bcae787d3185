package sharded

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/ranges"
)

// A forced new cluster replaces the stores of all ranges before the node opens:
//
//  1. The stores and the WAL are read. If data are missing and the operator has not accepted that, nothing changes.
//  2. The identity records that the member continues alone. Until the node has opened, every start repeats all steps.
//  3. Each store applies the rest of its log. Transactions and leases on which the stores disagree are ended.
//  4. The new stores are made in another directory, as hard links, and the meta group's store gets their directory.
//  5. The roster is emptied, so that the WAL drops the old replicas, and the new stores take the place of the old.
//
// The stores that a start finds are all old or all new, and either kind is a valid input of step 1.
const (
	newSuffix = ".new"
	oldSuffix = ".old"
)

// A MissingError refuses a forced new cluster, because the member has no usable replica of some keys.
type MissingError struct {
	Spans []kv.Span
	Token string // the Settings.DiscardMissing that accepts their loss
	// Resumed says that an interrupted start has already left the old cluster.
	Resumed bool
}

func (e *MissingError) Error() string {
	other := "Nothing was changed. Try another remaining member, or restore the latest backup"
	if e.Resumed {
		other = "An interrupted start has already left the old cluster"
	}
	return fmt.Sprintf("--force-new-cluster: this member has no usable replica of the keys in %s. %s. To continue "+
		"without these keys, add --discard-missing-ranges=%s", spanList(e.Spans), other, e.Token)
}

func spanList(spans []kv.Span) string {
	names := make([]string, len(spans))
	for i, s := range spans {
		names[i] = s.String()
	}
	return strings.Join(names, ", ")
}

// missingToken ties the operator's consent to one cluster and one loss, so that a flag which was left in place does not
// discard other keys.
func missingToken(id *core.Identity, spans []kv.Span) string {
	cluster := id.Cluster
	if id.Alone {
		cluster = id.Former[len(id.Former)-1]
	}
	h := fnv.New64a()
	fmt.Fprint(h, cluster, spanList(spans))
	return core.Hex(h.Sum64())
}

// ContinueAlone makes this member the only replica of every range.
func (m *Mode) ContinueAlone(leave func() error) (err error) {
	h, r, id := m.Host, m.ranges, m.Host.Self.Identity()
	if id.Alone {
		if err := r.finishSwap(); err != nil {
			return err
		}
	}
	s := &salvage{host: h, ranges: r, stores: make(map[string]*kv.Store)}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.read(); err != nil {
		return err
	}
	if err := s.checkLosses(); err != nil {
		return err
	}
	if !h.Store.Sharded() && !slices.ContainsFunc(s.logs[kv.MetaGroup].Entries, kv.IsSplit) {
		return leave()
	}
	if r.Self > ranges.MaxNode {
		return fmt.Errorf("--force-new-cluster: only the first %d members of a cluster can have ranges: use "+
			"another member, or restore the latest backup", ranges.MaxNode)
	}
	missing := s.missing()
	if token := missingToken(id, missing); len(missing) > 0 && token != m.settings.DiscardMissing {
		return &MissingError{Spans: missing, Token: token, Resumed: id.Alone}
	}
	if err := leave(); err != nil {
		return err
	}
	if len(missing) > 0 {
		h.Log.Warn("continuing without some keys, as --discard-missing-ranges allows", "keys", spanList(missing))
	}
	if err := s.rebuild(len(missing) > 0); err != nil {
		return fmt.Errorf("rebuild the ranges for --force-new-cluster, which the next start resumes: %w", err)
	}
	return nil
}

// rebuild takes steps 3 to 5. lossy says that keys are missing.
func (s *salvage) rebuild(lossy bool) (err error) {
	defer func() { // A store panics if its disk fails.
		if broken := recover(); broken != nil {
			if err, _ = broken.(error); err == nil {
				panic(broken)
			}
		}
	}()
	meta := s.host.Store
	if err := s.applyLogs(); err != nil {
		return err
	}
	if !meta.Sharded() { // The Split in its log was void. The node gives up that log, because the store is ahead of it.
		_, err := meta.Sync()
		return err
	}
	d, err := ranges.DecodeDirectory(meta.RangeState().Directory)
	if err != nil {
		return err
	}
	stores := s.sorted()
	earliest, _, _ := new(kernelClock).bounds(s.host.Clock.Date(), s.ranges.Uncertainty)
	revision, err := reconcileStores(meta, stores, lossy, func(highest int64) int64 {
		return d.SalvageRevision(highest, earliest)
	})
	if err != nil {
		return err
	}
	if d, err = s.fork(d, stores, revision); err != nil {
		return err
	}
	if err := execute(meta, &kv.SetDirectory{Version: d.Version, Directory: d.Encode()}); err != nil {
		return err
	}
	for _, store := range append(stores, meta) { // Their logs are given up.
		if _, err := store.Sync(); err != nil {
			return err
		}
	}
	if err := s.removeUnusable(); err != nil {
		return err
	}
	s.host.Log.Info("this member has the only replica of every range", "ranges", len(d.WithKeys()),
		"revision", revision)
	if err := s.close(); err != nil {
		return err
	}
	return s.ranges.swap()
}

// fork makes the new stores, and returns their directory.
func (s *salvage) fork(d *ranges.Directory, stores []*kv.Store, revision int64) (*ranges.Directory, error) {
	r, dir := s.ranges, s.ranges.Dir+newSuffix
	if err := errors.Join(r.makeDir(), r.FS.RemoveAll(dir)); err != nil {
		return nil, err
	}
	if err := (core.Dir{FS: r.FS, Path: dir}).Create(); err != nil {
		return nil, err
	}
	states := make([]kv.RangeState, len(stores))
	for i, store := range stores {
		states[i] = store.RangeState()
	}
	next, sources := d.Salvage(r.Self, states)
	for i, g := range next.Groups {
		from := s.host.Store
		if sources[i] >= 0 {
			from = stores[sources[i]]
		}
		child := kv.Child{Group: g.Group, Span: g.Span, Voters: []process.ID{r.Self}}
		if err := from.Fork(child, g.Epoch, revision, filepath.Join(dir, replicaDir(g.Group, r.Self))); err != nil {
			return nil, fmt.Errorf("make range %d: %w", g.Group, err)
		}
	}
	return next, r.FS.SyncDir(dir)
}

// swap takes step 5.
func (r *Ranges) swap() error {
	if err := r.record(func(next Roster) {
		clear(next.Running)
		clear(next.Gone)
	}); err != nil {
		return err
	}
	if err := r.rename(r.Dir, r.Dir+oldSuffix); err != nil {
		return err
	}
	return r.finishSwap()
}

// finishSwap completes a swap that has moved the old stores away.
func (r *Ranges) finishSwap() error {
	_, err := r.FS.Stat(r.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		if err = r.rename(r.Dir+newSuffix, r.Dir); errors.Is(err, fs.ErrNotExist) { // The member never had a range.
			return nil
		}
	}
	if err == nil { // A crash may have come between a rename and its sync.
		err = r.FS.SyncDir(filepath.Dir(r.Dir))
	}
	if err == nil {
		err = r.FS.RemoveAll(r.Dir + oldSuffix)
	}
	if err != nil {
		return fmt.Errorf("replace the stores in %s: %w", deploy.RangesDir, err)
	}
	return r.FS.SyncDir(filepath.Dir(r.Dir))
}

func (r *Ranges) rename(from, to string) error {
	if err := r.FS.Rename(from, to); err != nil {
		return err
	}
	return r.FS.SyncDir(filepath.Dir(to))
}
