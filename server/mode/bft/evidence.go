package bft

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"althing/process"
	"althing/server/evidence"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// An evidenceWriter saves equivocation evidence in the data directory, one file for each Byzantine member.
type evidenceWriter struct {
	host    *deploy.Host
	sources []*evidenceSource
}

// An evidenceSource is a process that finds evidence.
type evidenceSource struct {
	group  uint32
	proofs func() []process.Proof
	saved  int  // number of proofs that are in files
	failed bool // the next one could not be written
}

// CollectEvidence makes Run save the proofs of a group. proofs returns all that were found so far, or nil if it cannot
// tell. It must be called before Run.
func (m *Mode) CollectEvidence(group uint32, proofs func() []process.Proof) {
	m.evidence.sources = append(m.evidence.sources, &evidenceSource{group: group, proofs: proofs})
}

// Signers returns the members whose keys this member knows.
func Signers(h *deploy.Host) (all []evidence.Member) {
	keys, names := h.Self.Identity().Keys, h.Names()
	for _, id := range slices.Sorted(maps.Keys(keys)) {
		all = append(all, evidence.Member{Name: names[id], Replica: id, Key: keys[id]})
	}
	return all
}

// run saves and logs each new proof, and retries the writes that failed.
func (w *evidenceWriter) run(ctx context.Context) {
	h := w.host
	for range h.NowAndEvery(ctx, core.PollInterval) {
		for _, s := range w.sources {
			w.saveNew(s)
		}
		if files, err := evidence.List(h.FS.ReadDir, h.Dir.Path); err == nil { // Disk errors show elsewhere.
			h.Metrics.Equivocators(len(files))
		}
	}
}

func (w *evidenceWriter) saveNew(s *evidenceSource) {
	h := w.host
	for all := s.proofs(); s.saved < len(all); s.saved++ {
		fault := evidence.Named(all[s.saved].Text, h.Names())
		name, err := w.save(s.group, &all[s.saved])
		if err != nil {
			if !s.failed {
				h.Log.Error(fault+", and the proof cannot be written: trying again each second", "error", err)
			}
			s.failed = true
			return
		}
		s.failed = false
		h.Log.Warn(fault+", which no honest member does: look at its machine, and check the proof with "+
			"althing evidence", "proof", name)
	}
}

// save writes a proof to a file, which replaces an earlier one against the same member.
func (w *evidenceWriter) save(group uint32, p *process.Proof) (name string, err error) {
	h, id := w.host, w.host.Self.Identity()
	f, err := evidence.New(id.ProtocolName(), group, p)
	if err != nil {
		return "", err
	}
	f.Cluster, f.FoundBy, f.FoundAt = core.Hex(id.Cluster), h.Name, h.Clock.Date().UTC().Truncate(time.Second)
	f.Lie, f.Members = evidence.Named(f.Lie, h.Names()), Signers(h)
	b, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return "", err
	}
	name = h.Dir.Join(evidence.Name(p.Liar))
	err = h.FS.Mkdir(filepath.Dir(name))
	if err == nil {
		err = h.FS.SyncDir(h.Dir.Path)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return name, h.FS.WriteFile(name, append(b, '\n'))
}
