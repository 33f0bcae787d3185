package etcd

import (
	"google.golang.org/protobuf/encoding/protowire"

	"althing/server/kv"
)

// The commonest requests and responses are read and written field by field: their generated types take several
// allocations each, and twice the time. These are the numbers of the fields in etcd's rpc.proto and kv.proto.
// TestFields compares the bytes with those of the generated code.
const (
	fieldHeader = 1 // of each response

	fieldHeaderCluster, fieldHeaderMember, fieldHeaderRevision, fieldHeaderTerm = 1, 2, 3, 4
	fieldKey, fieldCreate, fieldMod, fieldVersion, fieldValue, fieldLease       = 1, 2, 3, 4, 5, 6

	fieldPutKey, fieldPutValue, fieldPutLease      = 1, 2, 3
	fieldRangeKey, fieldRangeSerializable          = 1, 7
	fieldRangeKVs, fieldRangeMore, fieldRangeCount = 2, 3, 4
	fieldWatchID, fieldWatchEvents                 = 2, 11
)

// appendNumber appends a field of any integer type, unless it is zero.
func appendNumber[T int64 | uint64](b []byte, field protowire.Number, v T) []byte {
	if v == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), uint64(v))
}

// appendBytes appends a field of bytes, unless it is empty.
func appendBytes(b []byte, field protowire.Number, v []byte) []byte {
	if len(v) == 0 {
		return b
	}
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), v)
}

// appendHeader appends the field with what replica.header returns.
func (r *replica) appendHeader(b []byte, revision int64) []byte {
	st, _ := r.Group.Status()
	return appendHeader(b, r.Cluster, r.Member, revision, st.Epoch)
}

func appendHeader(b []byte, cluster, member uint64, revision int64, term uint64) []byte {
	b = append(protowire.AppendTag(b, fieldHeader, protowire.BytesType), 0)
	at := len(b)
	b = appendNumber(appendNumber(b, fieldHeaderCluster, cluster), fieldHeaderMember, member)
	b = appendNumber(appendNumber(b, fieldHeaderRevision, revision), fieldHeaderTerm, term)
	b[at-1] = byte(len(b) - at) // Four numbers take less than 128 bytes.
	return b
}

// pairBytes returns the size of an mvccpb.KeyValue. Each tag takes one byte.
func pairBytes(p *kv.KeyValue) (n int) {
	for _, v := range [...]int64{p.Create, p.Mod, p.Version, p.Lease} {
		if v != 0 {
			n += 1 + protowire.SizeVarint(uint64(v))
		}
	}
	for _, size := range [...]int{len(p.Key), len(p.Value)} {
		if size != 0 {
			n += 1 + protowire.SizeBytes(size)
		}
	}
	return n
}

// keyValueBytes returns how many bytes appendKeyValue appends.
func keyValueBytes(p *kv.KeyValue) int { return 1 + protowire.SizeBytes(pairBytes(p)) }

// appendKeyValue appends a version to a RangeResponse.
func appendKeyValue(b []byte, p *kv.KeyValue) []byte {
	b = protowire.AppendVarint(protowire.AppendTag(b, fieldRangeKVs, protowire.BytesType), uint64(pairBytes(p)))
	b = appendNumber(appendNumber(appendBytes(b, fieldKey, p.Key), fieldCreate, p.Create), fieldMod, p.Mod)
	return appendNumber(appendBytes(appendNumber(b, fieldVersion, p.Version), fieldValue, p.Value), fieldLease, p.Lease)
}

// appendRangeEnd appends the fields that follow the versions of a RangeResponse.
func appendRangeEnd(b []byte, count int64, more bool) []byte {
	return appendNumber(appendNumber(b, fieldRangeMore, protowire.EncodeBool(more)), fieldRangeCount, count)
}

// A field is a decoded field of a request.
type field struct {
	tag    uint64
	bytes  []byte
	number uint64
}

const (
	putKeyTag            = fieldPutKey<<3 | uint64(protowire.BytesType)
	putValueTag          = fieldPutValue<<3 | uint64(protowire.BytesType)
	putLeaseTag          = fieldPutLease<<3 | uint64(protowire.VarintType)
	rangeKeyTag          = fieldRangeKey<<3 | uint64(protowire.BytesType)
	rangeSerializableTag = fieldRangeSerializable<<3 | uint64(protowire.VarintType)
)

// cutField reads the first field of b, which is not empty. Its tag is 0 if it is malformed or of another type.
func cutField(b []byte) (f field, rest []byte) {
	n := -1
	switch protowire.Type(b[0] & 7) {
	case protowire.BytesType:
		f.bytes, n = protowire.ConsumeBytes(b[1:])
	case protowire.VarintType:
		f.number, n = protowire.ConsumeVarint(b[1:])
	}
	if n < 0 {
		return field{}, nil
	}
	f.tag = uint64(b[0]) // The first byte of a longer tag matches none of the tags above.
	return f, b[1+n:]
}

// plainPut decodes a PutRequest that has a key, and at most a value and a lease besides. The result shares b.
func plainPut(b []byte) (p kv.Put, ok bool) {
	for len(b) > 0 {
		var f field
		switch f, b = cutField(b); f.tag {
		case putKeyTag:
			p.Key = f.bytes
		case putValueTag:
			p.Value = f.bytes
		case putLeaseTag:
			p.Lease = int64(f.number)
		default:
			return p, false
		}
	}
	return p, len(p.Key) > 0
}

// plainGet decodes a RangeRequest for the current version of one key. The key shares b.
func plainGet(b []byte) (key []byte, serializable, ok bool) {
	for len(b) > 0 {
		var f field
		switch f, b = cutField(b); f.tag {
		case rangeKeyTag:
			key = f.bytes
		case rangeSerializableTag:
			serializable = f.number != 0
		default:
			return nil, false, false
		}
	}
	return key, serializable, len(key) > 0
}
