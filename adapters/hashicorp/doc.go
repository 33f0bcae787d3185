// Package hashicorp runs an unchanged FSM of github.com/hashicorp/raft on package althing.
//
//	r, err := hashicorp.Open(althing.Config{Name: "a", Dir: "data/a", Peers: peers}, fsm)
//	response, err := r.Apply(ctx, data)  // at any member
//	err = r.Read(ctx, func() { /* … */ }) // linearizable
//
// [ConvertSnapshot] and [ConvertFSM] carry over the data of an existing cluster. The migration guide is in
// docs/libraries/from-hashicorp-raft.md.
//
// # What the FSM sees
//
// The fields of each [raft.Log] are the same at all members, and after a restart:
//
//   - Index counts the commands, without gaps. It starts at 1, or after the index of a converted snapshot.
//   - Term is constant: 1, or one more than the term of a converted snapshot. It is no fencing token; for that, see
//     [Request.Term].
//   - Type is [raft.LogCommand]. There are no configuration entries, so a [raft.ConfigurationStore] is never told of a
//     membership change.
//   - AppendedAt is the clock of the member that was asked, in UTC, or the previous command's value if that is later.
//   - Data and Extensions are those of the [Request], and the FSM may keep them.
//
// A [raft.BatchingFSM] gets each command through ApplyBatch, as a batch of one.
//
// Each [raft.FSMSnapshot] is persisted once, concurrently with Apply, and is released before the next call of Snapshot
// or Restore. A founder's first start takes a snapshot of the FSM as it is, and every start restores the latest one.
//
// If the FSM has the method Digest() []byte, it is used as that of an [althing.Digester].
package hashicorp
