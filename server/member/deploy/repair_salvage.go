package deploy

import "context"

// A Checkable is an open store in which the member can look for damage.
type Checkable interface {
	Failer
	// Verify reads the store from the disk. Damage is an error that wraps kv.ErrDamaged, and does not fail the store.
	Verify(ctx context.Context, bytesPerSecond int64) error
	// Condemn fails the store with an error that wraps kv.ErrDamaged and the cause.
	Condemn(cause error)
}

// Opened returns the store that Open has opened in a directory, or nil if there is none or it is no Checkable.
func (r *Repairs) Opened(dir string) Checkable {
	r.mu.Lock()
	defer r.mu.Unlock()
	store, _ := r.stores[dir].Failer.(Checkable)
	return store
}

// DamagedDir returns the path of the damaged store that a pending one has replaced. It is missing if the store was.
func (r *Repairs) DamagedDir(dir string) string { return r.host.Dir.Join(dir) + damagedSuffix }

// End is Finish for a caller that reports the repair itself. It returns the cause, or "" if the store was not pending.
func (r *Repairs) End(dir string) (cause string, err error) {
	cause, pending, err := r.end(dir)
	if pending && cause == "" {
		cause = dir + " was damaged"
	}
	return cause, err
}
