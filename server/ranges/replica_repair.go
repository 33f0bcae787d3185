package ranges

import "althing/process"

// A replica passes protocol-aware recovery on to its process, which is Raft.
var _ process.Repairer = (*replica)(nil)

func (r *replica) repairer() process.Repairer { return r.Process.(process.Repairer) }

func (r *replica) Promise() [2]uint64 { return r.repairer().Promise() }

func (r *replica) Discarded() uint64 { return r.repairer().Discarded() }

func (r *replica) Summary() process.Msg { return &envelope{from: r.id, Msg: r.repairer().Summary()} }

func (r *replica) Salvage(l process.Loss) {
	records := make([]process.Msg, len(l.Records))
	for i, m := range l.Records {
		records[i] = m.(*envelope).Msg
	}
	l.Summary, l.Records = l.Summary.(*envelope).Msg, records
	r.repairer().Salvage(l)
}

func (r *replica) Damage() *process.Damage {
	d := r.repairer().Damage()
	if d == nil {
		return nil
	}
	replicas := d.Absent
	d.Absent = nil
	for _, id := range replicas {
		d.Absent = append(d.Absent, NodeOf(id))
	}
	return d
}

func (r *replica) Discard(out *process.Output) {
	first := len(out.Effects)
	r.repairer().Discard(out)
	r.translate(out, first)
}
