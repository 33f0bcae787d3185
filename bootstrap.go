package althing

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"althing/internal/signing"
	"althing/process"
	"althing/server/member/core"
	"althing/server/node"
	"althing/server/rsm"
)

const (
	logDir   = "wal"
	stateDir = "state"
	// variant keeps the members and the directories of this library apart from those of the server.
	variant = "library"
)

// A bootstrap establishes the identity and the state of a starting member: it founds a cluster, joins one, or resumes.
type bootstrap struct {
	*host
	roster  *rosterService
	repairs *repairer
}

func (h *host) has(name string) bool {
	_, err := h.dir.FS.Stat(h.dir.Join(name))
	return err == nil
}

// establishIdentity sets host.self. For a founder that has never run, it returns the founders.
func (b *bootstrap) establishIdentity() (founders []rsm.Member, err error) {
	id, err := b.loadIdentity()
	earlier := id
	switch {
	case err != nil:
	case id != nil && (id.Restored || b.has(logDir)):
	case b.config.ForceNewCluster:
		err = fmt.Errorf("Config.ForceNewCluster needs the data of a member that has run, and %s has none", b.dir.Path)
	case b.config.Join:
		id, err = b.roster.join()
	default:
		id, founders, err = b.found(core.Found)
	}
	if err != nil {
		return nil, err
	}
	if b.self = core.NewSelf(b.dir, id); id.Started {
		return nil, nil
	}
	if earlier != nil { // The interrupted start may have made a checkpoint of the machine.
		id.Incarnation = earlier.Incarnation
	}
	return founders, b.saveIdentity(id)
}

// saveIdentity completes and saves the identity of a member that has never run. Its incarnation must be durable before
// a peer learns it.
func (h *host) saveIdentity(id *core.Identity) error {
	id.Protocol, id.Variant = string(h.config.Protocol), variant
	if id.Incarnation == 0 {
		id.Incarnation = rand.Uint64() | 1
	}
	return id.Save(h.dir)
}

// loadIdentity returns the identity in the directory, or nil if that is new.
func (b *bootstrap) loadIdentity() (*core.Identity, error) {
	hasData := b.has(logDir) || b.has(stateDir)
	if hasData {
		repair, err := core.RepairIdentity(b.dir, b.log)
		if err != nil {
			return nil, err
		}
		b.repairs.report("identity", repair)
	}
	id, err := core.LoadIdentity(b.dir)
	switch c := &b.config; {
	case err != nil:
		return nil, err
	case id == nil && hasData:
		return nil, fmt.Errorf("%s has no %s: %w", c.Dir, core.IdentityFile, core.ErrLost)
	case id == nil:
		return nil, nil
	case id.Variant != variant:
		return nil, fmt.Errorf("%s belongs to the Althing server: choose another Config.Dir", c.Dir)
	case id.Name != c.Name:
		return nil, fmt.Errorf("%s belongs to member %s: each member needs its own Config.Dir", c.Dir, id.Name)
	case id.Protocol != string(c.Protocol):
		return nil, fmt.Errorf("%s was created with protocol %s: set Config.Protocol to that, or move to %s with "+
			"Backup and Restore", c.Dir, id.Protocol, c.Protocol)
	case id.Started:
		return id, id.RequireData(b.dir, []string{logDir})
	}
	return id, nil
}

// A foundFunc is core.Found.
type foundFunc func(name, token string, founders map[string][]string) (*core.Identity, []core.Record, error)

// found returns the identity of a founder, and all founders.
func (h *host) found(derive foundFunc) (*core.Identity, []rsm.Member, error) {
	c, urls := &h.config, make(map[string][]string)
	if c.Peers[c.Name] == "" {
		return nil, nil, fmt.Errorf("Config.Peers must have the addresses of all founders, including %s", c.Name)
	}
	for name, address := range c.Peers {
		urls[name] = peerURLs(address)
	}
	id, records, err := derive(c.Name, c.Cluster, urls)
	if err != nil {
		return nil, nil, err
	}
	founders := make([]rsm.Member, len(records))
	for i, r := range records {
		founders[i] = rsm.Member{Replica: r.Replica, Name: r.Name, Address: c.Peers[r.Name]}
		if !h.byzantine {
			continue
		}
		if c.Keys.Members[r.Name] == nil {
			return nil, nil, fmt.Errorf("Config.Keys.Members lacks the key of founder %s", r.Name)
		}
		founders[i].Key = publicKey(c.Keys.Members[r.Name])
	}
	if h.byzantine {
		id.Keys, id.Founders = keysOf(founders), len(founders)
	}
	return id, founders, nil
}

func keysOf(members []rsm.Member) map[process.ID]signing.Public {
	keys := make(map[process.ID]signing.Public)
	for _, m := range members {
		keys[m.Replica] = m.Key
	}
	return keys
}

// openStore restores the machine. Once the log exists, the member may have taken part, and its state must stay.
func (b *bootstrap) openStore(machine StateMachine, hooks rsm.Hooks, founders []rsm.Member) (err error) {
	id, dir := b.self.Identity(), core.Dir{FS: b.dir.FS, Path: b.dir.Join(stateDir)}
	o := rsm.Options{Machine: machine, Dir: dir.FS.LogDir(dir.Path), Owner: id.Incarnation, Hooks: hooks,
		Byzantine: b.byzantine, Cluster: id.Cluster}
	for _, k := range b.config.Keys.Operators {
		o.Operators = append(o.Operators, publicKey(k))
	}
	if err = dir.Create(); err == nil && !id.Restored && !b.has(logDir) {
		err = rsm.Create(o, founders)
	}
	if err != nil {
		return err
	}
	b.store, err = rsm.Open(o)
	if errors.Is(err, rsm.ErrDamaged) && id.HasOtherReplica() && !b.config.ForceNewCluster && !id.Alone {
		b.repairs.beginRefill(err)
		return nil
	}
	return err
}

// forceNewCluster implements Config.ForceNewCluster. It changes nothing if the member's data have a gap.
func (b *bootstrap) forceNewCluster() error {
	id, force := b.self.Identity(), b.config.ForceNewCluster
	switch {
	case !force || id.Alone:
		return b.self.SetForced(force)
	case !process.Survives(b.protocol):
		return fmt.Errorf("Config.ForceNewCluster works only with protocol raft. With %s, call BackupStale at the "+
			"member with the highest Status.Applied, and Restore that backup", b.config.Protocol)
	case id.Forced:
		b.log.Warn("Config.ForceNewCluster took effect at an earlier start and is now ignored: remove it")
		return nil
	}
	o := node.Options{Self: id.Replica, Dir: b.dir.Path, OpenDir: b.dir.FS.LogDir, Disk: b.config.env.Disk, Log: b.log}
	logs, err := node.ReadUnapplied(o, map[uint32]node.StoppedReplica{group: {Protocol: b.protocol,
		State: b.store.State()}})
	switch log := logs[group]; {
	case err != nil:
	case log.StateLost:
		err = errors.New("Config.ForceNewCluster: this member has no state that its log continues. Try another " +
			"remaining member, or restore the latest backup")
	case log.Damage != nil:
		err = b.repairs.logs.CheckLosses(map[uint32]process.Damage{group: *log.Damage})
	}
	if err != nil {
		return err
	}
	return b.self.LeaveCluster(b.log)
}
