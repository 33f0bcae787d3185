package kv

import (
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/lthash"
	"althing/internal/session"
	"althing/internal/signing"
)

// A loadedState is the part of a state that a store keeps in memory.
type loadedState struct {
	meta         meta
	swept        swept
	sessions     session.Table
	signers      map[signing.Public]*usedNumbers
	attestations map[signing.Public]*attestations
	leases       map[int64]Lease
	members      map[uint64]Member
	leaseSpans   map[int64]LeaseSpans

	recordHash *recordHash  // nil: the store keeps no digest
	removed    *lthash.Hash // of what the sweeper removed; nil with content
	digest     []byte       // of a snapshot that was taken in
}

// readProgress reads the meta record and the sweeper's progress.
func readProgress(r pebble.Reader) (m meta, s swept, err error) {
	b, err := value(r, keyMeta)
	if err == nil {
		m, err = cutMeta(b)
	}
	if err != nil {
		return m, s, err
	}
	if b, err = value(r, keySwept); err == nil && b != nil {
		s, err = cutSwept(b)
	}
	return m, s, err
}

func loadState(r pebble.Reader) (*loadedState, error) {
	in := &loadedState{leases: make(map[int64]Lease), members: make(map[uint64]Member),
		signers: make(map[signing.Public]*usedNumbers), attestations: make(map[signing.Public]*attestations)}
	var err error
	if in.meta, in.swept, err = readProgress(r); err != nil {
		return nil, err
	}
	err = eachOf(r, tableLease, func(k, v []byte) error {
		id := int64(binary.BigEndian.Uint64(k[1:]))
		l, err := cutLease(id, v)
		in.leases[id] = l
		return err
	})
	err = errors.Join(err, eachOf(r, tableMember, func(k, v []byte) error {
		id := binary.BigEndian.Uint64(k[1:])
		m, err := cutMember(id, v)
		in.members[id] = m
		return err
	}))
	err = errors.Join(err, eachOf(r, tableSession, func(_, v []byte) error {
		_, err := in.sessions.LoadClient(v)
		return err
	}))
	err = errors.Join(err, eachOf(r, tableSigner, func(k, v []byte) error {
		n, err := cutUsedNumbers(v)
		in.signers[signing.Public(k[1:])] = n
		return err
	}))
	err = errors.Join(err, eachOf(r, tableAttestation, func(k, v []byte) error {
		x, err := cutAttestations(v)
		in.attestations[signing.Public(k[1:])] = x
		return err
	}))
	return in, errors.Join(err, readAuth(r, in.meta.access), readRangeRecords(r, in))
}
