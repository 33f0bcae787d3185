package beacon_test

import (
	"fmt"

	"althing/oracle/beacon"
)

// Three members make a key that none of them knows, and two of them make a round.
func Example() {
	var dealings []beacon.Dealing
	var received [3][]beacon.Share
	for dealer := range uint16(3) {
		dealing, shares, _ := beacon.Deal(beacon.UnchainedG1, dealer, 2, 3)
		dealings = append(dealings, dealing)
		for member, share := range shares {
			received[member] = append(received[member], share)
		}
	}
	group, first, _ := beacon.Join(dealings, received[0])
	_, third, _ := beacon.Join(dealings, received[2])

	a, _ := group.Sign(first, 7, nil)
	b, _ := group.Sign(third, 7, nil)
	_, err := group.Combine(7, nil, [][]byte{a})
	fmt.Println(err)
	round, _ := group.Combine(7, nil, [][]byte{a, b})
	chain := beacon.Chain{Scheme: group.Scheme, PublicKey: group.Commitments[0]}
	_, err = chain.Verify(round)
	fmt.Println(round.Number, err)
	// Output:
	// beacon: too few valid partial signatures: 1, and 2 are needed
	// 7 <nil>
}
