package flagutil

import (
	"strconv"
	"strings"

	"althing/internal/terminal"
	"althing/process"
)

// Quorums are the quorum sizes of the two phases of Flexible Paxos. An optional third number is the number of voters.
type Quorums []int

// String returns the numbers in the syntax of the flag.
func (q Quorums) String() string {
	var words []string
	for _, n := range q {
		words = append(words, strconv.Itoa(n))
	}
	return strings.Join(words, ",")
}

// Apply returns p with these quorums in a group of n voters; n is 0 if the number is
// unknown. Without quorums it returns p unchanged.
func (q Quorums) Apply(p process.Protocol, n int) (process.Protocol, error) {
	if len(q) == 3 {
		n = q[2]
	}
	switch {
	case len(q) == 0:
		return p, nil
	case len(q) != 2 && len(q) != 3:
		return p, terminal.Wrong("quorums", q, "expected the sizes of phase 1 and of phase 2, such as 4,2")
	case n == 0:
		return p, terminal.Wrong("quorums", q, "add the number of voters as a third number, such as 4,2,5")
	case p.Flexible == nil:
		return p, terminal.Wrong("quorums", q, "%s has fixed quorums: expected multipaxos", p.Name)
	}
	f, err := p.Flexible(n, q[0], q[1])
	if err != nil {
		return p, terminal.Wrong("quorums", q, "%v", err)
	}
	return f, nil
}
