package kv

import (
	"testing"
	"time"
)

// A Byzantine member can also act as a client of an honest one. It must not keep users out of that member's share.
func TestReserveForUsers(t *testing.T) {
	const limit = 8
	for name, prepare := range map[string]func(s *bftRig, client int){
		"unknown signers":          func(*bftRig, int) {},
		"its own vouches":          func(s *bftRig, client int) { s.vouch(client, "root", byzantine) },
		"signers of its own share": func(s *bftRig, client int) { _ = s.sign(byzantine, client, numberAt(0)) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newBFT(t, ClusterVersion, limit)
			s.enableAuth()
			for i := range limit { // In a burst, the member submits all of them before it applies the first.
				prepare(s, 100+i)
				_ = s.sign(1, 100+i, numberAt(time.Second))
			}
			maySubmit := func(client int) error {
				return s.MaySubmit(1, signedBy(clientKey(client), bftCluster, numberAt(time.Minute), &Batch{}), noon)
			}
			prepare(s, 200)
			s.want(maySubmit(200), ErrTooManySigners)
			s.check(maySubmit(100)) // It has its place already.

			s.vouch(1, "ann", 1, 2)
			s.check(maySubmit(1))
			s.check(s.sign(1, 1, numberAt(time.Minute)))
			s.check(s.by(1, signedBy(clientKey(rootClient), bftCluster, numberAt(time.Minute), addRole("r"))))
		})
	}
}
