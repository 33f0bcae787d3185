# The systems that a plan can recommend. To add a system, add an entry here, and rows in
# table.yaml that choose it. kind: how the system reacts to failures (scenarios.yaml).
# row: the name in the catalog of protocols, to simulate it; without it nothing runs.
# part: which part of the system that protocol covers, if not the whole.
# serves: "althing serve" with that protocol runs the whole system.
# ranged: it does so with --ranges.

- key: raft
  row: raft
  serves: true
  name: 'Raft'
  kind: 'majority with a leader'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'A majority elects a leader, which orders all commands in a log. A command is committed once a majority has stored it.'
  guarantee: 'Linearizable; acknowledged writes survive the loss of any minority of the nodes and their disks.'
  source: 'Ongaro, Ousterhout 2014; Ongaro 2014'

- key: raft-followers
  row: raft
  part: 'its writes and linearizable reads; reads at followers are not simulated'
  serves: true
  name: 'Raft, with reads at followers'
  kind: 'majority with a leader'
  gives: sequential
  cap: CP
  pacelc: PC/EL
  what: 'An elected leader orders the log. Each client reads at a nearby replica, which answers immediately from its applied state, and never with an older state than the client has seen.'
  guarantee: 'Sequentially consistent, if a client passes the last revision that it has seen to the next replica; writes are linearizable.'
  source: 'Ongaro 2014, §6.4'

- key: multipaxos
  row: multipaxos
  serves: true
  name: 'Multi-Paxos with flexible quorums'
  kind: 'majority with a leader'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'A stable leader needs few nodes to commit a command, but many to be elected: only quorums of different phases must intersect.'
  guarantee: 'Linearizable; acknowledged writes survive the loss of any W-1 nodes, where W is the quorum for writes. Electing a new leader needs its larger quorum.'
  source: 'Lamport 2001; Howard, Malkhi, Spiegelman 2016'

- key: fastpaxos
  row: fastpaxos
  serves: true
  name: 'Fast Paxos'
  kind: 'quorums without a leader'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'Replicas send the commands of their clients directly to all acceptors; if two commands collide, a coordinator decides.'
  guarantee: 'Linearizable; a command takes one message delay less than with a leader if it collides with no other, and more if it does.'
  source: 'Lamport 2006'

- key: vr
  row: vr
  serves: true
  name: 'Viewstamped Replication'
  kind: 'majority with a leader'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'The primary of a view orders operations; when it fails, the replicas switch to the next view, whose primary is known in advance.'
  guarantee: 'Linearizable; acknowledged writes survive the loss of any minority of the nodes.'
  source: 'Liskov, Cowling 2012'

- key: chain
  row: chain
  serves: true
  name: 'Chain replication'
  kind: 'chain'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'Writes pass through a chain of replicas. The tail acknowledges them, and answers all reads. A replicated master removes failed replicas from the chain.'
  guarantee: 'Linearizable; each write is on all replicas of the chain before it is acknowledged.'
  source: 'van Renesse, Schneider 2004'

- key: primarybackup
  row: primarybackup
  serves: true
  name: 'Primary-backup, synchronous'
  kind: 'primary and backups'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'A primary orders writes, and answers when all in-sync backups have them; when it fails, a majority promotes a backup.'
  guarantee: 'Linearizable; acknowledged writes are on all in-sync replicas, and survive while the disks of a majority do.'
  source: 'Alsberg, Day 1976; Lin et al. 2008 (PacificA)'

- key: primarybackup-async
  row: primarybackup-async
  serves: true
  name: 'Primary-backup, asynchronous'
  kind: 'primary and backups'
  gives: eventual
  cap: CP
  pacelc: PC/EL
  what: 'A primary answers when a write is on its own disk, and sends it to the backups afterwards.'
  guarantee: 'Replicas converge; a failover may roll back the last acknowledged writes that the backups did not have yet, and reports them.'
  source: 'Gray et al. 1996; the default of most databases'

- key: vsync
  row: vsync
  serves: true
  name: 'Virtual synchrony'
  kind: 'group views'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'Members agree on views of the group; a message is delivered in the view in which it was sent, to all members that stay in the group.'
  guarantee: 'Members that move to the next view together have delivered the same messages in the same order; a minority stops.'
  source: 'Birman, Joseph 1987'

- key: multileader
  row: multileader
  serves: true
  name: 'Multi-leader replication'
  kind: 'replicas that answer alone'
  gives: causal
  cap: AP
  pacelc: PA/EL
  what: 'Every node accepts writes, and sends them to the others in causal order; concurrent writes are kept side by side, or resolved by a rule.'
  guarantee: 'A write becomes visible after all writes that it depends on; all nodes converge; dotted version vectors detect concurrent writes, so that none is lost silently.'
  source: 'Birman, Schiper, Stephenson 1991; Preguiça et al. 2012'

- key: dynamo
  row: dynamo
  serves: true
  name: 'Dynamo-style quorums'
  kind: 'replicas that answer alone'
  gives: eventual
  cap: AP
  pacelc: PA/EL
  what: 'Each key has N replicas; a write waits for the first W of them and a read for the first R; conflicting versions are kept with their causal history.'
  guarantee: 'Replicas converge; N, R and W determine how stale reads can be. R+W > N does not give linearizability. A write that was acknowledged is replaced only by clients that have seen it.'
  source: 'DeCandia et al. 2007; Bailis et al. 2012'

- key: pbft
  row: pbft
  serves: true
  name: 'PBFT'
  kind: 'quorums among liars'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'A primary proposes, and all replicas exchange votes in two rounds, prepare and commit; a view change replaces a primary that lies or is slow.'
  guarantee: 'Linearizable, whatever messages up to f of 3f+1 nodes send or withhold.'
  source: 'Castro, Liskov 1999'

- key: hotstuff
  row: hotstuff
  serves: true
  name: 'HotStuff'
  kind: 'quorums among liars'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'Leaders take turns, and collect votes into certificates, round by round. The number of messages grows with the number of nodes, not with its square as in PBFT.'
  guarantee: 'Linearizable, whatever messages up to f of 3f+1 nodes send; a change of the leader costs no more than a round.'
  source: 'Yin et al. 2019'

- key: tendermint
  row: tendermint
  serves: true
  name: 'Tendermint'
  kind: 'quorums among liars'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'Proposers take turns; two rounds of votes by more than two thirds of the nodes decide each block, and messages spread by gossip.'
  guarantee: 'Linearizable, whatever messages up to f of 3f+1 nodes send.'
  source: 'Buchman, Kwon, Milosevic 2018'

- key: pnyxdb
  row: pnyx
  serves: true
  name: 'PnyxDB (pnyx)'
  kind: 'quorums among liars'
  gives: causal
  cap: CP
  pacelc: PC/EL
  what: 'Nodes endorse and lock transactions; those that do not conflict are applied in any order. This is a repaired version: the published one is not safe against liars. Every node keeps all data in memory, up to 256 MiB.'
  guarantee: 'Conflicting transactions have the same order everywhere, whatever messages up to f of 3f+1 nodes send.'
  source: 'Bonniot, Neumann, Taïani 2019'

- key: ranges
  row: raft
  serves: true
  ranged: true
  part: 'one of its groups'
  name: 'Ranges or a directory with epochs, over Raft groups'
  kind: 'majority with a leader'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'Each part of the keys is a Raft group; a table with epochs maps parts to groups, and a request with an old epoch is refused.'
  guarantee: 'Linearizable for each key; each part has one owner at any time, even while it moves.'
  source: 'Bigtable (Chang et al. 2006); Spanner (Corbett et al. 2012)'

- key: ring
  row: dynamo
  serves: true
  name: 'Consistent hashing with replicas'
  kind: 'replicas that answer alone'
  gives: eventual
  cap: AP
  pacelc: PA/EL
  what: 'A ring of virtual nodes determines the N nodes of a key; adding or removing a node moves only its own share of the keys.'
  guarantee: 'Replicas of a key converge; a change of n nodes moves 1/n of the keys.'
  source: 'Karger et al. 1997; DeCandia et al. 2007'

- key: causal-ring
  name: 'Consistent hashing, with writes that carry their dependencies'
  kind: 'replicas that answer alone'
  gives: causal
  cap: AP
  pacelc: PA/EL
  what: 'A ring determines the N nodes of a key; a write carries its dependencies, and a replica shows it once it has them.'
  guarantee: 'Causal consistency across keys; replicas converge; a change of n nodes moves 1/n of the keys.'
  source: 'Lloyd et al. 2011 (COPS)'

- key: 2pc
  row: raft
  serves: true
  ranged: true
  part: 'one of its groups'
  name: 'Two-phase commit over Raft groups'
  kind: 'majority with a leader'
  gives: linearizable
  cap: CP
  pacelc: PC/EC
  what: 'Each part of the data is a Raft group, and the first that a transaction needs stores its decision, so that no crash leaves a transaction in doubt for good. Timestamps come from clocks with a known error, and each commit waits until that error has passed.'
  guarantee: 'Strictly serializable: transactions are atomic, in an order that agrees with real time.'
  source: 'Gray 1978; Gray, Lamport 2006; Corbett et al. 2012'

- key: 2pc-sequential
  row: raft
  serves: true
  ranged: true
  part: 'one of its groups'
  name: 'Two-phase commit over Raft groups, without commit wait'
  kind: 'majority with a leader'
  gives: sequential
  cap: CP
  pacelc: PC/EL
  what: 'Same as with commit wait, but timestamps come from hybrid logical clocks, and commits do not wait for them.'
  guarantee: 'Serializable: transactions are atomic, in one order; a transaction that started later may come first.'
  source: 'Gray 1978; Kulkarni et al. 2014'

- key: causal-transactions
  name: 'Causal consistency with read and write transactions'
  kind: 'replicas that answer alone'
  gives: causal
  cap: AP
  pacelc: PA/EL
  what: 'The nearest node applies writes immediately, and other nodes after their dependencies; a read of several keys returns a causally consistent snapshot, and the writes of a transaction become visible together.'
  guarantee: 'Transactional causal consistency; conflicts of concurrent writes are merged.'
  source: 'Lloyd et al. 2011 (COPS), 2013 (Eiger); Akkoorath et al. 2016 (Cure)'

- key: saga
  name: 'Saga with idempotent steps'
  kind: 'replicas that answer alone'
  gives: eventual
  cap: AP
  pacelc: PA/EL
  what: 'Each step commits independently, with a key that makes retries harmless; if a step fails for good, the earlier steps are compensated.'
  guarantee: 'In the end, either all steps are done, or those that were done are compensated; others can see half done sagas.'
  source: 'Garcia-Molina, Salem 1987'

- key: types
  row: dynamo
  serves: true
  part: 'the store under them, with plain values; changes of data types are not simulated'
  name: 'Conflict-free data types'
  kind: 'replicas that answer alone'
  gives: causal
  cap: AP
  pacelc: PA/EL
  what: 'A store keeps counters, sets and maps on N nodes. Each of them takes changes, and all changes count: their merge is associative, commutative and idempotent.'
  guarantee: 'Nodes that have seen the same changes are equal (strong eventual consistency). For each key, a client that hands on its tokens sees nothing older than it has seen.'
  source: 'Shapiro et al. 2011; DeCandia et al. 2007'

- key: crdt
  name: 'Conflict-free data types in your own program'
  kind: 'replicas that answer alone'
  gives: causal
  cap: AP
  pacelc: PA/EL
  what: 'Each node updates its own copy of a type whose merge is a join: associative, commutative, idempotent; replicas exchange their updates in any order.'
  guarantee: 'Nodes that have seen the same updates are equal (strong eventual consistency); updates are lost only where the type defines it.'
  source: 'Shapiro et al. 2011; Almeida, Shoker, Baquero 2018'

- key: siblings
  row: dynamo
  serves: true
  name: 'Siblings under dotted version vectors'
  kind: 'replicas that answer alone'
  gives: causal
  cap: AP
  pacelc: PA/EL
  what: 'A write names the versions that its client has read, and replaces only those; other versions stay beside it as siblings until a reader merges them.'
  guarantee: 'No write is replaced by a client that has not seen it; there are at most as many siblings as concurrent writers. For each key, a client that hands on its tokens sees nothing older than it has seen.'
  source: 'Preguiça, Baquero, Almeida 2012'

- key: lww
  row: dynamo
  serves: true
  name: 'Last writer wins, by hybrid logical clocks'
  kind: 'replicas that answer alone'
  gives: eventual
  cap: AP
  pacelc: PA/EL
  what: 'Of two concurrent writes the one with the later timestamp wins; node IDs break ties.'
  guarantee: 'Nodes converge; of several concurrent writes all but one are lost, although they were acknowledged.'
  source: 'Thomas 1979; Kulkarni et al. 2014'
