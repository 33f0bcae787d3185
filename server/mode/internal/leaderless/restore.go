package leaderless

import (
	"althing/process"
	"althing/server/etcd/backup"
	"althing/server/node"
)

// loadedKey is a record of the host, above all keys of a process. It says that the database has the restored records.
const loadedKey = "~restored"

// LoadRestored writes the records of a restored member into the database, which must be open. convert is called with
// every chunk, even if an interrupted start has loaded them already: that start may have taken writes since, so its
// records stay.
func (s *Storage) LoadRestored(convert func(chunk []byte) ([]process.Record, error)) error {
	h := s.host
	mark, err := s.db.Read(loadedKey)
	if err != nil {
		return err
	}
	loaded := mark != nil
	if !loaded { // The database would wait for space without end.
		if err := backup.Room(h.FS.Scratch(h.Dir.Path), uint64(h.RestoredStore().Bytes)); err != nil {
			return err
		}
	}
	err = h.RestoredChunks(func(chunk []byte) error {
		records, err := convert(chunk)
		if err != nil || loaded {
			return err
		}
		return s.db.Apply([]node.Change{{Records: records}})
	})
	if err != nil || loaded {
		return err
	}
	if err := s.db.Sync(); err != nil {
		return err
	}
	if err := s.db.Apply([]node.Change{{Records: []process.Record{{Key: loadedKey, Value: []byte{1}}}}}); err != nil {
		return err
	}
	return s.db.Sync()
}
