package member

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/server/etcd/concurrency/queuepb"
	"althing/server/grpcserver"
	"althing/server/kv"
	"althing/server/node"
	"althing/server/telemetry"
)

// watchInterval is how often progress and members are looked at.
const watchInterval = time.Second

// operations are the names of what a request asks for.
var operations = map[process.Kind]telemetry.Operation{
	process.Command:  telemetry.Write,
	process.Read:     telemetry.Read,
	process.Members:  telemetry.Membership,
	process.Transfer: telemetry.Transfer,
}

// hooks connect the node with the recorder.
func (m *Member) hooks() node.Hooks {
	return node.Hooks{
		Status: func(group uint32, was, is process.Status) {
			if m.ranges.Changed(); m.isRange(group) {
				return
			}
			if is.Leader != 0 {
				m.led.Store(true)
			}
			m.regrouping.Store(is.Role == process.Regrouping)
			m.record.Status(group, was, is)
		},
		Applied: func(group uint32, entries int, index uint64, took time.Duration) {
			if !m.isRange(group) {
				m.record.Applied(group, entries, index, took)
			}
		},
		Written: m.metrics.Written,
		Late:    func(uint32, time.Duration) { m.metrics.Late() },
		Synced: func(took time.Duration, bytes int) {
			m.room.written.Add(int64(bytes))
			m.metrics.Synced(took, bytes)
		},
		Peer: func(id process.ID, up bool) {
			m.record.Peer(id, up)
			if other := m.idOf(id); !up && other != "" {
				m.metrics.Disconnected(other)
			}
		},
		State: func(group uint32, to process.ID, bytes int64, err error) {
			m.record.State(group, to, bytes, err)
			if other := m.idOf(to); other != "" {
				m.metrics.StateSent(other, err)
			}
		},
		Undone: m.metrics.Undone,
		Done: func(_ uint32, kind process.Kind, took time.Duration, err error) {
			m.metrics.Done(operations[kind], took, err)
		},
	}
}

// idOf returns the ID that clients know another member by; empty: it has left.
func (m *Member) idOf(id process.ID) string {
	for _, r := range m.store.Members() {
		if process.ID(r.Replica) == id {
			return hex(r.ID)
		}
	}
	return ""
}

// called is told of each call of a client that ended.
func (m *Member) called(method string, took time.Duration, err error) {
	s, ok := status.FromError(err)
	if !ok {
		s = status.FromContextError(err) // as gRPC tells the client
	}
	m.metrics.Handled(method, s.Code().String(), took)
	m.slow.ended(m.log, method, took, time.Now())
}

// methods returns all that a server serves.
func methods(s *grpcserver.Server) (ms []telemetry.Method) {
	for name, service := range s.GetServiceInfo() {
		for _, m := range service.Methods {
			ms = append(ms, telemetry.Method{Service: name, Name: m.Name,
				ClientStreams: m.IsClientStream, ServerStreams: m.IsServerStream})
		}
	}
	return ms
}

// patient returns the methods that last as long as clients like, as calls name them: streams, and those that wait
// for a lock or for the leadership.
func patient(ms []telemetry.Method) map[string]bool {
	names := map[string]bool{queuepb.Lock_Lock_FullMethodName: true, queuepb.Election_Campaign_FullMethodName: true}
	for _, m := range ms {
		if m.ClientStreams || m.ServerStreams {
			names["/"+m.Service+"/"+m.Name] = true
		}
	}
	return names
}

// sample returns the current values of the member's metrics; each scrape calls it.
func (m *Member) sample() (s telemetry.Sample) {
	st, _ := m.group.Status()
	s.HasLeader, s.Leader, s.Term = st.Leader != 0, st.Leader == m.id.Replica, st.Epoch
	s.Committed, s.Applied, s.Pending = st.Commit, m.group.Applied(), m.group.Pending()
	state := m.store.State()
	s.Learner = !state.Group.Votes(m.id.Replica)
	s.SizeBytes, s.InUseBytes = m.server.Size()
	_, s.Compacted = m.store.Revisions()
	s.Revision = m.server.Revision()
	s.Leases, s.QuotaBytes = len(m.store.Leases()), m.server.QuotaBytes
	s.AuthRevision, s.OpenReads = m.store.Access().Revision, m.store.OpenReads()
	for _, a := range m.store.Alarms() {
		s.Alarms = append(s.Alarms, telemetry.Alarm{Member: hex(a.Member), Kind: pb.AlarmType(a.Kind).String()})
	}
	s.SlowWatchers, s.PendingEvents = m.server.Behind()
	s.DiskFree, s.DiskReserve = m.room.now()
	s.ReceivedBytes, s.SentBytes = m.front.Traffic()
	s.Ranges, s.Leaderless = m.ranges.Count()
	s.ClusterVersion = m.store.ClusterVersion()
	for _, r := range m.store.MissingVotes() {
		s.MissingVotes = append(s.MissingVotes, hex(r.ID))
	}
	s.Peers = m.peers()
	return s
}

// peers returns the other members, as this one sees them.
func (m *Member) peers() (ps []telemetry.Peer) {
	ids := make(map[process.ID]string)
	for _, r := range m.store.Members() {
		ids[process.ID(r.Replica)] = hex(r.ID)
	}
	for _, p := range m.node.Peers() {
		if id := ids[p.ID]; id != "" && p.ID != m.id.Replica {
			ps = append(ps, telemetry.Peer{ID: id, Connected: p.Connected, RTT: p.RTT,
				SentBytes: p.SentBytes, ReceivedBytes: p.ReceivedBytes, Dropped: p.Dropped})
		}
	}
	return ps
}

// watchNode waits for what ends the member.
func (m *Member) watchNode(ctx context.Context) {
	var damaged <-chan struct{}
	if m.records != nil {
		damaged = m.records.Failed()
	}
	select {
	case <-damaged:
		m.fail(m.explain(m.records.Err()))
	case <-m.node.Failed():
		m.fail(m.explain(m.node.Err()))
	case <-m.store.Failed():
		m.fail(m.explain(m.store.Err()))
	case <-m.ranges.Failed():
		m.fail(m.explain(m.ranges.Err()))
	case <-m.server.Removed():
		m.fail(ErrRemoved)
	case <-ctx.Done():
	}
}

// watchMembers keeps the recorder informed of who the members are, and of how
// far they are.
func (m *Member) watchMembers(ctx context.Context) {
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	for {
		m.lookAtMembers()
		m.metrics.RoundTrips(m.peers())
		m.readPeers()
		m.dropPeers()
		m.keepEvidence()
		if err := m.saveLogs(saveLogsEvery); err != nil {
			m.log.Debug("could not save the reported log ends of the other members", "error", err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (m *Member) lookAtMembers() {
	left := m.names
	m.names = make(map[process.ID]string)
	var joined []string
	for _, r := range m.store.Members() {
		id := process.ID(r.Replica)
		name := m.nameOf(&r)
		if r.Name != "" && left[id] != name { // a new member has a name once it runs
			joined = append(joined, name)
		}
		delete(left, id)
		m.names[id] = name
		m.record.Name(id, name)
	}
	m.noteMembers(left, joined)
	for id := range left {
		m.record.Left(id)
	}
	m.record.Voters(len(m.store.State().Group.Voters))
	st, _ := m.group.Status()
	if st.Leader != m.id.Replica {
		return
	}
	m.record.Progress(groupID, m.group.Progress())
}

// nameOf returns what a member is called. One that has not started has no name
// yet, unless it is a founder.
func (m *Member) nameOf(r *kv.Member) string {
	if r.Name != "" {
		return r.Name
	}
	for name, urls := range m.c.Founders {
		if sameURLs(urls, r.PeerURLs) {
			return name
		}
	}
	return hex(r.ID)
}
