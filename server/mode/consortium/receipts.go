package consortium

import (
	"context"
	"errors"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/consortium/governance"
	"althing/server/consortium/receipts"
	"althing/server/evidence"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode/internal/leaderless"
)

const (
	// receiptsDir is the subdirectory of the data directory with the archive of receipts.
	receiptsDir = "receipts"
	// receiptElections is how long the other members may take to supply a receipt, in election timeouts.
	receiptElections = 4
)

var errFetchingHistory = errors.New("this member is still fetching the history of the configuration: try again, or " +
	"ask another member")

func (m *Mode) openArchive() {
	h := m.Host
	m.archive = receipts.Open(receipts.Options{Limits: m.settings.Receipts, Dir: h.Dir.Join(receiptsDir),
		FS: deploy.EngineFS(h.FS), Cluster: h.Self.Cluster(), Clock: h.Clock, Log: h.Log,
		LowDisk: func() bool { return h.Space.Low(h.Self.Replica()) }})
}

// encodeRecord answers askReceipt. The first byte says whether a record follows.
func (m *Mode) encodeRecord(asker process.ID, question []byte) []byte {
	d := wire.Decoder{B: question}
	if id := pnyx.ID(d.Uint()); d.Done() && m.mayRead(asker, id.Era()) {
		if r := m.archive.Get(id); r != nil {
			return r.Append([]byte{1})
		}
	}
	return []byte{0}
}

// mayRead reports whether a replica may see the transactions of an era: a removed member gets no later ones.
func (m *Mode) mayRead(asker process.ID, era uint64) bool {
	return slices.Contains(m.view.Load().voters, asker) || era > 0 && m.membersOf(era).Replica(asker) != nil
}

// Archived implements api.Member.
func (m *Mode) Archived(id pnyx.ID) *receipts.Record { return m.archive.Get(id) }

// Fetch implements api.Member.
func (m *Mode) Fetch(ctx context.Context, id pnyx.ID) *receipts.Record {
	group, v := m.membersOf(id.Era()), m.view.Load()
	if group == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, receiptElections*m.Host.Election)
	defer cancel()
	found := make(chan *testimony, len(v.voters))
	for _, peer := range v.voters {
		go func() { found <- m.fetchFrom(ctx, peer, id, group) }()
	}
	var all []*testimony
	for i := range v.voters {
		if t := <-found; t != nil {
			all = append(all, t)
		}
		if r := verdict(all, m.Witnesses(), i == len(v.voters)-1); r != nil {
			return r
		}
	}
	return nil
}

// A testimony is a peer's record whose decision has been verified. Nothing proves whether it was void.
type testimony struct {
	*receipts.Record
	conditional bool // it may have been void
}

func (m *Mode) fetchFrom(ctx context.Context, peer process.ID, id pnyx.ID, group governance.Members) *testimony {
	b, err := m.ask(ctx, peer, wire.AppendUints([]byte{askReceipt}, uint64(id)))
	if err != nil {
		return nil
	}
	r, err := receipts.ParseRecord(id, b[1:])
	if err != nil {
		return nil
	}
	d, err := governance.DecodeDecision(r.Decision)
	if err != nil || d.ID != id || m.context().Verify(d, id.Era(), group) != nil {
		return nil
	}
	requires := func(o pnyx.Op) bool { return o.Verb.Requires() }
	conditional := d.Case != nil && slices.ContainsFunc(d.Case.Transaction.Ops, requires)
	r.Void = r.Void && conditional
	return &testimony{r, conditional}
}

// verdict returns the record to believe, or nil. Enough witnesses include an honest one. If all have answered and there
// are fewer, an undisputed receipt is returned for what it proves, as unconfirmed.
func verdict(all []*testimony, witnesses int, complete bool) *receipts.Record {
	var done, void []*receipts.Record
	for _, t := range all {
		switch {
		case !t.conditional:
			return t.Record
		case t.Void:
			void = append(void, t.Record)
		default:
			done = append(done, t.Record)
		}
	}
	switch {
	case len(void) >= witnesses:
		return void[0]
	case len(done) >= witnesses:
		return done[0]
	case complete && len(done) > 0 && len(void) == 0:
		r := *done[0]
		r.Unconfirmed = true
		return &r
	}
	return nil
}

func (m *Mode) context() governance.Context {
	return governance.Context{Cluster: m.Host.Self.Cluster(), Group: leaderless.Group}
}

// changes returns the encoded decisions that ended eras 1, 2 and so on, as far as this member has them.
func (m *Mode) changes() (all [][]byte, err error) {
	var decisions []*pnyx.Decision
	if m.view.Load().era > 1 {
		if err := m.inspect(func(r *pnyx.Replica) { decisions = r.Changes() }); err != nil {
			return nil, err
		}
	}
	for _, d := range decisions {
		b, _ := d.AppendBinary(nil) // It never fails, by its contract.
		all = append(all, b)
	}
	return all, nil
}

// History implements api.Member.
func (m *Mode) History() (*api.History, error) {
	era := m.view.Load().era
	changes, err := m.changes()
	if err == nil && uint64(len(changes))+1 < era {
		err = errFetchingHistory
	}
	return &api.History{Format: api.EraFormat, Cluster: core.Hex(m.Host.Self.Cluster()), Changes: changes}, err
}

// Receipt implements api.Member.
func (m *Mode) Receipt(id pnyx.ID, decision []byte) (*api.Receipt, error) {
	changes, err := m.changes()
	if err != nil {
		return nil, err
	}
	if uint64(len(changes))+1 < id.Era() {
		return nil, errFetchingHistory
	}
	r := &api.Receipt{Format: api.Format, Cluster: core.Hex(m.Host.Self.Cluster()), Group: leaderless.Group,
		Transaction: id.String(), Proof: decision, Changes: changes}
	if id.Era() > 1 {
		r.Format = api.EraFormat
	}
	for _, member := range m.membersOf(id.Era()) {
		r.Members = append(r.Members, evidence.Member{Name: member.Name, Replica: member.Replica, Key: member.Key})
	}
	return r, nil
}
