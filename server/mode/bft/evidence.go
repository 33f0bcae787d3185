package member

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"althing/process"
	"althing/server/evidence"
)

// proofs says how far a member is with writing what one of its processes has found.
type proofs struct {
	kept   int  // number of accusations that are in files
	failed bool // the next one could not be written
}

// keepEvidence writes each new proof that another member lied to a file, and tells of it. One goroutine calls
// it, regularly: it tries again what failed.
func (m *Member) keepEvidence() {
	if !byzantine(m.c.Protocol) {
		return
	}
	m.keepProofs(groupID, m.group.Accusations(), &m.proofs)
	if m.consortium != nil {
		var all []process.Proof
		err := m.consortium.Look(func(p process.Process) {
			if a, ok := p.(process.Accuser); ok {
				all = a.Accusations()
			}
		})
		if err == nil {
			m.keepProofs(storeID, all, &m.storeProofs)
		}
	}
	if files, err := evidence.List(m.c.Dir); err == nil { // else the disk fails, and others say so
		m.metrics.Equivocators(len(files))
	}
}

func (m *Member) keepProofs(group uint32, all []process.Proof, at *proofs) {
	for ; at.kept < len(all); at.kept++ {
		lie := evidence.Named(all[at.kept].Text, m.titles())
		name, err := m.convict(group, &all[at.kept])
		if err != nil {
			if !at.failed {
				m.log.Error(lie+", and the proof cannot be written: trying again each second", "error", err)
			}
			at.failed = true
			return
		}
		at.failed = false
		m.log.Warn(lie+", which no honest member does: look at its machine, and check the proof with althing evidence",
			"proof", name)
	}
}

// signers returns the members whose keys this one knows.
func (m *Member) signers() (all []evidence.Member) {
	m.idMu.Lock()
	known := m.id.Keys
	m.idMu.Unlock()
	titles := m.titles()
	for _, id := range slices.Sorted(maps.Keys(known)) {
		all = append(all, evidence.Member{Name: titles[id], Replica: id, Key: known[id]})
	}
	return all
}

// convict writes the proof to a file, in place of an earlier one against the same member.
func (m *Member) convict(group uint32, p *process.Proof) (name string, err error) {
	f, err := evidence.New(m.id.protocol(), group, p)
	if err != nil {
		return "", err
	}
	f.Cluster, f.FoundBy, f.FoundAt = hex(m.id.Cluster), m.c.Name, time.Now().UTC().Truncate(time.Second)
	f.Lie, f.Members = evidence.Named(f.Lie, m.titles()), m.signers()
	b, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return "", err
	}
	name = filepath.Join(m.c.Dir, evidence.Name(p.Liar))
	err = os.Mkdir(filepath.Dir(name), 0o700)
	if err == nil {
		err = syncDir(m.c.Dir)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return name, WriteFile(name, append(b, '\n'))
}

// titles returns what the members are called.
func (m *Member) titles() map[process.ID]string {
	titles := make(map[process.ID]string)
	for _, r := range m.store.Members() {
		titles[process.ID(r.Replica)] = m.nameOf(&r)
	}
	return titles
}
