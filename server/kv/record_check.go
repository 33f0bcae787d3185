package kv

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"althing/internal/session"
	"althing/internal/signing"
	"althing/server/kv/auth"
)

// checkRecord tells whether a stored key and value can be what a store
// writes: what comes from elsewhere is looked at before it is believed.
func checkRecord(k, v []byte) error {
	if len(k) == 0 {
		return errMalformed
	}
	wide := len(k) == 9 // a table and a number of eight bytes
	var id uint64
	if len(k) >= 9 {
		id = binary.BigEndian.Uint64(k[1:])
	}
	switch k[0] {
	case tableAttach:
		if len(k) > 9 && len(v) == 0 {
			return nil
		}
	case tableData:
		return checkData(k, v)
	case tableEvent:
		if wide && id <= math.MaxInt64 {
			_, err := cutLogEvents(v, int64(id))
			return err
		}
	case tableLease:
		if wide {
			_, err := cutLease(int64(id), v)
			return err
		}
	case tableMember:
		if wide {
			_, err := cutMember(id, v)
			return err
		}
	case tableSession:
		if wide {
			return checkSession(id, v)
		}
	case tableSigner:
		if len(k) == 1+len(signing.Public{}) {
			_, err := cutUsedNumbers(v)
			return err
		}
	case tableAttestation:
		if len(k) == 1+len(signing.Public{}) {
			_, err := cutAttestations(v)
			return err
		}
	case tableMeta:
		return checkMeta(k, v)
	case tableRange:
		return checkRangeRecord(k, v)
	case tableUser:
		_, err := auth.ReadUser(string(k[1:]), v)
		return err
	case tableRole:
		_, err := auth.ReadRole(string(k[1:]), v)
		return err
	}
	return errMalformed
}

func checkData(k, v []byte) error {
	_, suffix, ok := cutKey(nil, k[1:])
	if !ok || len(suffix) != suffixSize || suffix[8] > 1 {
		return errMalformed
	}
	_, rev, tombstone := cutSuffix(suffix)
	switch {
	case rev < 1 || tombstone && len(v) > 0:
		return errMalformed
	case tombstone:
		return nil
	}
	return cutData(v, &KeyValue{Mod: rev})
}

func checkSession(id uint64, v []byte) error {
	var t session.Table
	rest, err := t.LoadClient(v)
	if err != nil || len(rest) > 0 || !slices.Equal(t.Clients(), []uint64{id}) {
		return errMalformed
	}
	return nil
}

func checkMeta(k, v []byte) error {
	var err error
	switch {
	case bytes.Equal(k, keyMeta):
		_, err = cutMeta(v)
	case bytes.Equal(k, keySwept):
		_, err = cutSwept(v)
	default:
		err = errMalformed
	}
	return err
}
