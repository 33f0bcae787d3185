// Package nakamoto keeps a log on machines that anybody may run. Nobody counts them, so votes mean nothing. Instead,
// each block of the log costs work, and the chain with the most work counts. As long as honest replicas do most of
// the work, what is deep in the chain stays there, almost surely.
//
// # Papers
//
// Nakamoto, "Bitcoin: A Peer-to-Peer Electronic Cash System", 2008: cited as §. Garay, Kiayias and Leonardos, "The
// Bitcoin Backbone Protocol", EUROCRYPT 2015.
//
// # Words
//
//	transaction   what clients asked of one replica at one time; signed by it
//	block         transactions in an order, after the block that it names
//	seal          a number that makes the hash of a block's header small. It takes many tries to find one
//	target        how small the hash must be; the work of a block follows from it
//	chain         the blocks that lead to the one with the most work in all. Of two that are equal, the first seen
//	depth         how many blocks of the chain confirm a transaction, its own block among them
//	settled       so deep that the application may have it: Config.Depth
//	adrift        a chain with more work lacks blocks that were settled here
//	stranded      adrift, and without an earlier state of its own
//	checkpoint    the application's state after each 16th block
//
// # Messages
//
//	message       from, to                   when
//	Transaction   replica, itself            its clients asked something; so it gets its signature
//	Relay         replica, its peers         it has transactions that are news
//	Block         replica, itself            it works on this block; so it gets its seal
//	Headers       replica, its peers         the chain has a new end, or a peer asked with Locate
//	Locate        replica, a peer            it does not know the block before the one that was announced
//	Fetch         replica, a peer            it lacks the content of blocks that lead to more work
//	Content       replica, one that lacks    a block
//	Pruned        replica, one that lacks    it keeps no content of blocks as old as that
//	Settled       replica, itself            the record is durable that a block is settled
//	Need          replica, a peer            it is adrift, and most miners voted for a state
//	State         replica, one adrift        the application's state at a checkpoint
//
// # Steps
//
//  1. A replica that is asked something signs a transaction, and passes it on to its peers. These pass on what is
//     news. (§5) (Transaction, Relay)
//  2. Each replica puts what waits into a block after the end of its chain, and has it sealed. A new end, or a new
//     transaction, replaces the block that is being sealed. (§4, §5) (Block)
//  3. A sealed block is saved, and its header is announced. Peers check the work before they ask for the content.
//     (§5) (Headers, Locate, Fetch, Content)
//  4. A replica follows the chain with the most work whose contents it has. Transactions of blocks that are replaced
//     wait again, as all do until they are settled. (§5)
//  5. When a block is deep enough, that is saved first. Then the application gets its entries. (§11) (Settled)
//  6. The target follows from how far the chain is ahead of its schedule: one block in each Config.Interval. (§4)
//  7. If a chain with more work lacks what is settled, the replica reports what is undone, and stops its
//     application. It goes on from an earlier state of its own, or from one for which most of the last miners voted
//     in their blocks. (Need, State)
//  8. A stranded replica stops mining. If the chain then stands still, nobody has a state for it, and the replica
//     extends its own branch. The first whose branch has the most work goes on, and votes for states for the others.
//  9. A replica whose application has lost its state starts stranded. It keeps its chain, and takes the group from
//     Config.Known.
//
// # Open networks
//
// With Protocol, the miners are a fixed group. With Open, the group is only the founders, and any replica may mine.
//
//	Body          replica, one that lacks    Content, without the sender's signature
//	Gossip        replica, its peers         Relay, likewise
//	Archive       replica, its block store   the application has these blocks
//	Archived      block store, replica       they are durable
//	Load          replica, its block store   a peer or the application needs archived blocks
//
// The steps differ as follows.
//
//   - A replica announces its chain to the contacts that its host names. Whoever it hears is a peer, until it falls
//     silent. Finding addresses and bounding each connection is the host's part.
//   - A joiner starts with the founders' state, fetches all headers and then all contents, and commits as they come. It
//     mines and serves once it is within 16 blocks of the most work. No state ever comes from a peer.
//   - A replica outside the group has no key. Its transactions are by process.Anonymous, so the application can deny
//     them what takes a member. Each is known by its digest, and valid in a window of 64 blocks, within which the
//     ledger remembers it. One that expires is made again.
//   - Each peer has a share of the mempool, and a turn in each block. Only headers that lead to more work are stored.
//   - Contents that the application has go to the host's block store, and then leave memory and the log.
//   - An adrift replica without a state of its own has its host reset the application, and replays the chain. See
//     process.Replayer.
//
// # Depth and time
//
// What is committed can be undone, with a probability that falls with the depth: package confirm computes it, also
// for a network with delays. A group that is divided for longer than Depth intervals commits two histories, and takes
// the one with less work back. So the depth is to be chosen by the attackers' power and by the faults that are
// expected. A replica that hears nobody commits nothing, until a peer has the blocks that it would commit. Nor
// does it commit a block that an announced chain with more work lacks.
//
// # What differs from the paper
//
// There are no coins, so nobody is paid for blocks, and nobody pays for transactions. In a closed network, the
// miners know each other by their keys; see process.Signed. Their number and their power may be anything.
//
// The paper's transactions name what they spend, and so none is executed twice. Here those of a replica are numbered,
// and each names a block that its replica had committed. It is void in a chain without that block: what a client
// asked because of something that it read never outlives what it read.
//
// Headers have Bitcoin's form, so its tools can check them. Its target changes each 2016 blocks, which suits a
// network whose power changes slowly. Here it changes with each block. (See blocks.Schedule.)
//
// The paper lets a node that returns take the whole chain, as an open network does. In a closed one, contents
// older than 128 blocks may be dropped when the application has them, and a replica that lacks more takes the state for
// which miners voted. Headers are kept for ever: 80 bytes for each block on disk, and about 300 in memory.
package nakamoto
