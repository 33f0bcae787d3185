package client

import (
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"althing/internal/terminal"
)

// A pair is a key and its value in JSON. Bytes that are not UTF-8 go into the Base64 field instead of the string.
type pair struct {
	Key            *string `json:"key,omitempty"`
	KeyBase64      []byte  `json:"keyBase64,omitempty"`
	Value          *string `json:"value,omitempty"`
	ValueBase64    []byte  `json:"valueBase64,omitempty"`
	CreateRevision int64   `json:"createRevision"`
	ModRevision    int64   `json:"modRevision"`
	Version        int64   `json:"version"`
	Lease          string  `json:"lease,omitempty"` // hexadecimal, because a JSON number may lose digits
}

func pairOf(kv *mvccpb.KeyValue) pair {
	p := pair{CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version}
	p.Key, p.KeyBase64 = textOrBytes(kv.Key)
	if kv.Version > 0 { // A deleted key has version 0, and no value.
		p.Value, p.ValueBase64 = textOrBytes(kv.Value)
	}
	if kv.Lease != 0 {
		p.Lease = strconv.FormatInt(kv.Lease, 16)
	}
	return p
}

func textOrBytes(b []byte) (*string, []byte) {
	if !utf8.Valid(b) {
		return nil, b
	}
	return new(string(b)), nil
}

// field returns bytes as one tab-separated field: unchanged, or as a quoted Go string if they could be misread.
func field[T string | []byte](b T) string {
	s := string(b)
	if !utf8.ValidString(s) || strings.HasPrefix(s, `"`) || strings.ContainsFunc(s, unicode.IsControl) {
		return strconv.Quote(s)
	}
	return s
}

// value returns a value that stands alone. A file or pipe gets its bytes unchanged, and a terminal no escape sequences.
func value(b []byte, out io.Writer) string {
	s := string(b)
	unsafe := func(r rune) bool { return r == utf8.RuneError || unicode.IsControl(r) && r != '\n' && r != '\t' }
	if terminal.Interactive(out) && strings.ContainsFunc(s, unsafe) {
		return strconv.Quote(s)
	}
	return s
}
