package adversary

import (
	"bytes"
	"reflect"
	"slices"
	"strings"

	"althing/process"
	"althing/process/simsig"
)

// A signature is one that a message's Verify method asks about. value aliases the bytes inside the message, so
// Verify itself reveals where each signature is and what it must cover.
type signature struct {
	by            process.ID
	digest, value []byte
}

func (s *signature) valid() bool { return bytes.Equal(s.value, simsig.Signature(s.by, s.digest)) }

// A recorder is a process.Verifier that accepts everything.
type recorder []signature

func (r *recorder) Verify(by process.ID, digest, value []byte) bool {
	*r = append(*r, signature{by, slices.Clone(digest), value})
	return true
}

// signatures returns those that m verifies, the sender's first if it has signed m.
func signatures(m process.Msg) []signature {
	var r recorder
	if s, ok := m.(process.Signed); ok {
		s.Verify(&r)
	} else if q, ok := m.(process.Quoting); ok {
		q.VerifyQuoted(&r)
	}
	return r
}

// A signer holds the keys of all compromised replicas.
type signer struct {
	self process.ID
	keys []process.ID
	// usurp says to replace an honest signer by self where a change has invalidated the signature. Otherwise such a
	// message only passes a receiver that forgets to verify it.
	usurp bool

	owners map[*byte]reflect.Value // the struct that holds each byte string, by its address
}

// maxDepth bounds the rounds of signing. An outer signature covers the inner ones, so each level takes one round.
const maxDepth = 6

// sign makes m a message of s.self, and renews each invalid signature for which s has the key.
func (s *signer) sign(m process.Msg) {
	_, bySender := m.(process.Signed)
	for range maxDepth {
		changed := false
		for i, sig := range signatures(m) {
			stolen := bySender && i == 0 && sig.by != s.self
			if len(sig.value) == 0 || !stolen && sig.valid() {
				continue
			}
			owner := s.owner(m, &sig)
			switch {
			case !stolen && slices.Contains(s.keys, sig.by):
				confine(owner)
				copy(sig.value, simsig.Signature(sig.by, sig.digest))
				changed = true
			case stolen || s.usurp:
				changed = rename(owner, sig.by, s.self) || changed
			}
		}
		if !changed {
			return
		}
	}
}

// owner returns the struct inside m that holds a signature.
func (s *signer) owner(m process.Msg, sig *signature) reflect.Value {
	if _, known := s.owners[&sig.value[0]]; !known {
		s.owners = map[*byte]reflect.Value{}
		for _, n := range walk(nil, m) {
			if n.field >= 0 && isBytes(n.Value) && n.Len() > 0 {
				s.owners[&n.Bytes()[0]] = n.parent
			}
		}
	}
	return s.owners[&sig.value[0]]
}

// rename changes the signer of a struct: its first field that is a replica's ID or a plain integer, and names from.
func rename(owner reflect.Value, from, to process.ID) bool {
	for i := 0; owner.IsValid() && i < owner.NumField(); i++ {
		switch f := owner.Field(i); {
		case !f.CanSet():
		case f.Type() == reflect.TypeFor[process.ID]() && f.Uint() == uint64(from):
			f.SetUint(uint64(to))
			return true
		case f.Kind() == reflect.Int && f.Int() == int64(from):
			f.SetInt(int64(to))
			return true
		}
	}
	return false
}

// noise begins the adversary's own commands and keys. The simulated application ignores such a command.
const noise = "noise/"

// confine keeps the requests or key operations in a struct that the adversary signs away from the clients' sessions
// and keys; see the package comment.
func confine(owner reflect.Value) {
	for i := 0; owner.IsValid() && i < owner.NumField(); i++ {
		list := owner.Field(i)
		if !list.CanSet() || list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Struct {
			continue
		}
		for j := range list.Len() {
			e := list.Index(j)
			if q, ok := reflect.TypeAssert[*process.Request](e.Addr()); ok {
				confineRequest(q)
			} else if key := e.FieldByName("Key"); key.Kind() == reflect.String {
				key.SetString(noise + strings.TrimPrefix(key.String(), noise))
			}
		}
	}
}

func confineRequest(q *process.Request) {
	if q.Client = 0; q.Kind == process.Session { // Many new sessions would evict those of the clients.
		q.Kind = process.Command
	}
	if !bytes.HasPrefix(q.Cmd, []byte(noise)) {
		q.Cmd = append([]byte(noise), q.Cmd...)
	}
}
