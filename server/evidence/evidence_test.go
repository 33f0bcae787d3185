package evidence

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"althing/internal/signing"
	"althing/process"
)

// A confession is what a replica signed: two words that must be equal.
type confession struct {
	One, Other string
	Sig        []byte
}

func (*confession) Kind() string { return "confession" }

func (c *confession) AppendBinary(b []byte) ([]byte, error) {
	text, err := json.Marshal(c)
	return append(b, text...), err
}

func (c *confession) digest() []byte {
	return []byte((c.One + c.Other + string(make([]byte, 32)))[:32])
}

func (c *confession) Sign(s process.Signer) process.Msg {
	return &confession{c.One, c.Other, s.Sign(c.digest())}
}

func (c *confession) Verify(v process.Verifier) bool {
	return v.Verify(2, c.digest(), c.Sig) && c.One != c.Other
}

func (c *confession) Accuses() process.Proof {
	return process.Proof{Liar: 2, Text: "replica 2 said " + c.One + " and " + c.Other + " to replica 12", Msg: c}
}

// plain is a signed message that accuses nobody.
type plain struct{ process.Signed }

func TestCheck(t *testing.T) {
	_, k, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	accuses := true
	p := process.Protocol{Name: "test", Decode: func(b []byte) (process.Msg, error) {
		c := new(confession)
		if err := json.Unmarshal(b, c); err != nil || accuses {
			return c, err
		}
		return plain{c}, nil
	}}
	ring, err := signing.NewKeyring(k, nil, 0xabc, p.Name, 1)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, Dir), 0o700); err != nil {
		t.Fatal(err)
	}
	check := func(c *confession, change func(*File)) (*Equivocation, error) {
		t.Helper()
		said := c.Sign(ring).(*confession).Accuses()
		f, err := New(p.Name, 1, &said)
		if err != nil {
			t.Fatal(err)
		}
		f.Cluster, f.Members = "abc", []Member{{"a", 1, signing.Public{}}, {"b", 2, signing.Of(k)}}
		change(f)
		b, err := json.Marshal(f)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, Name(2)), b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		files, err := List(os.ReadDir, dir)
		if err != nil || len(files) != 1 {
			t.Fatalf("%v, %v", files, err)
		}
		if f, err = Read(files[0]); err != nil {
			return nil, err
		}
		return f.Check(p)
	}
	same := func(*File) {}
	lie, err := check(&confession{One: "yes", Other: "no"}, same)
	if err != nil || lie.Text != "b said yes and no to replica 12" || lie.Liar != (Member{"b", 2, signing.Of(k)}) {
		t.Errorf("%+v, %v", lie, err)
	}
	for name, c := range map[string]struct {
		other  string
		change func(*File)
		false  bool
	}{
		"no contradiction":   {"yes", same, true},
		"another group":      {"no", func(f *File) { f.Group = 2 }, true},
		"the key of another": {"no", func(f *File) { f.Members[1].Key = f.Members[0].Key }, true},
		"two keys of a member": {"no", func(f *File) { f.Members = append(f.Members, Member{Name: "c", Replica: 2}) },
			true},
		"no key":             {"no", func(f *File) { f.Members = f.Members[:1] }, false},
		"no cluster":         {"no", func(f *File) { f.Cluster = "" }, false},
		"a name that clears": {"no", func(f *File) { f.Members[1].Name = "\x1b[2J" }, false},
		"another format":     {"no", func(f *File) { f.Format++ }, false},
	} {
		if lie, err := check(&confession{One: "yes", Other: c.other}, c.change); err == nil ||
			errors.Is(err, ErrFalse) != c.false {
			t.Errorf("%s: %+v, %v", name, lie, err)
		}
	}
	accuses = false
	if _, err := check(&confession{One: "yes", Other: "no"}, same); !errors.Is(err, ErrFalse) {
		t.Errorf("a message that accuses nobody: %v", err)
	}
}
