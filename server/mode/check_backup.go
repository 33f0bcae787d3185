package mode

import (
	"fmt"

	"althing/protocol/dynamo"
	"althing/protocol/multileader"
	"althing/protocol/pnyx"
	"althing/server/etcd/backup"
)

// CheckBackup reads all data of a backup's store as a restored member would, and returns the number of keys that have a
// value. That is 0 if f.Store is nil. It holds one chunk in memory. An error in the data is a backup.ErrFile.
func CheckBackup(f *backup.File) (keys int64, err error) {
	if f.Store == nil {
		return 0, nil
	}
	var check func(chunk []byte) (int, error)
	switch f.Protocol {
	case dynamo.Protocol.Name:
		check = new(dynamo.Restorer).Check
	case multileader.Siblings.Name, multileader.LastWriter.Name:
		check = new(multileader.Restorer).Check
	case pnyx.Protocol.Name:
		var reader pnyx.ChunkReader
		check = func(chunk []byte) (int, error) {
			items, err := reader.Read(chunk)
			return len(items), err
		}
	default:
		return 0, fmt.Errorf("%w: this release cannot read the data of protocol %q", backup.ErrFile, f.Protocol)
	}
	err = f.Chunks(func(chunk []byte) error {
		n, err := check(chunk)
		if keys += int64(n); err != nil {
			return fmt.Errorf("%w: %w", backup.ErrFile, err)
		}
		return nil
	})
	if err == nil && keys != f.Store.Keys {
		err = fmt.Errorf("%w: it has %d of the store's %d keys", backup.ErrFile, keys, f.Store.Keys)
	}
	return keys, err
}
