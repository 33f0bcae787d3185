// Package world runs a group of processes with a simulated network, disks and clocks. In a
// World, everything may happen, and nothing happens by itself: each method is one event,
// and the caller (a simulation, a search, a script, a test) decides which event comes
// next.
//
//	the network   Deliver Drop Duplicate Cut Mend Heal
//	a replica     Timeout Submit Seal Pause Resume Crash Restart Join
//	an adversary  Twin Compromise Forge
//	its disk      Sync Fetch Flush Compact FailFlush LoseDisk Corrupt Damage
//	its clock     Advance (all clocks) SetClock
//
// A method returns nil; or a Cannot, if the event is not possible now (the replica is
// down, the message is gone) and nothing has changed; or a *Violation, if the event showed
// that the protocol broke a promise. News has what the caller needs to know of the
// outcome: new messages in transit, timers that were set, answers to clients.
//
// The World follows the rules of package process, like any host:
//
//   - Saves form one log per replica. Each has a position, and Sync makes the oldest ones
//     durable. A Crash keeps the durable ones and any number of those that follow, in
//     order. A record that is torn by a crash counts as not kept, as in a log with
//     checksums.
//   - A Send waits until everything saved before it is durable; SendNow does not. A
//     SendState gets the application's state at the time when it leaves, or the one that a
//     Certify named. That of a replica that lies is forged.
//   - A process.Signed is signed when it leaves, also one to the replica itself. Signatures
//     are ideal: a Byzantine replica's message with a forged one, or signed by another replica
//     than its sender, is lost on delivery.
//   - A process.Sealed that left waits until Seal, and is lost by a crash. The seal is real, but the caller decides how
//     long it took.
//   - All clocks show about the same date, whatever they show otherwise.
//   - A LoadState changes the application immediately, and the disk when its turn comes.
//   - Restart replays the durable records, decoded from their bytes. Then Start names the
//     state that the application really has, which Flush may have made newer than the log.
//   - The records of a process.Keeper become durable together with the message of their
//     Write. With Config.SlowReads, an input waits for its records until Fetch. A Scan reads
//     the records as they are when it is asked for.
//   - A replica's messages to itself do not use the network. They are neither lost nor
//     duplicated, and disappear when the replica crashes.
//
// A lost disk never returns: a blank replica under an old ID could vote twice. LoseDisk
// and Corrupt remove a replica for good, and Join adds a blank one with a new ID, which
// the group must then accept.
//
// A process.Repairer also survives Damage: unreadable records, lost Summaries, or
// an empty application. The World keeps the Summary of the durable records apart from them,
// and the first Summary of each promise apart from both. Restart then goes through Salvage,
// until a Checkpoint has replaced the damaged records.
//
// The application is a small set of registers with a session table: small enough to copy,
// and enough to detect requests that were lost, applied twice, or applied in an impossible
// order.
//
// A process.Store is its own application: the World passes on its answers, and asks it for
// the members of the group and its content. If it is a Keeper, the World has the content.
//
// After each step a World checks what must hold for every protocol with a total order of
// commits:
//
//	Agreement   no two replicas commit different requests at one index
//	Order       each replica commits without gaps, and each index once
//	Validity    every committed request was submitted, or is the protocol's own; no forged state is loaded
//	Staleness   no LoadState takes an application back, unless the protocol Loses
//	Status      a process's Commit is what it has handed to the application
//	Undone      every commit that a replica reports as undone was committed once
//	Evidence    who is accused of a lie has lied, and the proof can be verified
//	Contract    its effects are valid: a known timer, a span, an existing addressee
//	Panic       Step returned
//
// Of each message that an honest replica sends, it checks:
//
//	Authenticity  it verifies at its receiver, with all signatures that it quotes
//	Frame         it fits in a frame; for Byzantine fault-tolerant protocols, or if the Config has a limit
//
// Then it asks the protocol's own Monitor.
package world
