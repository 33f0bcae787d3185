package ocr

import (
	"encoding/binary"

	"althing/internal/wire"
	"althing/oracle"
	"althing/process"
	"althing/protocol/internal/signed"
)

// The first byte of each message. Numbers are never reused.
const (
	tagObservation byte = iota + 1
	tagVote
	tagProposal
	tagReport
	tagStatus
	tagVoted
	tagConflict
	tagFeeds // a command of the host, never sent or saved
)

func appendReading(b []byte, r Reading) []byte {
	b = wire.AppendString(wire.AppendString(b, r.Feed), r.Unit)
	b = append(binary.AppendVarint(b, r.Value.Units), r.Value.Decimals)
	return append(wire.AppendString(b, r.Value.Text), wire.Flag(r.Due, 1))
}

func appendObservation(b []byte, m *Observation) []byte {
	b = wire.AppendUints(b, uint64(m.By), uint64(m.Leader), m.Round)
	return wire.AppendBytes(signed.AppendList(b, m.Readings, appendReading), m.Sig)
}

func appendHead(b []byte, h oracle.Head) []byte {
	return append(wire.AppendUints(b, h.Round, h.Count), h.Root[:]...)
}

func appendVote(b []byte, m *Vote) []byte {
	return wire.AppendBytes(appendHead(wire.AppendUints(b, uint64(m.By)), m.Head), m.Sig)
}

// AppendBinary implements process.Msg.
func (m *Observation) AppendBinary(b []byte) ([]byte, error) {
	return appendObservation(append(b, tagObservation), m), nil
}

// AppendBinary implements process.Msg.
func (m *Vote) AppendBinary(b []byte) ([]byte, error) { return appendVote(append(b, tagVote), m), nil }

// AppendBinary implements process.Msg.
func (m *Proposal) AppendBinary(b []byte) ([]byte, error) {
	return signed.AppendList(appendVote(append(b, tagProposal), m.Vote), m.Observations, appendObservation), nil
}

// AppendBinary implements process.Msg.
func (m *Report) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagReport), uint64(m.By))
	return wire.AppendBytes(wire.AppendBytes(b, m.Report.Append(nil)), m.Sig), nil
}

// AppendBinary implements process.Msg.
func (m *Status) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagStatus), uint64(m.By), m.Round)
	b = signed.AppendList(b, m.Feeds, func(b []byte, m Mark) []byte {
		return wire.AppendUints(wire.AppendString(b, m.Feed), m.Round)
	})
	return wire.AppendBytes(b, m.Sig), nil
}

// AppendBinary implements process.Msg.
func (m *Voted) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagVoted), m.Round), nil
}

// AppendBinary implements process.Msg.
func (m *Conflict) AppendBinary(b []byte) ([]byte, error) {
	return appendVote(appendVote(append(b, tagConflict), m.First), m.Second), nil
}

type decoder struct{ *signed.Decoder }

// list reads at most so many items.
func list[T any](d decoder, most int, read func() T) []T {
	count := d.Count(2)
	if d.Require(count <= most); d.Bad || count == 0 {
		return nil
	}
	items := make([]T, count)
	for i := range items {
		items[i] = read()
	}
	return items
}

func (d decoder) text(maxBytes int) string {
	s := string(d.Bytes())
	d.Require(oracle.Printable(s, maxBytes))
	return s
}

func (d decoder) reading() Reading {
	r := Reading{Feed: d.text(oracle.MaxName), Unit: d.text(oracle.MaxUnit),
		Value: oracle.Value{Units: d.Int(), Decimals: d.Byte(), Text: string(d.Bytes())}, Due: d.Flag()}
	d.Require(r.Value.Valid())
	return r
}

func (d decoder) observation() *Observation {
	m := &Observation{d.ID(), d.ID(), d.Uint(), list(d, oracle.MaxFeeds, d.reading), d.Bytes()}
	for i := 1; i < len(m.Readings); i++ {
		d.Require(m.Readings[i-1].Feed < m.Readings[i].Feed)
	}
	return m
}

func (d decoder) vote() *Vote {
	return &Vote{d.ID(), oracle.Head{Round: d.Uint(), Count: d.Uint(), Root: oracle.Hash(d.Digest())}, d.Bytes()}
}

func (d decoder) report() *oracle.Report {
	r, err := oracle.DecodeReport(d.Bytes())
	d.Require(err == nil)
	return r
}

func (d decoder) mark() Mark { return Mark{d.text(oracle.MaxName), d.Uint()} }

func decode(b []byte) (m process.Msg, err error) {
	tag, rest := signed.Open(b)
	switch d := (decoder{rest}); tag {
	case tagObservation:
		m = d.observation()
	case tagVote:
		m = d.vote()
	case tagProposal:
		m = &Proposal{d.vote(), list(d, oracle.MaxOperators, d.observation)}
	case tagReport:
		m = &Report{d.ID(), d.report(), d.Bytes()}
	case tagStatus:
		m = &Status{d.ID(), d.Uint(), list(d, oracle.MaxFeeds, d.mark), d.Bytes()}
	case tagVoted:
		m = &Voted{d.Uint()}
	case tagConflict:
		m = &Conflict{d.vote(), d.vote()}
	default:
		d.Know(false)
	}
	return rest.Close(Name, m)
}
