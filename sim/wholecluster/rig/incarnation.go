package rig

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/crypto/bcrypt"

	"althing/server/member"
	"althing/server/member/core"
	"althing/server/mode"
	"althing/server/telemetry"
	"althing/sim/wholecluster/simdisk"
	"althing/sim/wholecluster/simnet"
)

// The timeouts of althing serve, and the pause of a service manager before a restart.
const (
	transferTimeout = 2 * time.Second
	closeTimeout    = 10 * time.Second
	restartPause    = time.Second
)

var errSlowClose = errors.New("the member did not close in time")

// An incarnation is one process of a machine. It does what althing serve does after it has parsed its flags.
type incarnation struct {
	machine *Machine
	mount   *simdisk.Mount
	sockets *simnet.Process
	member  atomic.Pointer[member.Member]
	cancel  context.CancelFunc // sends SIGTERM
	exited  chan struct{}
	fenced  atomic.Bool
	excused bool // guarded by machine.mu
}

// launch starts a process. The caller holds mu.
func (m *Machine) launch() *incarnation {
	p := &incarnation{machine: m, mount: m.Disk.Mount(), sockets: m.cluster.Net.Start(m.Addr),
		exited: make(chan struct{}), excused: m.excuses > 0}
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	config := p.config()
	go func() {
		err := p.serve(ctx, config)
		close(p.exited)
		if ctx.Err() == nil {
			m.onExit(p, err)
		} else if err != nil && !p.fenced.Load() {
			m.judgeExit(p, err)
		}
	}()
	return p
}

// Write passes a log line on, unless the process is dead.
func (p *incarnation) Write(line []byte) (int, error) {
	if p.fenced.Load() {
		return len(line), nil
	}
	p.machine.cluster.scan(line)
	return p.machine.log.Write(line)
}

func (p *incarnation) listen(port uint16) net.Listener {
	l, err := p.sockets.Listen(port)
	if err != nil {
		panic(err) // The previous process has been fenced.
	}
	return l
}

func (p *incarnation) config() member.Config {
	m, c := p.machine, p.machine.cluster
	config := member.Config{
		Name: m.Name, Dir: DataDir, Protocol: c.Protocol, Version: "simulated",
		Founders: m.Founders, Join: m.Join, Others: m.Others, ForceNewCluster: m.ForceNewCluster,
		Peer: p.listen(PeerPort), Clients: []net.Listener{p.listen(ClientPort)},
		HTTP:     []net.Listener{p.listen(MetricsPort)},
		PeerURLs: []string{m.PeerURL()}, ClientURLs: []string{m.ClientURL()},
		Env:       core.Env{Clock: m.Clock, Dial: p.sockets.Dial, FS: p.mount.MemberFS(c.TempDir())},
		ClientTLS: c.Certificates(), PeerTLS: c.Certificates(), PasswordCost: bcrypt.MinCost,
		Heartbeat: c.Heartbeat, Election: c.Election, LeaseReads: c.LeaseReads, CompactEvery: c.CompactEvery,
		Journal: telemetry.NewJournal(m.Name, telemetry.Outlet{To: p, Format: telemetry.Text, Level: slog.LevelDebug}),
	}
	if c.Row.Protocol == "dynamo" {
		redis := p.listen(RedisPort)
		if c.TLS {
			redis = member.Secure(redis)
		}
		config.Redis = []net.Listener{redis}
	}
	var settings mode.Settings
	for _, configure := range c.Configure {
		configure(m, &config, &settings)
	}
	config.Mode = settings.New
	return config
}

// serve runs a member until ctx ends or it fails. After a crash, the member is still closed: that stops its timers.
func (p *incarnation) serve(ctx context.Context, config member.Config) error {
	running, err := member.Start(ctx, config)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	p.member.Store(running)
	p.machine.cluster.changes.Add(1)
	select {
	case <-running.Failed():
	case <-ctx.Done():
		transfer, cancel := context.WithTimeout(context.Background(), transferTimeout)
		defer cancel()
		_ = running.HandOver(transfer) // The others elect a leader in any case.
	}
	closed := make(chan error, 1)
	go func() { closed <- running.Close() }()
	select {
	case err = <-closed:
	case <-running.Broken():
	case <-time.After(closeTimeout):
		if err = errSlowClose; !p.fenced.Load() && !p.mount.Disturbed() {
			p.machine.cluster.dumpGoroutines()
		}
	}
	return errors.Join(running.Err(), err)
}

// terminate sends SIGTERM, and waits for the exit as long as a service manager does.
func (p *incarnation) terminate() {
	defer p.machine.Impair()()
	p.cancel()
	select {
	case <-p.exited:
	case <-time.After(2 * closeTimeout):
	}
}

// onExit restarts a member that has exited by itself.
func (m *Machine) onExit(p *incarnation, err error) {
	m.judgeExit(p, err)
	m.mu.Lock()
	if m.current != p {
		m.mu.Unlock()
		return
	}
	m.fence(Kill)
	m.holds++
	m.mu.Unlock()
	time.AfterFunc(restartPause, m.release)
}

// judgeExit fails the run if nothing explains why a member has exited with an error.
func (m *Machine) judgeExit(p *incarnation, err error) {
	m.mu.Lock()
	m.exit = err
	excused := p.excused
	m.mu.Unlock()
	m.cluster.Logf("%s exits: %v", m.Name, err)
	unreachable := p.member.Load() == nil && strings.Contains(err.Error(), "join through")
	// A member must report the error of its disk, and not something that follows from mishandling it.
	disk := errors.Is(err, member.ErrFull) || errors.Is(err, errSlowClose) && p.mount.Disturbed() ||
		strings.Contains(err.Error(), syscall.EIO.Error()) || strings.Contains(err.Error(), syscall.ENOSPC.Error())
	if !excused && !disk && !unreachable && !m.leaving.Load() {
		m.cluster.Abortf("%s exited without a disk fault: %v", m.Name, err)
	}
}
