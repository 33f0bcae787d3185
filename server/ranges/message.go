package ranges

import (
	"encoding/binary"
	"errors"

	"althing/internal/wire"
	"althing/process"
	"althing/server/kv"
)

// A kind says what a request asks for. A number is never given a second meaning.
type kind uint8

const (
	askWrite   kind = iota + 1 // command: a kv.Write
	askPrepare                 // command: a kv.Prepare
	askStep                    // command: a step that needs no number
	askQuery                   // query
	askNumbers                 // number: how many; command: see testify. The result has the last one handed out
	askPassed                  // number: the answer waits a while for a higher one to pass
)

// A request is for the leader of a group.
type request struct {
	kind    kind
	group   uint32
	id      uint64
	command []byte
	sample  []byte // the key of one write in sampleEvery, for the leader's meter
	query   *kv.Query
	number  int64
}

// A reply answers a request.
type reply struct {
	kind    kind
	group   uint32
	id      uint64
	refused bool       // by this member, now; the request may have been done all the same
	leader  process.ID // of a refusal: whom to ask; 0: unknown
	// The result of a query has no revision. In its place travels the Index of a closed timestamp; 0 from an older
	// member.
	result kv.Result
}

// A Packet is all that one node has for another at one moment. Packets may be lost, repeated or reordered.
type Packet struct {
	requests []request
	replies  []reply
	reports  []Report
	health   health // of the sender
	bytes    int    // of commands and answers, about

	links          *linkReport
	origin, target process.ID // of a packet that goes through a relay; otherwise 0
}

// The flags of a packet. Release 0.2 knows only the first; see Host.Relays. Each other one announces fields.
const (
	flagUnavailable byte = 1 << iota
	flagHealth
	flagLinkReport
	flagRelayed
)

func (p *Packet) appendHeader(b []byte) []byte {
	lesser := p.health != healthy && p.health != unavailable
	b = append(b, wire.Flag(p.health == unavailable, flagUnavailable)|wire.Flag(lesser, flagHealth)|
		wire.Flag(p.links != nil, flagLinkReport)|wire.Flag(p.target != 0, flagRelayed))
	if lesser {
		b = append(b, byte(p.health))
	}
	if p.links != nil {
		b = binary.AppendUvarint(append(b, wire.Flag(p.links.unheard, 1)), uint64(len(p.links.neighbors)))
		for _, id := range p.links.neighbors {
			b = binary.AppendUvarint(b, uint64(id))
		}
	}
	if p.target != 0 {
		b = wire.AppendUints(b, uint64(p.origin), uint64(p.target))
	}
	return b
}

func (p *Packet) cutHeader(d *wire.Decoder) {
	flags := d.Flags(flagUnavailable | flagHealth | flagLinkReport | flagRelayed)
	if flags&flagHealth != 0 {
		p.health = health(d.Byte())
		d.Require(p.health < unavailable)
	}
	if flags&flagUnavailable != 0 {
		p.health = unavailable
	}
	if flags&flagLinkReport != 0 {
		p.links = &linkReport{unheard: d.Flags(1) != 0}
		for range d.Count(1) {
			p.links.neighbors = append(p.links.neighbors, kv.CutID(d))
		}
	}
	if flags&flagRelayed != 0 {
		p.origin, p.target = kv.CutID(d), kv.CutID(d)
		d.Require(p.origin != 0 && p.target != 0 && p.origin != p.target)
		p.bytes = len(d.B) // The relay has to know whether it is Large.
	}
}

// Large reports whether other traffic should not have to wait behind p.
func (p *Packet) Large() bool { return p.bytes > 64<<10 }

// Items returns how many requests and replies p has.
func (p *Packet) Items() int { return len(p.requests) + len(p.replies) }

// AppendBinary appends what DecodePacket reads.
func (p *Packet) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(p.appendHeader(b), uint64(len(p.requests)))
	for i := range p.requests {
		r := &p.requests[i]
		b = wire.AppendUints(append(b, byte(r.kind)), uint64(r.group), r.id)
		b = binary.AppendVarint(wire.AppendBytes(wire.AppendBytes(b, r.command), r.sample), r.number)
		if r.kind == askQuery {
			b = kv.AppendQuery(b, r.query)
		}
	}
	b = binary.AppendUvarint(b, uint64(len(p.replies)))
	for i := range p.replies {
		r := &p.replies[i]
		b = wire.AppendUints(append(b, byte(r.kind), wire.Flag(r.refused, 1)), uint64(r.group), r.id, uint64(r.leader))
		result := r.result
		if r.kind == askQuery {
			result.Revision = int64(result.Index)
		}
		b = kv.AppendResult(b, &result)
	}
	b = binary.AppendUvarint(b, uint64(len(p.reports)))
	for i := range p.reports {
		r := &p.reports[i]
		b = append(b, wire.Flag(r.Settled, 1), wire.Flag(r.Indivisible, 1))
		b = wire.AppendUints(b, uint64(r.Group), uint64(r.Leader), r.LeaderEpoch, r.Epoch)
		b = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(b, r.Compacted), r.Bytes), r.Rate)
		b = wire.AppendBytes(wire.AppendBytes(b, r.Middle), r.Busy)
	}
	return b, nil
}

var errPacket = errors.New("malformed range packet")

// DecodePacket reads a packet, which shares the bytes.
func DecodePacket(b []byte) (*Packet, error) {
	d := &wire.Decoder{B: b}
	p := new(Packet)
	p.cutHeader(d)
	p.requests = make([]request, d.Count(6))
	for i := range p.requests {
		r := &p.requests[i]
		*r = request{kind: kind(d.Byte()), group: kv.CutGroupNumber(d), id: d.Uint(), command: d.Bytes(),
			sample: d.Bytes(), number: d.Int()}
		d.Require(r.kind >= askWrite && r.kind <= askPassed && r.number >= 0)
		d.Require(r.kind != askNumbers || r.number <= maxNumbers)
		if r.kind == askQuery {
			r.query = kv.CutQuery(d)
		}
	}
	p.replies = make([]reply, d.Count(8))
	for i := range p.replies {
		r := &p.replies[i]
		*r = reply{kind: kind(d.Byte()), refused: d.Flags(1) != 0, group: kv.CutGroupNumber(d), id: d.Uint(),
			leader: kv.CutID(d), result: kv.CutResult(d)}
		if r.kind == askQuery {
			r.result.Index, r.result.Revision = uint64(r.result.Revision), 0
		}
	}
	for range d.Count(10) {
		p.reports = append(p.reports, Report{Settled: d.Flags(1) != 0, Indivisible: d.Flags(1) != 0,
			Group: kv.CutGroupNumber(d), Leader: kv.CutID(d), LeaderEpoch: d.Uint(), Epoch: d.Uint(),
			Compacted: d.Int(), Bytes: d.Int(), Rate: d.Int(), Middle: d.Bytes(), Busy: d.Bytes()})
	}
	if !d.Done() {
		return nil, errPacket
	}
	return p, nil
}
