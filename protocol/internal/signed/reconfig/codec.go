package reconfig

import (
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// The first byte of the messages and records that belong to no protocol. Numbers are never reused: disks
// remember them.
const (
	tagIn byte = iota + signed.FirstEraTag
	tagLink
	tagNews
	tagLacks
	tagEnding
	tagEnded
	tagSnapshot
)

func (l *Link) append(b []byte) []byte {
	b = wire.AppendBytes(wire.AppendUints(b, l.Era, l.Epoch, l.Index, uint64(l.Last)), l.Content)
	return signed.AppendList(signed.AppendGroup(signed.AppendGroup(b, l.Former), l.Voters), l.Votes, signed.AppendVoter)
}

func appendLinks(b []byte, ls []*Link) []byte {
	return signed.AppendList(b, ls, func(b []byte, l *Link) []byte { return l.append(b) })
}

// AppendBinary implements process.Msg, like those below.
func (m *In) AppendBinary(b []byte) ([]byte, error) {
	return m.Msg.AppendBinary(wire.AppendUints(append(b, tagIn), m.Era))
}

func (l *Link) AppendBinary(b []byte) ([]byte, error) { return l.append(append(b, tagLink)), nil }

func (m *News) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendBytes(appendLinks(wire.AppendUints(append(b, tagNews), uint64(m.By)), m.Links), m.Sig), nil
}

func (m *Lacks) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendGroup(wire.AppendUints(append(b, tagLacks), uint64(m.By), m.Era, m.Index), m.Knows)
	return wire.AppendBytes(b, m.Sig), nil
}

func (m *Ending) AppendBinary(b []byte) ([]byte, error) {
	return signed.AppendGroup(append(b, tagEnding), m.Voters), nil
}

func (m *Ended) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagEnded), m.Era), nil
}

func (m *Snapshot) AppendBinary(b []byte) ([]byte, error) {
	return m.Msg.AppendBinary(appendLinks(append(b, tagSnapshot), m.Links))
}

// decoder returns a Decode that knows the messages of this package beside those of a protocol.
func decoder(inner func([]byte) (process.Msg, error)) func([]byte) (process.Msg, error) {
	return func(b []byte) (process.Msg, error) {
		if len(b) == 0 || b[0] < signed.FirstEraTag || b[0] >= signed.FirstTag {
			return inner(b)
		}
		tag, o := signed.Open(b)
		d := decoding{o}
		switch tag {
		case tagIn:
			era := d.Uint()
			d.Require(era > 1)
			return d.rest(inner, func(m process.Msg) process.Msg {
				if _, ok := m.(process.Accusation); ok {
					return &Accusation{In{era, m}}
				}
				return &In{era, m}
			})
		case tagSnapshot:
			ls := signed.List(d.Decoder, d.link)
			d.Require(len(ls) > 0)
			return d.rest(inner, func(m process.Msg) process.Msg { return &Snapshot{ls, m} })
		}
		return d.Close("eras", d.message(tag))
	}
}

type decoding struct{ *signed.Decoder }

func (d decoding) message(tag byte) process.Msg {
	switch tag {
	case tagLink:
		return d.link()
	case tagNews:
		return &News{By: d.ID(), Links: signed.List(d.Decoder, d.link), Sig: d.Bytes()}
	case tagLacks:
		return &Lacks{By: d.ID(), Era: d.Uint(), Index: d.Uint(), Knows: d.Group(), Sig: d.Bytes()}
	case tagEnding:
		return &Ending{Voters: d.Group()}
	case tagEnded:
		return &Ended{Era: d.Uint()}
	}
	return nil
}

// rest returns what follows, a message of the protocol, within another.
func (d decoding) rest(
	inner func([]byte) (process.Msg, error), in func(process.Msg) process.Msg,
) (process.Msg, error) {
	if d.Bad {
		return d.Close("eras", nil)
	}
	m, err := inner(d.B)
	if err != nil {
		return nil, err
	}
	return in(m), nil
}

func (d decoding) link() *Link {
	l := &Link{Era: d.Uint(), Epoch: d.Uint(), Index: d.Uint(), Last: d.ID(), Content: d.Bytes(), Former: d.Group(),
		Voters: d.Group()}
	l.Votes = signed.List(d.Decoder, d.Voter)
	d.Require(l.Era > 1 && len(l.Voters) > 0)
	return l
}
