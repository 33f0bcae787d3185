package kv

// InUse returns the bytes of all versions that the sweeper has not removed. It costs two
// reads of memory. A range counts as empty until it is Measured.
func (s *Store) InUse() int64 {
	p := s.pub.Load()
	if p == nil {
		return 0
	}
	if p.meta.desc == nil {
		return int64(p.meta.written - min(p.meta.written, s.freed.Load()))
	}
	if surplus := s.surplus.Load(); surplus != nil {
		return max(0, int64(p.meta.written-s.freed.Load())-*surplus)
	}
	return 0
}

// Measured reports whether the size of a range is known. It is counted in the background after each start and split.
func (s *Store) Measured() bool { return s.surplus.Load() != nil }

// Size returns the size of the store's files, and InUse. Total is raised to at least InUse, because recent writes are
// in memory and files are compressed. The difference is what Reclaim can free.
func (s *Store) Size() (total, inUse int64) {
	p, err := s.pin()
	if err != nil {
		return 0, 0
	}
	defer p.engine.Release()
	inUse = s.InUse()
	return max(int64(p.engine.RawDB().Metrics().DiskSpaceUsage()), inUse), inUse
}

// OpenReads returns how many reads are in progress that the engine holds a state for.
func (s *Store) OpenReads() int {
	p, err := s.pin()
	if err != nil {
		return 0
	}
	defer p.engine.Release()
	return p.engine.RawDB().Metrics().Snapshots.Count
}
