// Package althingtest tests a state machine of package althing in go test.
//
// [Check] runs the machine in a simulated cluster under crashes, partitions, message loss and snapshots, and prints a
// shrunk run if it finds a mistake:
//
//	func TestQueue(t *testing.T) {
//		althingtest.Check(t, althingtest.Spec[*Queue]{
//			New:     func() *Queue { return new(Queue) },
//			Command: func(r *rand.Rand) []byte { return fmt.Append(nil, "push ", r.IntN(10)) },
//		})
//	}
//
// [StartCluster] starts real replicas in the test's process, for tests of the code around the machine.
//
// The manual is in docs/libraries/althingtest.md.
package althingtest
