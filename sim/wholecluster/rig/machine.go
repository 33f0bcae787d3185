package rig

import (
	"fmt"
	"io"
	"net/netip"
	"sync"
	"sync/atomic"

	"althing/process"
	"althing/server/member"
	"althing/server/member/core"
	"althing/sim/wholecluster/bubble"
	"althing/sim/wholecluster/simdisk"
)

// The ports of every machine.
const (
	ClientPort = 23790 + iota
	PeerPort
	MetricsPort
	RedisPort
)

const (
	// DataDir is the data directory on every machine's disk.
	DataDir = "/simulated/data"
	// DiskBytes is small, so that WAL segments and memtables have their smallest size.
	DiskBytes = 64 << 20
)

// A Machine is a host with a disk and a clock. Like a service manager, it restarts its member when that exits.
type Machine struct {
	Name  string
	Addr  netip.Addr
	Disk  *simdisk.Disk
	Clock *bubble.Clock

	// These are flags of the member; see member.Config. Set them before Boot, or while the machine is Down.
	Founders        map[string][]string
	Join, Others    []string
	ForceNewCluster bool

	cluster          *Cluster
	log              io.Writer
	impaired, exempt atomic.Int32
	leaving          atomic.Bool

	mu      sync.Mutex
	holds   int // callers of Down that have not released it; 1 before Boot
	excuses int
	current *incarnation // nil while the member is down
	exit    error
}

// NewMachine returns a machine with an empty disk. It is not part of the cluster, and does not run.
func (c *Cluster) NewMachine(name string) *Machine {
	m := &Machine{Name: name, Addr: c.NewHost(), Clock: bubble.NewClock(), cluster: c, holds: 1,
		log: c.File(name + ".log")}
	m.Disk = simdisk.New(*c.Random("disk " + name), DiskBytes, c.DiskLatency, func(e string) { c.Reach("disk: " + e) })
	fs := m.Disk.Mount().MemberFS("")
	if err := fs.MkdirAll(DataDir, 0o700); err != nil {
		panic(err) // The disk is new.
	}
	for _, dir := range []string{"/", "/simulated"} {
		if err := fs.SyncDir(dir); err != nil {
			panic(err)
		}
	}
	return m
}

func (m *Machine) String() string { return m.Name }

// Address returns the host and a port.
func (m *Machine) Address(port uint16) string { return netip.AddrPortFrom(m.Addr, port).String() }

// ClientURL returns the URL for clients.
func (m *Machine) ClientURL() string { return m.cluster.Scheme() + "://" + m.Address(ClientPort) }

// PeerURL returns the URL for the other members.
func (m *Machine) PeerURL() string { return m.cluster.Scheme() + "://" + m.Address(PeerPort) }

// MetricsURL returns the URL of the metrics and health checks.
func (m *Machine) MetricsURL() string { return "http://" + m.Address(MetricsPort) }

// Member returns the running member, or nil while it is down or starting.
func (m *Machine) Member() *member.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current == nil {
		return nil
	}
	return m.current.member.Load()
}

// status returns the status of the running member, and whether it leads.
func (m *Machine) status() (process.Status, bool) {
	running := m.Member()
	if running == nil {
		return process.Status{}, false
	}
	s, _ := running.Status()
	return s, s.Leader == core.ReplicaOf(running.ID())
}

// Impair counts the machine as faulty in Cluster.Health, until the result is called.
func (m *Machine) Impair() (end func()) { return m.mark(&m.impaired) }

// Exempt says that requests through the machine may fail, although it is healthy and counts towards the quorum.
func (m *Machine) Exempt() (end func()) { return m.mark(&m.exempt) }

func (m *Machine) mark(count *atomic.Int32) func() {
	add := func(n int32) {
		count.Add(n)
		m.cluster.changes.Add(1)
	}
	add(1)
	return sync.OnceFunc(func() { add(-1) })
}

// Excuse allows each member that runs until the result is called to exit with an error. Other exits fail the run.
func (m *Machine) Excuse() (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.excuses++; m.current != nil {
		m.current.excused = true
	}
	return sync.OnceFunc(func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.excuses--
	})
}

// ExpectRemoval announces that the member is being removed. It may then exit, and stops serving at some point.
func (m *Machine) ExpectRemoval() {
	m.leaving.Store(true)
	m.Impair()
}

// Exit returns the error with which the last member exited by itself, or nil if none did.
func (m *Machine) Exit() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.exit
}

// A Stop is a way in which a member stops.
type Stop int

// The ways to stop.
const (
	Terminate Stop = iota // SIGTERM
	Kill                  // SIGKILL, which keeps the page cache
	PowerLoss
)

func (s Stop) String() string { return [...]string{"terminate", "kill", "power loss"}[s] }

// Boot starts the machine for the first time.
func (m *Machine) Boot() { m.release() }

// Down stops the member, and keeps it down until all callers of Down have called their results.
func (m *Machine) Down(how Stop) (release func()) {
	m.mu.Lock()
	m.holds++
	p := m.current
	m.mu.Unlock()
	if p != nil && how == Terminate {
		p.terminate()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current != nil {
		m.fence(how)
	}
	if how == PowerLoss {
		m.Disk.LosePower()
	}
	return sync.OnceFunc(m.release)
}

func (m *Machine) release() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.holds--; m.holds == 0 {
		m.current = m.launch()
	}
}

// fence cuts the current incarnation off from its disk, its network and its log. The caller holds mu.
func (m *Machine) fence(how Stop) {
	p := m.current
	m.current = nil
	m.cluster.changes.Add(1)
	fmt.Fprintf(m.log, "--- %v ---\n", how)
	p.fenced.Store(true)
	p.mount.Fence()
	if how == PowerLoss {
		p.sockets.PowerOff()
	} else {
		p.sockets.Kill()
	}
	p.cancel()
}
