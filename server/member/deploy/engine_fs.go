package deploy

import (
	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/server/member/core"
)

// EngineFS returns a file system in the form that the storage engine uses. One that does not keep its files in the
// operating system's must have a method Engine. That is not a part of core.FS, so that core does not link the engine.
func EngineFS(files core.FS) vfs.FS {
	if own, ok := files.(interface{ Engine() vfs.FS }); ok {
		return own.Engine()
	}
	return vfs.Default
}
