package serve

import (
	"context"
	"log/slog"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"althing/cmd/internal/instance"
	"althing/process"
)

// A service manager, such as systemd for a unit with Type=notify, is told when the member is ready,
// so that a restart of one member after the other never stops two at a time.
const (
	// extendInterval is how often the manager is asked for more time while the member starts.
	extendInterval = 10 * time.Second
	extendTimeout  = "EXTEND_TIMEOUT_USEC=60000000"
	// founderQuorumTimeout is how long a founder has to connect to a quorum. Without one it reports that it is ready,
	// because it cannot be listed until the manager has started the next founder.
	founderQuorumTimeout = time.Second
	// maxStalledIntervals is the number of intervals without a leader after which the member reports that it is
	// ready all the same: too few members run, and the manager may be waiting to start the next one.
	maxStalledIntervals = 3
)

// A notifier tells the service manager, if there is one, about one member.
type notifier struct {
	started chan *instance.Member
	listed  chan struct{} // closed once the member is listed as started
}

// newNotifier asks for time until the member is ready, or ctx ends.
func newNotifier(ctx context.Context) *notifier {
	n := &notifier{make(chan *instance.Member, 1), make(chan struct{})}
	go func() {
		tick := time.NewTicker(extendInterval)
		defer tick.Stop()
		for {
			select {
			case m := <-n.started:
				if n.awaitReady(ctx, m, tick.C, func() { notify(m.Log, extendTimeout) }) {
					notify(m.Log, daemon.SdNotifyReady)
				}
				return
			case <-ctx.Done():
				return
			case <-tick.C:
				_, _ = daemon.SdNotify(false, extendTimeout) // notify logs a failure once there is a logger.
			}
		}
	}()
	return n
}

// memberStarted hands the notifier the member whose readiness it reports.
func (n *notifier) memberStarted(m *instance.Member) { n.started <- m }

// A startingMember is what awaitReady needs of member.Member.
type startingMember interface {
	Founds() bool
	Reaches() (quorum, all bool)
	Status() (process.Status, <-chan struct{})
}

// awaitReady waits until the member is listed as started, or cannot be until other members run. It calls extend at
// each tick, and returns false if ctx ends.
func (n *notifier) awaitReady(ctx context.Context, m startingMember, tick <-chan time.Time, extend func()) bool {
	quorumTimeout := time.After(founderQuorumTimeout)
	for stalled := 0; stalled < maxStalledIntervals; {
		select {
		case <-n.listed:
			return true
		case <-ctx.Done():
			return false
		case <-quorumTimeout:
			if quorum, _ := m.Reaches(); m.Founds() && !quorum {
				return true
			}
		case <-tick:
			extend()
			// A known leader does not prove progress: some protocols name one without an election, and flexible
			// quorums may need every founder.
			st, _ := m.Status()
			if quorum, all := m.Reaches(); st.Leader == 0 || !quorum || m.Founds() && !all {
				stalled++
			}
		}
	}
	return true
}

// notify sends a state to the service manager, if there is one.
func notify(log *slog.Logger, state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		log.Warn("could not notify the service manager", "state", state, "error", err)
	}
}
