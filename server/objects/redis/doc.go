// Package redis serves the Redis protocol (RESP2 and RESP3) on the Dynamo-style store. Counters, sets, hashes and
// strings are CRDTs: every member accepts writes to them, even during a partition, and they merge afterwards.
//
// # Which commands
//
// table.go lists those whose semantics survive a merge. Any other is refused with the reason and has no effect: see
// refused.go. "SET k v NX" is a lock, for example, and two sides of a partition would both get it.
//
// # One key
//
// A Redis key is one key of the store, of the content dynamo.Any. So a read is one request, and each node checks the
// types: WRONGTYPE needs no second one. Concurrent changes merge as follows:
//
//	SET and SET         the later one by the clocks
//	INCR and INCR       both count
//	SET and INCR        the number that was set, and the increments that the node of the SET had not seen
//	SADD and SREM       the element stays, likewise HSET and HDEL
//	anything and DEL    what the node of the DEL had not seen stays
//	SADD and HSET       both: the key is a set and a hash until it is deleted or SET
//
// A map of package crdt, with a register, a counter and a set as its fields, does not do: it remembers each increment,
// or else a SET of 0 would bring back what one node had counted in all its life whenever that node counts in the same
// moment. See the type share of package dynamo.
//
// A command that undoes earlier writes, or depends on them, must follow all acknowledged writes, even if its node was
// down and has not caught up. So the node first reads from a quorum: see readsFirst. The store adds that read by
// itself for increments, for keys with a deadline, and at a fallback.
//
// # Transactions
//
// A command declares its operations and its reply (operation.go). The operations of a request on one key form a batch,
// which is one command of the store, and therefore atomic (batch.go). EXEC pools the operations of all queued commands.
// Batches of different keys are independent, so a transaction with several keys needs the property NonAtomicMulti.
//
// # One connection
//
// Replies are in the order of the requests. The requests of a pipeline run concurrently, except that a write is ordered
// with the other requests for its keys. An EXEC is one request, with the keys of its transaction. Commands that see all
// keys, or change the connection, wait for all before them.
//
// There are libraries for the protocol, such as redcon. It has none of the types of version 3, does the requests of a
// connection one after another, and lets a client that has not logged in fill the memory, since it buffers whatever
// length is announced. These are most of what a library could do here.
package redis
