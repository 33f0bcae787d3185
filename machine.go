package althing

import (
	"io"
	"reflect"
)

// A StateMachine is the replicated part of an application.
//
// A replica never calls two of its methods at once, nor one of them during a function of [Replica.Read], so a machine
// needs no locks. Its methods must not call the replica. A panic in Apply stops the replica.
//
// The founders of a cluster must start with equal machines.
type StateMachine interface {
	// Apply executes a command and returns its result. It must be deterministic: no clock, random numbers, map
	// iteration order or outside input may affect the state or the result. It must accept any bytes. It must not
	// modify cmd, and should copy what it keeps of it, because cmd is a part of a larger buffer. The result is copied
	// before the next call.
	//
	// After a restart, Apply is called again for the commands since the last snapshot, so it must have no effects
	// outside the machine.
	Apply(cmd []byte) []byte
	// Snapshot writes the whole state. Equal states may be written as different bytes.
	Snapshot(w io.Writer) error
	// Restore replaces the whole state by one that Snapshot wrote, at this member or another.
	Restore(r io.Reader) error
}

// A Digester is a StateMachine whose replicas can be compared; see [Config.DigestInterval]. Byzantine fault-tolerant
// protocols need one, and call Digest and Snapshot every few batches.
type Digester interface {
	// Digest returns a short value that is equal for equal states, and differs otherwise. Against Byzantine members, it
	// must be a collision-resistant hash of everything that Restore reads, and Restore must accept any bytes.
	Digest() []byte
}

// A Freezer is a StateMachine whose snapshots do not block Apply, for example because it uses copy-on-write.
type Freezer interface {
	// Freeze captures the current state quickly. snapshot writes it as Snapshot would. It may be called several times,
	// concurrently with itself and with all of the machine's methods, including Restore. release may be nil. It is
	// called once afterwards, also concurrently with them.
	Freeze() (snapshot func(io.Writer) error, release func(), err error)
}

// A Persistent is a StateMachine that keeps its state on disk. The replica then takes snapshots only for other members
// and for backups. Byzantine fault-tolerant protocols ignore this interface.
//
// The simplest implementation runs all commands in one database transaction, which Checkpoint commits. A command that
// fails must then roll back only to a savepoint. Apply panics if the disk fails.
type Persistent interface {
	// Checkpoint makes the current state and mark durable, atomically. The mark has the replica's own state, including
	// the idempotency keys, so it may be as large as Config.KeyCapacity.
	Checkpoint(mark []byte) error
	// Recover is called by Open, before the other methods and perhaps again. It discards all changes since the last
	// Checkpoint, and returns its mark, or nil if there was none. After a crash during or just after Restore, it must
	// succeed but may return any mark: the replica calls Restore again.
	Recover() (mark []byte, err error)
}

// nearMisses returns the optional interfaces of which a machine has a method by name, but which it does not implement.
func nearMisses(m StateMachine) (names []string) {
	machine := reflect.TypeOf(m)
	for _, optional := range []reflect.Type{
		reflect.TypeFor[Digester](), reflect.TypeFor[Freezer](), reflect.TypeFor[Persistent](),
	} {
		if _, named := machine.MethodByName(optional.Method(0).Name); named && !machine.Implements(optional) {
			names = append(names, optional.String())
		}
	}
	return names
}
