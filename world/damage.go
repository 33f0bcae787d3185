package world

import (
	"fmt"
	"strconv"
	"strings"

	"althing/process"
	"althing/process/logdamage"
	"althing/trace"
)

// Damage is a storage fault that a process.Repairer or a process.Rebuilder can survive.
type Damage struct {
	// Count durable records become unreadable, starting with number First. The oldest one is number 0.
	First, Count int
	// Summary destroys every Summary since the replica's last new promise, so that it cannot tell where its log ended;
	// see process.Loss.Unbounded.
	Summary bool
	// State replaces the application's durable state by an empty one. For a Rebuilder, that is all of its data.
	State bool
	// Keys removes a part of a Rebuilder's data. Each bit stands for an eighth of the keys, chosen by their hash.
	Keys uint8
}

// String returns the form that ParseDamage reads, such as "records=3..5 summary state".
func (d Damage) String() string {
	var parts []string
	if d.Count > 0 {
		parts = append(parts, fmt.Sprintf("records=%d..%d", d.First, d.First+d.Count-1))
	}
	if d.Summary {
		parts = append(parts, "summary")
	}
	if d.State {
		parts = append(parts, "state")
	}
	if d.Keys != 0 {
		parts = append(parts, fmt.Sprint("keys=", d.Keys))
	}
	return strings.Join(parts, " ")
}

// ParseDamage reads what Damage.String wrote.
func ParseDamage(s string) (d Damage, err error) {
	for _, part := range strings.Fields(s) {
		span, records := strings.CutPrefix(part, "records=")
		low, high, _ := strings.Cut(span, "..")
		first, errFirst := strconv.ParseUint(low, 10, 30)
		last, errLast := strconv.ParseUint(high, 10, 30)
		mask, keys := strings.CutPrefix(part, "keys=")
		bits, errBits := strconv.ParseUint(mask, 10, keyClasses)
		switch {
		case keys && errBits == nil:
			d.Keys = uint8(bits)
		case part == "summary":
			d.Summary = true
		case part == "state":
			d.State = true
		case records && errFirst == nil && errLast == nil && first <= last:
			d.First, d.Count = int(first), int(last-first)+1
		default:
			return Damage{}, fmt.Errorf("unknown damage %q: expected records=FIRST..LAST, summary, state or keys=BITS",
				part)
		}
	}
	return d, nil
}

const (
	errNoRepair  Cannot = "the protocol does not repair its disk"
	errUncovered Cannot = "the replica has no such records"
)

// Damage damages the disk of a replica that is down. It can still restart, and then has to repair itself.
func (w *World) Damage(id process.ID, d Damage) error {
	r, err := w.checkDamage(id, d)
	if err != nil {
		return err
	}
	if w.Observe != nil {
		w.event(trace.Event{Kind: "damage", Node: id, Note: d.String()})
	}
	w.mix(uint64(id)<<8|0xf7, uint64(d.First)<<32|uint64(d.Count))
	if !w.repairs {
		r.disk.damageRebuilder(d)
		return w.end(nil)
	}
	before := w.survivors()
	r.disk.damage(d)
	w.check.noteDestroyed(before, w.survivors())
	return w.end(nil)
}

func (w *World) checkDamage(id process.ID, d Damage) (*replica, error) {
	r := w.replica(id)
	switch {
	case r == nil:
		return nil, errNobody
	case !w.repairs && !process.Rebuilds(w.protocol):
		return nil, errNoRepair
	case r.proc != nil:
		return nil, errUp
	case r.lost:
		return nil, errGone
	case d.Count == 0 && !d.Summary && !d.State && (d.Keys == 0 || w.repairs):
		return nil, errNone
	}
	if n := w.Damageable(id); !r.lived || d.First < 0 || d.Count < 0 || d.Count > n-d.First {
		return nil, errUncovered
	}
	return r, nil
}

func (d *disk) damage(x Damage) {
	d.faults.Damage(x.First, x.Count)
	if x.Summary {
		d.faults.LoseSummaries(len(d.records))
		d.decided = committed{} // It may name an entry of the records that are lost.
	}
	if x.State {
		d.kept = &Machine{}
	}
}

// Damageable returns how many records of the replica a Damage can hit.
func (w *World) Damageable(id process.ID) int {
	d := &w.replica(id).disk
	if !w.repairs && process.Rebuilds(w.protocol) {
		return len(d.records) - d.unsynced()
	}
	return d.faults.Covered()
}

// Damaged returns what a running replica still has to repair, or nil.
func (w *World) Damaged(id process.ID) *process.Damage {
	if p, ok := w.replica(id).proc.(process.Repairer); ok {
		return p.Damage()
	}
	return nil
}

// summarize stores the Summary of a Repairer after a Step. It becomes durable with the last record.
func (w *World) summarize(r *replica, saved bool) {
	d := &r.disk
	repairer, repairs := r.proc.(process.Repairer) // A wrapper of the process may hide the interface.
	if !w.repairs || !repairs || !saved && w.in.Kind != process.Start {
		return // A Start also covers the records of a Step that a crash has cut short.
	}
	if m := logdamage.Summarize(repairer); d.unsynced() > 0 {
		d.records[len(d.records)-1].summary = m
	} else {
		d.faults.Note(m, len(d.records))
	}
}

// salvage gives a new process what is left of a damaged log. It returns the number of records that this stands for.
func (w *World) salvage(r *replica) (covered int, err error) {
	faults := &r.disk.faults
	if !faults.Damaged() {
		return 0, nil
	}
	loss := faults.Loss(func(i int) process.Msg { return r.disk.records[i].msg })
	if loss.Summary, err = w.decoded(loss.Summary); err != nil {
		return 0, err
	}
	defer func() {
		if x := recover(); x != nil {
			err = violation("Panic", "replica %d: %v", r.id, x)
		}
	}()
	r.proc.(process.Repairer).Salvage(loss)
	return faults.Covered(), nil
}
