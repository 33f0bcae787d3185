// Package adversary controls the compromised replicas of a simulation. It knows no protocol: it derives its mutations
// from the message types by reflection, so a new message or field is covered without a change here.
//
// A compromised replica runs the honest code, which keeps it in step with the others. The adversary sees all traffic
// and the replica's log, and it
//
//   - changes any field to a boundary value, a neighboring value, or one seen elsewhere;
//   - drops, repeats, reorders and adds list elements;
//   - replays old messages and certificates, its own or those of others, whole or inside another message;
//   - inflates a field until the message just fits in a frame;
//   - omits receivers, or sends different receivers different messages;
//   - signs the result with its own keys at every depth, also in place of the signers that it quotes.
//
// It cannot forge an honest replica's signature. Each seed enables a different mix of tactics for each kind of message
// (Groce et al., "Swarm Testing", ISSTA 2012), and the mix changes during a run.
//
// # Memory
//
// Flood sends a copy of an honest replica a growing series of messages that differ in one counter, and reports a
// violation unless the copy stops growing. CheckMemory bounds the replicas themselves.
//
// # Limits
//
// A member signs for its clients, so a Byzantine member can issue any command. The adversary's own commands only
// touch keys that no client uses, which keeps client histories checkable. It cannot recompute a digest that a
// protocol derives from other fields, except where signing does so.
package adversary
