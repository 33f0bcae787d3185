package pow

import (
	"net"

	"althing/process"
	"althing/protocol/nakamoto"
	"althing/server/member/deploy"
	"althing/server/mode/pow/archive"
	"althing/server/node"
	"althing/server/overlay"
)

// A link is the node.Overlay of a miner. It routes messages between the process, the peers and the archive.
type link struct {
	self    process.ID
	overlay *overlay.Overlay
	archive *archive.Store

	group   *node.Group
	started chan struct{} // closed when group is set
	closed  chan struct{}
}

// openLink opens the archive.
func openLink(h *deploy.Host, o *overlay.Overlay) (*link, error) {
	l := &link{self: h.Self.Replica(), overlay: o, started: make(chan struct{}), closed: make(chan struct{})}
	store, err := archive.Open(archive.Options{Dir: h.Dir.Join(archive.Dir), FS: deploy.EngineFS(h.FS), Log: h.Log,
		Self: l.self, Deliver: l.fromArchive})
	if err != nil {
		return nil, err
	}
	l.archive = store
	return l, nil
}

// start lets messages reach the process, which has been sending since the node opened.
func (l *link) start(g *node.Group) {
	l.group = g
	close(l.started)
	l.overlay.Start(l.receive)
}

// receive is the overlay.Receiver.
func (l *link) receive(slot int, payload []byte) (deliver func(), err error) {
	from := firstSlotID + process.ID(slot)
	m, err := nakamoto.DecodeFromPeer(payload)
	if m == nil || err != nil {
		return nil, err
	}
	return func() { l.group.Deliver(from, m, len(payload)) }, l.group.Verify(from, m)
}

// Admit implements node.Overlay.
func (l *link) Admit(remote net.Addr) (release func(), ok bool) { return l.overlay.Admit(remote) }

// Serve implements node.Overlay.
func (l *link) Serve(conn net.Conn) error { return l.overlay.Serve(conn) }

// Send implements node.Overlay. It drops what is addressed to a founder, which is a peer like any other.
func (l *link) Send(to process.ID, m process.Msg) {
	switch {
	case to == archiveID:
		l.archive.Send(m)
	case to >= firstSlotID && to < firstSlotID+overlay.Slots:
		l.overlay.Send(int(to-firstSlotID), m)
	}
}

func (l *link) fromArchive(to process.ID, m process.Msg) {
	if to != l.self {
		l.Send(to, m)
		return
	}
	select {
	case <-l.started:
		l.group.Deliver(archiveID, m, 0) // The process asks for few blocks at a time.
	case <-l.closed:
	}
}

// close closes the archive, after the node.
func (l *link) close() error {
	close(l.closed)
	return l.archive.Close()
}
