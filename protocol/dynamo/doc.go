// Package dynamo is a store that always takes writes. Keys are spread over a ring of nodes, each
// key has copies on some of them, and each request says how many of them it waits for.
//
// # The problem
//
// A store that asks a majority refuses writes where there is none. Here any node that can be
// reached takes a write, even if all owners of the key are down. The price is that two clients
// may write a key without knowing of each other. What is promised, for each key by itself:
//
//	always writable   a write with W=1 needs one node
//	no silent loss    a write that was acknowledged stays until a client that has seen it
//	                  replaces or deletes it, as long as fewer disks are lost than its DW
//	causal            a client that hands on its tokens sees nothing older than it has seen
//	convergent        copies that know the same writes are equal, byte for byte
//
// Buckets where the last writer wins lose acknowledged writes: of concurrent ones all but one.
// Each node names those that it dropped.
//
// With R+W > N, a read sees the last write that was acknowledged, unless nodes were down: copies
// on other nodes count for R and W. With PR+PW > N it sees it also then, or is refused. Neither
// makes the store linearizable: a write under way may be seen by one read and not by the next.
//
// # Papers
//
// DeCandia and others, Dynamo: Amazon's Highly Available Key-value Store, 2007 (the ring, sloppy
// quorums, hinted handoff, hash trees). Almeida and others, Scalable and Accurate Causality
// Tracking for Eventually Consistent Stores, 2014 (dots). Gonçalves and others, DottedDB:
// Anti-Entropy without Merkle Trees, Deletes without Tombstones, 2017 (what a place has seen).
// The preference list is that of Riak. Placements and local quorums are Cassandra's NetworkTopologyStrategy and
// LOCAL_QUORUM.
//
// # Words
//
//	place      the keys of one partition of the ring that have the same number of copies, N, or placement
//	owner      one of the N nodes that are to hold a place: the first on the ring from there on
//	fallback   a node that holds a key for an owner that is down
//	zone       nodes that may fail together; a node without a label is alone in one
//	placement  the number of copies of a key in each of some zones, in place of N
//	dot        the name of a write: the node that took it, with its incarnation, and its number there
//	version    a value that no known write replaces; several of a key are siblings
//	past       all writes of a key that are known, replaced or not
//	token      what a client was shown of a key, and the past then
//
// # Keys
//
// The name of a key says which bucket it is in: "cart:7" keeps siblings on three nodes,
// "@lww/cart:7" has the last writer win, "@5/cart:7" has five copies. The others hold a type of
// package crdt: "@counter/", "@set/", "@hash/" and "@map/", with a number of copies behind the word
// if it is not three. "@any/" has a text, a number, a set or a hash, which the first change decides;
// any.go says how they merge. So nodes cannot disagree on the properties of a key, and they never change.
// "@z1/" and "@setz1/" have the copies that placement 1 declares. A node refuses such keys until it knows that one.
//
// # Commands
//
// Hosts send a Command, and get an Answer. People write the same as text. Words are separated by one
// space, and the value is the rest of the command.
//
//	get KEY [TOKEN]               TOKEN, and each value behind a space, quoted as in Go
//	who KEY                       TOKEN, and which copy has which versions, quoted likewise
//	put KEY VALUE                 over all that the node has: TOKEN
//	set KEY TOKEN VALUE           over what the token has seen, and no more: TOKEN
//	del KEY [TOKEN]               the same without a value
//	inc KEY N                     @counter
//	add KEY ELEMENT, rem …        @set
//	hset KEY FIELD VALUE          @hash; get returns fields and values by turns
//	hdel KEY FIELD
//	expire KEY MS, persist KEY    @any: set or remove the deadline, in milliseconds since 1970
//	reclaim KEY                   delete what has expired; see Expiry
//	VERB KEY PATH …               @map: inc, add, rem, hset and hdel, and on and off for flags
//
// A path is the names of fields, with "/" between them. The changes of one Command happen together,
// and so do the steps of a batch, which may also read.
// A remove takes what its node has seen. With a token, the node must have seen what the client has.
//
// Quorums follow the verb: "get,r=1,pr=1 k", "put,w=all,dw=2 k v". r and w are how many nodes
// must have answered, pr and pw how many owners, dw how many disks must have the write. Each is a
// number, or one, quorum, local_quorum or all. Usual are r=quorum and w=quorum, or local_quorum under a
// placement, and dw is w. A request that cannot be met is refused with the reason. A write that was
// begun and then lacks answers is Unsure: it may show later.
//
// A change of a data type may have an r, too: then its node reads first. So a remove takes all that was
// acknowledged, also if its node was down meanwhile. That read waits for as many owners as pw says, so
// with pw=quorum this also holds during a partition.
//
// Nodes without a value count for r and pr, too, unless a get says notfound_ok=false. Then the client
// is told what is known as soon as too many have none for its quorums; with basic_quorum=true also
// when a majority has none.
//
// # Messages
//
//	Put      any → any       what the sender knows of a key; the receiver merges it
//	Done     any → any       the Put is stored, or will be; sometimes with the result
//	Get Got  node → copy     what do you know of a key?
//	Ping Pong                can you be reached? A Pong to itself: the disk has the start
//	Compare  owner → owner   hashes of a place
//	Differ   the answer      leaves of the hash tree that may differ, and all that was seen
//	List     owner → owner   keys of a leaf
//	Keys     the answer      those that differ
//	Ring     any → any       the members, their zones, and the placements
//	Held     any → damaged   answers a Ping that announces a rebuild: the members, and the places that have writes
//	Open     to itself       get the record of a key, to send it
//	Resume   to itself       get it, to change it after all that was read for that
//
// Records of the log: Taken (a change of a key), Seen (a comparison), Left (a place), Ring, Life
// (a start) and State (all of these).
//
// # Steps
//
//  1. Write. A node of the preference list names the write, merges it into its record, and sends
//     it in a Put to the other nodes of the list, which answer Done. Others refuse and name such a node.
//     The client is answered when its quorums are met.
//  2. Read. Any node asks the whole list, merges the answers until the quorums are met and all is
//     known that the client's token has seen, and answers. Owners that had something else get the
//     result: read repair.
//  3. A node that does not answer is asked again. Then the next node of the ring is asked in its
//     place; it keeps a write as a hint for the owner.
//  4. Merge. A version stays if both sides have it, or if one has it and the other does not know
//     the write. If one knows the write without having the version, it was replaced.
//  5. What a place has seen stands for the past of all its keys. So nothing is left of a deleted
//     key, and an old copy of it that arrives later is recognized. Records, what was seen and the
//     hash tree change together, in one save.
//  6. Anti-entropy. With each tick a node compares one place with one other owner: hashes, then
//     the keys of leaves that differ, then those keys. At the end it has seen all that the other
//     had seen at the beginning, which closes the gaps that lost messages left. After a change of
//     the members, and while much differs, it does not wait for the tick. While one comparison brings
//     a node many keys of a place, the node takes part in no further one of that place. A
//     place that is being written waits a tick for the writes under way, and then mostly needs no keys.
//  7. Handover. A fallback sends each hint to its owner, to be merged, and deletes it when the
//     owner's disk has it. It tries for ever.
//  8. Members are two sets that only grow, so changes commute. A new owner gets its keys by
//     comparisons. A former owner compares until all owners know what it has, and then erases the
//     place and what it had seen, together. It only sends: it neither merges nor claims anything. A
//     change of the members ends the comparison under way, and a new owner drops its hints for the place.
//  9. Bootstrap. A new owner counts for PR and PW only once every other member has confirmed that it has
//     compared the places with it. Until then a request needs enough of the other owners, or all owners; in
//     the latter case a read also asks the former owners, or all members if the ring has zones.
//  10. Rebuild. A node that has lost records, of its data or of its log, recomputes the hash trees from those that are
//     left. A place whose tree differs from that of the log drops what it had seen, and keeps its readable records.
//     After a gap in the log, the node draws a random incarnation, and distrusts all places. It tells every member,
//     which ends its comparison with it, and then compares each affected place with all other owners. Until then its
//     answers count for a read only if all owners have answered, and its writes without a token read first.
//
// # Zones
//
// The order of the nodes for a partition is rearranged into rounds, each with one node of every zone that has any
// left. So the first N are spread as evenly as the zones allow, for every N. A fallback comes from a zone with the
// fewest copies. Without labels, the order and all formats are those of earlier releases.
//
// Labels have versions and placements are never withdrawn, so they merge like the members and travel with them. A
// change of one label replaces at most one owner of each place, as a new member does, and steps 8 and 9 apply to it.
// The host must therefore change one label at a time, and wait until no node bootstraps. Faster changes lose no write,
// but count as overlapping: see Limits.
//
// Under a placement, the owners are the first nodes of each of its zones, and a fallback is in the zone of its owner.
// local_quorum is a majority of the owners in the zone of the coordinator, and only nodes of that zone count for it. A
// node that does not store a key names one in its own zone. Writes are sent to all zones, and reads with only local
// quorums to their own, unless they have a token or meet a rebuild. With PR and PW both local, a read sees the writes
// that were acknowledged in its zone. While no zone of a placement has a member, local_quorum is a majority of all
// owners. All other steps ignore zones.
//
// # Expiry
//
// Deadlines are absolute, and are replicated like data: a sibling has its own, and a key of "@any/" has one that merges
// as expiry.go describes. Nothing happens at a deadline. Each request hides what has expired by the clock of the host
// that received it. A write that would delete expired data reads first, because its node may have missed an extension.
// The host frees the space later, with a reclaim: see reclaim.go. Records without a deadline, and commands and answers
// that use no field added for expiry or batches, have the formats of earlier releases.
//
// # Why nothing comes back or vanishes
//
// Versions and pasts form a lattice: to merge is to join (package crdt has the theory), so order,
// repetition and loss of messages do not matter. What must never happen is that a node claims to
// have seen a write and lacks its version by accident. A fallback therefore claims nothing for a
// place: its hints have their own pasts. An owner claims a write only in the save that stores its
// version, or after a comparison of the whole place during which it was an owner. A node that lost
// its disk comes back under a new ID, so no dot is used twice. One that lost a part of it withdraws its claims
// before it sends anything (step 10). Tokens come from clients, and may name dots
// that were never issued: a node that finds its own next dot in one, or in the past of a key, starts a
// new incarnation. See also Salted.
//
// # What differs from the papers
//
// A copy counts once for a node: where fewer nodes are up than a key has copies, Riak counts one
// node twice. Dots are per place and not per node, so a node remembers little for each. Data types
// have a version for each node that took changes. Clients get an error instead of silence.
//
// # Limits
//
// A node works on one comparison or handover at a time, and on maxCalls requests. Each place costs
// 2 KB of memory, and what it has seen. Times are those of the nodes' clocks: a host that wants the
// last writer to be the last by the clock has them begin at the same moment. A timestamp more than
// MaxClockOffset ahead starts a new epoch of the clock instead of stopping it. While owners change, a
// new owner may miss writes that it has not got yet, so that R+W > N promises less; PR, PW and tokens do
// not, unless two changes overlap and the former owners are removed, or partitioned without knowing of them. A
// counter or set that is deleted while a node changes it keeps that node's share; so may a counter in
// a map. Each change of a data type costs work and bytes for all that is in it. A data type from which
// all was removed takes a few bytes until its key is deleted.
package dynamo
