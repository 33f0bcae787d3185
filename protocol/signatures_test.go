package protocol_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"althing/oracle"
	"althing/process"
	"althing/process/simsig"
	"althing/protocol/hotstuff"
	"althing/protocol/internal/signed"
	"althing/protocol/internal/signed/reconfig"
	"althing/protocol/nakamoto"
	"althing/protocol/ocr"
	"althing/protocol/pbft"
	"althing/protocol/pnyx"
	"althing/protocol/tendermint"
)

// signedTypes has every signed message type; TestAllSignedTypesAreListed keeps it complete.
func signedTypes() []process.Signed {
	return []process.Signed{
		&signed.Vote{}, &signed.Bundle{}, &signed.State{}, &signed.Contradiction{},
		&reconfig.In{Msg: &pbft.NewView{}}, &reconfig.News{}, &reconfig.Lacks{},
		&pbft.PrePrepare{}, &pbft.ViewChange{}, &pbft.NewView{}, &pbft.Status{}, &pbft.Batch{},
		&hotstuff.Proposal{}, &hotstuff.Timeout{}, &hotstuff.Advance{}, &hotstuff.Status{}, &hotstuff.Blocks{},
		&tendermint.Proposal{}, &tendermint.Certified{}, &tendermint.Status{},
		&pnyx.Transaction{}, &pnyx.Endorsement{}, &pnyx.Report{}, &pnyx.Proposal{}, &pnyx.Decision{}, &pnyx.Refusal{},
		&pnyx.Status{}, &pnyx.State{}, &pnyx.Fetch{}, &pnyx.Chunk{}, &pnyx.Approval{}, &pnyx.Lacks{},
		&nakamoto.Transaction{}, &nakamoto.Content{}, &nakamoto.Relay{}, &nakamoto.State{},
		&ocr.Observation{}, &ocr.Vote{}, &ocr.Proposal{}, &ocr.Report{}, &ocr.Status{}, &ocr.Conflict{},
	}
}

func TestAllSignedTypesAreListed(t *testing.T) {
	var listed, found []string
	for _, m := range signedTypes() {
		listed = append(listed, reflect.TypeOf(m).Elem().String())
	}
	sign := regexp.MustCompile(`(?m)^func \(\w* ?\*?(\w+)\) Sign\(\w* ?process\.Signer\) process\.Msg`)
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		text, err := os.ReadFile(path)
		for _, match := range sign.FindAllSubmatch(text, -1) {
			found = append(found, filepath.Base(filepath.Dir(path))+"."+string(match[1]))
		}
		return err
	})
	slices.Sort(listed)
	if slices.Sort(found); err != nil || !slices.Equal(listed, found) {
		t.Errorf("listed %v\nfound  %v\n%v", listed, found, err)
	}
}

// TestEverySignatureIsVerified corrupts each signature of each message type in turn. It then renews the signatures
// around that one, as a Byzantine sender can, so that only a check of the corrupted signature itself fails.
func TestEverySignatureIsVerified(t *testing.T) {
	for _, m := range signedTypes() {
		var f filler
		f.fill(reflect.ValueOf(m), fmt.Sprintf("%T", m))
		if signAll(m, nil); !simsig.Holds(m, 1) || len(f.signatures) == 0 {
			t.Errorf("%T does not verify with %d correct signatures", m, len(f.signatures))
			continue
		}
		for _, s := range f.signatures {
			s.value[0] ^= 1
			// A replica takes a fetched block only by a digest that a quorum has certified after verifying the block.
			if _, fetched := m.(*hotstuff.Blocks); !fetched {
				signAll(m, s.value)
			}
			if simsig.Holds(m, 1) {
				t.Errorf("%s is corrupt, and the message verifies", s.path)
			}
			s.value[0] ^= 1
			signAll(m, nil)
		}
	}
}

// A filler gives every field of a message a value: lists get two elements, numbers are 1, and digests differ.
type filler struct {
	signatures []signatureField
	digests    byte
}

type signatureField struct {
	path  string
	value []byte
}

func (f *filler) fill(v reflect.Value, path string) {
	switch {
	case v.Type() == reflect.TypeFor[oracle.Signature]():
		v.FieldByName("Operator").SetInt(1)
		f.signature(v.FieldByName("Bytes"), path)
	case v.Type() == reflect.TypeFor[signed.Signature]():
		f.signature(v, path)
	case v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		f.fill(v.Elem(), path)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				f.fill(v.Field(i), path+"."+v.Type().Field(i).Name)
			}
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range v.Len() {
			f.fill(v.Index(i), fmt.Sprintf("%s[%d]", path, i))
		}
	case v.Kind() == reflect.Array:
		f.digests++
		v.Index(0).SetUint(uint64(f.digests))
	case v.CanUint():
		v.SetUint(1)
	}
}

func (f *filler) signature(v reflect.Value, path string) {
	v.SetBytes(simsig.Signature(1, nil))
	f.signatures = append(f.signatures, signatureField{path, v.Bytes()})
}

// signAll renews each signature that m verifies, except one. Outer signatures cover inner ones, so it repeats.
func signAll(m process.Signed, except []byte) {
	for r := (&renewer{except, true}); r.changed; {
		r.changed = false
		m.Verify(r)
	}
}

// A renewer is a process.Verifier that overwrites each signature with the correct one.
type renewer struct {
	except  []byte
	changed bool
}

func (r *renewer) Verify(by process.ID, digest, signature []byte) bool {
	right := simsig.Signature(by, digest)
	if !bytes.Equal(signature, right) && (r.except == nil || &signature[0] != &r.except[0]) {
		copy(signature, right)
		r.changed = true
	}
	return true
}
