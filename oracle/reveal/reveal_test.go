package reveal_test

import (
	"errors"
	"fmt"
	"testing"

	"althing/oracle/reveal"
)

// Bob copies Ann's commitment, and then her value.
func Example() {
	scope := reveal.Scope{Network: "prices", Subject: "ETH/USD", Round: 7}
	round := reveal.NewRound(scope, "ann", "bob", "cy")
	value, salt := []byte("2001.50"), reveal.NewSalt()
	c := scope.Commitment("ann", value, salt)
	round.Commit("bob", c)
	round.Commit("ann", c)
	round.Close()
	fmt.Println(round.Reveal("ann", value, salt))
	fmt.Println(round.Reveal("bob", value, salt))
	result, _ := round.End()
	fmt.Printf("%s, withheld %s, absent %s\n", result.Opened, result.Withheld, result.Absent)
	// Output:
	// <nil>
	// reveal: the participant did not commit to this value and salt
	// [{ann 2001.50}], withheld [bob], absent [cy]
}

// TestBinding tries all combinations of fields, among them many that are equal when written side by side.
func TestBinding(t *testing.T) {
	words := []string{"", "\x00", "\x01", "\x01\x01"}
	seen := map[reveal.Commitment]int{}
	for i := range 1 << 10 {
		s := reveal.Scope{Network: words[i&3], Subject: words[i>>2&3], Round: uint64(i >> 4 & 1)}
		c := s.Commitment(words[i>>5&3], []byte(words[i>>7&3]), reveal.Salt{31: byte(i >> 9)})
		if j, ok := seen[c]; ok {
			t.Fatalf("combinations %010b and %010b have one commitment", i, j)
		}
		seen[c] = i
	}
}

func TestPhases(t *testing.T) {
	var s reveal.Scope
	r, salt := reveal.NewRound(s, "a", "b", "c"), reveal.NewSalt()
	commit := func(p string) error { return r.Commit(p, s.Commitment(p, nil, salt)) }
	end := func() error { _, err := r.End(); return err }
	expect := func(got, want error, complete bool) {
		t.Helper()
		if !errors.Is(got, want) || r.Complete() != complete {
			t.Fatalf("%v, complete: %v; want %v", got, r.Complete(), want)
		}
	}
	expect(commit("x"), reveal.ErrStranger, false)
	expect(commit("a"), nil, false)
	expect(commit("a"), reveal.ErrTwice, false)
	expect(commit("b"), nil, false)
	expect(r.Reveal("a", nil, salt), reveal.ErrPhase, false)
	expect(end(), reveal.ErrPhase, false)
	r.Close()
	expect(r.Reveal("b", nil, salt), nil, false)
	expect(r.Reveal("b", nil, salt), reveal.ErrTwice, false)
	expect(commit("c"), reveal.ErrPhase, false)
	expect(r.Reveal("c", nil, salt), reveal.ErrMismatch, false)
	expect(r.Reveal("a", nil, reveal.NewSalt()), reveal.ErrMismatch, false)
	expect(r.Reveal("a", make([]byte, reveal.MaxValueBytes+1), salt), reveal.ErrTooLarge, false)
	expect(r.Reveal("a", nil, salt), nil, true)
	expect(end(), nil, true)
	r.Close()
	expect(r.Reveal("c", nil, salt), reveal.ErrPhase, true)
}
