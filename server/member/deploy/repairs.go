package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/node"
)

// A repair keeps its progress in the names of files beside the store, which no damaged block can change. Each step is
// durable before the next, and a start repeats an interrupted one:
//
//  1. STORE.corrupt is written, with the cause as its content.
//  2. The closed STORE is renamed to STORE.damaged.
//  3. STORE.corrupt is renamed to STORE.repairing. Only now is an empty STORE created.
//  4. Once STORE is up to date, STORE.damaged is deleted, and then STORE.repairing.
const (
	corruptSuffix   = ".corrupt"
	damagedSuffix   = ".damaged"
	repairingSuffix = ".repairing"
)

// RepairFiles returns the names that the repair of a store may create beside it.
func RepairFiles(store string) []string {
	return []string{store + corruptSuffix, store + damagedSuffix, store + repairingSuffix}
}

// ErrReplay is the cause with which a mode has an intact store replaced. That is not reported as a repair of the disk.
var ErrReplay = errors.New("a chain with more work has replaced blocks that the store had applied, so the state is " +
	"computed again from the first block")

// isReplay reports whether a saved cause is ErrReplay.
func isReplay(cause string) bool { return strings.Contains(cause, ErrReplay.Error()) }

// A Failer is an open store.
type Failer interface {
	// Err returns why the store has failed, or nil. An error that wraps kv.ErrDamaged calls for a repair.
	Err() error
}

// A StoreSpec describes a store in the data directory.
type StoreSpec struct {
	Dir      string // relative to the data directory
	Existing bool   // it has been created, so it is damaged if it is missing
	// Repairable reports whether peers can refill an empty store. If not, a damaged one is left as it is.
	Repairable func() bool
	// Salvaged means that a replacement begins with the readable part of the damaged store, and then takes writes that
	// may have no other copy. So if it is damaged in turn, it becomes the store to salvage.
	Salvaged bool
}

// Repairs replaces damaged stores by empty ones, which their protocols then refill from peers. It also lists the
// repairs of all parts, finished or not. It is safe for concurrent use.
type Repairs struct {
	history

	mu         sync.Mutex
	stores     map[string]openStore // by directory
	pending    map[string]string    // the causes, by directory
	unfinished map[string]string    // see SetUnfinished
}

type openStore struct {
	StoreSpec
	Failer
}

// NewRepairs returns the Repairs of a member that has opened no store yet.
func NewRepairs(h *Host) *Repairs {
	return &Repairs{history: history{host: h, incidents: make(map[string]time.Time)},
		stores: make(map[string]openStore), pending: make(map[string]string), unfinished: make(map[string]string)}
}

// Open opens a store with open, which must return kv.ErrDamaged and change nothing if an existing store is missing or
// unreadable. Such a store, or one that Mark has marked, is set aside, and open is called for an empty one.
func (r *Repairs) Open(s StoreSpec, open func(existing bool) (Failer, error)) error {
	store, err := r.resume(s, open)
	if errors.Is(err, kv.ErrDamaged) && s.Repairable() {
		if err = r.mark(s.Dir, err); err == nil {
			store, err = r.resume(s, open)
		}
	}
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stores[s.Dir] = openStore{s, store}
	return nil
}

// resume continues the repair of a store, if one has begun, and opens it.
func (r *Repairs) resume(s StoreSpec, open func(existing bool) (Failer, error)) (Failer, error) {
	h := r.host
	path := h.Dir.Join(s.Dir)
	if s.Repairable() {
		if err := setAside(h.FS, path, s.Salvaged); err != nil {
			return nil, fmt.Errorf("set the damaged store %s aside: %w", path, err)
		}
	}
	if pending, err := exists(h.FS, path+repairingSuffix); err != nil {
		return nil, err
	} else if !pending {
		return open(s.Existing)
	}
	content, _ := h.FS.ReadFile(path + repairingSuffix) // The cause only informs the operator.
	r.begin(s.Dir, strings.TrimSpace(strings.ToValidUTF8(string(content), "")))
	return open(false)
}

// begin makes a store pending.
func (r *Repairs) begin(dir, cause string) {
	h := r.host
	if isReplay(cause) {
		h.Log.Warn(ErrReplay.Error())
	} else {
		h.Log.Warn("a store is damaged, and is rebuilt from the other members", "store", h.Dir.Join(dir),
			"cause", cause)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending[dir] = cause
}

func exists(files core.FS, name string) (bool, error) {
	_, err := files.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// setAside takes steps 2 and 3, if the store is marked.
func setAside(files core.FS, path string, salvaged bool) error {
	if marked, err := exists(files, path+corruptSuffix); !marked {
		return err
	}
	err := moveDamaged(files, path, salvaged)
	if err == nil {
		err = files.SyncDir(filepath.Dir(path))
	}
	if err == nil {
		err = files.Rename(path+corruptSuffix, path+repairingSuffix)
	}
	if err != nil {
		return err
	}
	return files.SyncDir(filepath.Dir(path))
}

// moveDamaged takes step 2. If the store is itself a replacement, only one of the two damaged stores is kept.
func moveDamaged(files core.FS, path string, salvaged bool) error {
	if present, err := exists(files, path); !present {
		return err
	}
	kept, err := exists(files, path+damagedSuffix)
	if err != nil {
		return err
	}
	if kept && !salvaged { // All that the replacement has came from a peer or from the log.
		return files.RemoveAll(path)
	}
	if err := files.RemoveAll(path + damagedSuffix); err != nil {
		return err
	}
	return files.Rename(path, path+damagedSuffix)
}

// mark takes step 1.
func (r *Repairs) mark(dir string, cause error) error {
	h := r.host
	text := strings.ReplaceAll(cause.Error(), "\n", "; ")
	err := core.Dir{FS: h.FS, Path: filepath.Dir(h.Dir.Join(dir))}.Create()
	if err == nil {
		err = h.FS.WriteFile(h.Dir.Join(dir)+corruptSuffix, []byte(text+"\n"))
	}
	if err != nil {
		return fmt.Errorf("mark %s for repair (%s): %w", h.Dir.Join(dir), text, err)
	}
	return nil
}

// Marked returns an error that wraps kv.ErrDamaged if a store was found to be damaged, and is not set aside yet.
func (r *Repairs) Marked(dir string) error {
	marked, err := exists(r.host.FS, r.host.Dir.Join(dir)+corruptSuffix)
	if marked {
		return fmt.Errorf("%w: %s is marked for repair", kv.ErrDamaged, r.host.Dir.Join(dir))
	}
	return err
}

func (r *Repairs) openStores() []openStore {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.stores))
}

// Mark marks the open stores that have failed with kv.ErrDamaged, so that the next Open replaces them. It reports
// whether a restart of the member would repair it. Nothing is marked if one of them cannot be repaired.
func (r *Repairs) Mark() (restart bool, err error) {
	damaged := slices.DeleteFunc(r.openStores(), func(s openStore) bool { return !errors.Is(s.Err(), kv.ErrDamaged) })
	if slices.ContainsFunc(damaged, func(s openStore) bool { return !s.Repairable() }) {
		return false, nil
	}
	for _, s := range damaged {
		if err := r.mark(s.Dir, s.Err()); err != nil {
			return false, err
		}
	}
	return len(damaged) > 0, nil
}

// Repairable reports whether an open store would be repaired if it failed with kv.ErrDamaged.
func (r *Repairs) Repairable(store Failer) bool {
	return slices.ContainsFunc(r.openStores(), func(s openStore) bool { return s.Failer == store && s.Repairable() })
}

// Outdated begins the repair of an open store that lacks entries which its log no longer has, for example because its
// manifest was truncated. The store is consistent, so it stays until a snapshot replaces it. If peers cannot supply
// one, Outdated returns an error that wraps kv.ErrDamaged.
func (r *Repairs) Outdated(dir string) error {
	r.mu.Lock()
	s, open := r.stores[dir]
	_, pending := r.pending[dir]
	r.mu.Unlock()
	if !open || pending {
		return nil
	}
	const cause = "it is older than the log"
	h := r.host
	path := h.Dir.Join(dir)
	if !s.Repairable() {
		return fmt.Errorf("%w: %s: %s", kv.ErrDamaged, path, cause)
	}
	if err := h.FS.WriteFile(path+repairingSuffix, []byte(cause+"\n")); err != nil {
		return fmt.Errorf("mark %s for repair: %w", path, err)
	}
	r.begin(dir, cause)
	return nil
}

// Pending reports whether an open store is outdated or has replaced a damaged one, until Finish is called.
func (r *Repairs) Pending(dir string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, pending := r.pending[dir]
	return pending
}

// Finish ends the repair of a store that is up to date again, and reports it. source says where the data came from.
func (r *Repairs) Finish(dir, source string) error {
	cause, pending, err := r.end(dir)
	if pending && err == nil && !isReplay(cause) {
		r.host.Repaired("store", fmt.Sprintf("%s was rebuilt from %s; the cause: %s", dir, source, cause))
	}
	return err
}

// Forget gives up a store that the member no longer needs, with its repair.
func (r *Repairs) Forget(dir string) error {
	r.mu.Lock()
	delete(r.stores, dir)
	r.mu.Unlock()
	_, _, err := r.end(dir)
	return err
}

// end takes step 4, if the store is pending.
func (r *Repairs) end(dir string) (cause string, pending bool, err error) {
	r.mu.Lock()
	cause, pending = r.pending[dir]
	r.mu.Unlock()
	if !pending {
		return "", false, nil
	}
	files, path := r.host.FS, r.host.Dir.Join(dir)
	for _, name := range []string{path + damagedSuffix, path + repairingSuffix} {
		if err := errors.Join(files.RemoveAll(name), files.SyncDir(filepath.Dir(path))); err != nil {
			return cause, true, fmt.Errorf("finish the repair of %s: %w", path, err)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_, pending = r.pending[dir]
	delete(r.pending, dir)
	return cause, pending, nil
}

// SetUnfinished describes a repair that is waiting or cannot complete, other than that of a pending store. It replaces
// the earlier text for the key; "" removes it.
func (r *Repairs) SetUnfinished(key, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unfinished[key] = text; text == "" {
		delete(r.unfinished, key)
	}
}

// Unfinished describes all unfinished repairs, in a stable order.
func (r *Repairs) Unfinished() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.Collect(maps.Values(r.unfinished))
	for dir, cause := range r.pending {
		if isReplay(cause) {
			all = append(all, ErrReplay.Error())
			continue
		}
		all = append(all, "the store "+dir+" was damaged, and waits for the data of another member")
	}
	slices.Sort(all)
	return all
}

// Refilled reports whether a store that started empty has all that its group has committed. It needs a leader.
func Refilled(ctx context.Context, store *kv.Store, g *node.Group) bool {
	if store.State().Index == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, core.AskTimeout)
	defer cancel()
	_, err := g.Barrier(ctx)
	return err == nil
}
