package kv

import "context"

// AwaitDurable waits until the store has reached a revision, and would still have it after a power loss. The log alone
// does not ensure that, because a member may restart without knowing which of its entries are committed.
func (s *Store) AwaitDurable(ctx context.Context, revision int64) error {
	for {
		_, later := s.Changed()
		if current, _ := s.Revisions(); current >= revision {
			break
		}
		select {
		case <-later:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	p, err := s.pin()
	if err != nil {
		return err
	}
	defer p.engine.Release()
	return p.engine.Flush(ctx)
}
