package member

import (
	"althing/server/kv/engine"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// hasIdentity reports whether a directory has an identity, or a copy that counts. A copy without a store or a log does
// not: an operator has emptied the directory and overlooked it, or the first save was interrupted.
func hasIdentity(dir core.Dir) bool {
	has := func(name string) bool {
		_, err := dir.FS.Stat(dir.Join(name))
		return err == nil
	}
	return has(core.IdentityFile) || has(core.IdentityCopy) && (has(storeDir) || has(logDir))
}

// SavedIdentity returns the identity with which a member would start in a directory, or nil if it has none that is
// readable. It changes nothing.
func SavedIdentity(dir core.Dir) *core.Identity {
	if !hasIdentity(dir) {
		return nil
	}
	return core.PeekIdentity(dir)
}

// repairIdentity restores a lost file of the identity from the other one.
func repairIdentity(h *deploy.Host) error {
	if !hasIdentity(h.Dir) {
		return nil
	}
	repair, err := core.RepairIdentity(h.Dir, h.Log)
	if repair != "" {
		h.Repaired("identity", repair)
	}
	return err
}

// scrubIdentity reads the files of the identity from the disk, and rewrites them if necessary.
func scrubIdentity(h *deploy.Host) {
	for _, name := range []string{core.IdentityFile, core.IdentityCopy} {
		engine.Evict(deploy.EngineFS(h.FS), h.Dir.Join(name))
	}
	if repair, err := h.Self.Scrub(); err != nil {
		h.Log.Warn("could not repair the identity", "error", err)
	} else if repair != "" {
		h.Repaired("identity", repair)
	}
}
