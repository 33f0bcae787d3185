// Package sim simulates a group of replicas under random faults: from one seed it
// generates deliveries, timeouts, requests and faults, runs the group in a World, and
// reports which promise was broken.
//
// # One seed determines the run
//
// The seed gives an independent stream of random numbers for each purpose: one for the
// plan of each kind of fault, one for each replica's timers, disk and messages, one for
// each client. So removing a fault or a client changes little else in the run, which is
// why failing runs can be shortened. All arithmetic uses integers; nothing depends on map
// order, addresses or the machine. The same options give the same trace, byte for byte.
//
// # Swarm testing
//
// Of the allowed faults, each seed uses only some, and draws the rate of each over orders
// of magnitude: runs with a little of everything would not find a bug that needs many
// crashes and no message loss.
//
//	net     loss duplicate reorder delay partition
//	disk    slowdisk failflush losedisk corrupt
//	clock   skew drift pause
//	crash   crash
//	ops     compact members transfer (not faults, but they interact with faults)
//	all     all of these        none  nothing
//
// Disks are lost only as far as the group can survive: at any time no more than it
// tolerates, and the next one only when the replacement is a member and no change of the
// group is pending. Clocks drift within Config.Drift if leases are used. A blank replica
// with a new ID replaces each lost one, if the protocol can change its members. In a
// store with quorums, removal and addition are separate changes, live members come and go
// too, and each change leaves some keys unwritten until the next one.
//
// For a process.Repairer, corrupt damages the disks of up to all replicas, again and again,
// and they return: see world.Damage. The group must recover while one application state and
// a copy of every later entry survive, and a majority knows where their logs end. Some seeds
// destroy more. The group may then stop, but only if a replica reports the loss.
// Result.Repairs counts what happened:
//
//	entry, state, tail  a replica got an entry, an application state, or the end of its log back
//	discard             it gave up an uncommitted entry
//	leaderless          it did one of these while the group had no leader
//	interrupted         it crashed during a repair
//	stopped             the group was beyond repair
//
// A process.Rebuilder loses any records of its log and of its data instead. No replica may
// drop a write that has survived, and all must finish their repairs and converge.
//
// In addition, many seeds have a mood, which causes situations that are rare by chance. It
// uses only the Status that every protocol shows.
//
//	storm    election timeouts are hardly longer than message delays; voters crash
//	ambush   a replica is hit when it becomes leader, or commits for the first time
//	leases   a leader is cut off while others elect a new one, and still gets requests
//	changes  the group changes whenever there is a new leader, and is partitioned
//
// # Two phases
//
// In the first phase, which lasts Options.Duration, everything may happen. Then the faults
// end: all replicas recover, or only a majority, while the others stay down or partly cut
// off. Within Options.Settle, every client must get an answer to a new request, and all
// replicas must reach the same application state; otherwise the run violates Liveness. At
// the end, the history of the clients must be linearizable. For a store (process.Store) it
// must be causally convergent, and all replicas must hold the same bytes.
//
// # Failing seeds
//
// Shrink looks for the shortest run with the same violation. First it removes faults,
// clients and time, then single events of the schedule, which it replays in a new World.
// The result is a readable list of steps.
package sim
