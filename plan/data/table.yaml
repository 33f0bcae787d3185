# The decision table, read from the top. The first row that applies is the
# recommendation; later rows with other systems are alternatives, and against says
# why they come second. A row without problems, levels or when applies to all.

- pick: pnyxdb
  problems: [transaction]
  levels: [causal, eventual]
  byzantine: true
  when: nodes ≤ 16
  why: 'in a consortium no member should be the leader: with pnyx each endorses transactions by shared policies, and only those that conflict are ordered'
  source: 'Bonniot et al. 2019'

- pick: pbft
  problems: [consensus, replication, partitioning, transaction]
  byzantine: true
  when: voters ≤ 16
  why: 'two rounds of votes between all nodes have the lowest delay, and the quadratic number of messages is acceptable for so few nodes'
  against: 'one member orders all transactions, also those that do not conflict, and there are no endorsement policies'
  source: 'Castro, Liskov 1999'

- pick: hotstuff
  problems: [consensus, replication, partitioning, transaction]
  byzantine: true
  why: 'the number of messages grows linearly with the nodes, not quadratically, and a change of the leader costs nothing extra'
  against: 'each command takes one more round'
  source: 'Yin et al. 2019'

- pick: tendermint
  problems: [consensus, replication, partitioning, transaction]
  byzantine: true
  why: 'gossip does not need connections between all pairs of nodes'
  against: 'each block waits a fixed time for slow votes, so it is slower unless there are few connections'
  source: 'Buchman, Kwon, Milosevic 2018'

- pick: pnyxdb
  problems: [consensus, replication]
  levels: [causal, eventual]
  byzantine: true
  when: nodes ≤ 16
  why: 'for a consortium, pnyx has endorsement policies and no leader, and transactions that do not conflict need no order'
  against: 'it has no total order, keeps its data in memory, and cannot change its members'
  source: 'Bonniot et al. 2019'

- pick: pbft
  problems: [conflict_resolution]
  levels: [linearizable, sequential]
  byzantine: true
  when: voters ≤ 16
  why: 'a total order of writes leaves no conflicts to resolve, and liars cannot cause two orders'
  source: 'Castro, Liskov 1999'

- pick: hotstuff
  problems: [conflict_resolution]
  levels: [linearizable, sequential]
  byzantine: true
  why: 'a total order of writes leaves no conflicts to resolve, and the number of messages grows linearly with the nodes'
  against: 'each command takes one more round'
  source: 'Yin et al. 2019'

- pick: crdt
  problems: [conflict_resolution]
  levels: [causal, eventual]
  byzantine: true
  why: 'updates are signed and name their causes by hash, so all correct nodes merge them alike: a liar can write nonsense in its own name, but cannot make correct nodes diverge'
  source: 'Kleppmann 2022 (Making CRDTs Byzantine fault tolerant)'

- pick: pbft
  problems: [conflict_resolution]
  levels: [causal, eventual]
  byzantine: true
  when: voters ≤ 16
  why: 'a total order of writes'
  against: 'every write needs a quorum, while a merge needs no other node'
  source: 'Castro, Liskov 1999'

- pick: raft-followers
  problems: [consensus]
  levels: [sequential]
  why: 'a total order of writes, and reads that never wait for another node'
  source: 'Ongaro 2014, §6.4'

- pick: raft
  problems: [consensus]
  why: 'a majority of a few nodes answers quickly, and Raft is the simplest protocol that handles crashes, partitions and changes of the group'
  against: 'each read asks the leader, while any node may answer a sequentially consistent one'
  source: 'Ongaro, Ousterhout 2014'

- pick: multipaxos
  problems: [consensus]
  when: more nodes than voters
  why: 'with more voters, any f+1 of them are enough for a command, so the slow ones do not matter'
  against: 'to elect a leader it needs all voters but f, where a majority of fewer voters survives the same failures'
  source: 'Howard, Malkhi, Spiegelman 2016'

- pick: fastpaxos
  problems: [consensus]
  when: nodes in three regions or more
  why: 'commands do not go to a leader first'
  against: 'its quorums are larger, so they include distant regions, and collisions cost more; a leader near most clients is faster on average'
  source: 'Lamport 2006; Moraru et al. 2013 for when this turns'

- pick: vr
  problems: [consensus]
  why: 'the next primary is known in advance'
  against: 'it has no advantage over Raft in practice, and fewer people know how to operate it'
  source: 'Liskov, Cowling 2012'

- pick: chain
  problems: [replication]
  levels: [linearizable]
  when: few voters in one region, no partitions, and requests of 64 KiB or 50 MB a second
  why: 'each node sends each write only once, while a leader sends it to all nodes: the best use of bandwidth for large writes'
  against: 'a write passes through all nodes in sequence, and a failed node stops all writes until the master has removed it'
  source: 'van Renesse, Schneider 2004'

- pick: raft
  problems: [replication]
  levels: [linearizable]
  why: 'a write waits only for the fastest majority, so one slow or failed node has no effect'
  against: 'its leader sends each write to all other nodes, so its bandwidth is the limit'
  source: 'Ongaro, Ousterhout 2014'

- pick: multipaxos
  problems: [replication]
  levels: [linearizable]
  when: more nodes than voters
  why: 'with more voters, any f+1 of them are enough for a write, so the slow ones do not matter'
  against: 'to elect a leader it needs all voters but f, where a majority of fewer voters survives the same failures'
  source: 'Howard, Malkhi, Spiegelman 2016'

- pick: chain
  problems: [replication]
  levels: [linearizable]
  why: 'each node sends each write only once'
  against: 'a write passes through all nodes in sequence, and a failed node stops all writes until the master has removed it'
  source: 'van Renesse, Schneider 2004'

- pick: raft-followers
  problems: [replication]
  levels: [sequential]
  why: 'any replica answers reads, and writes wait for a majority'
  against: 'a replica may lag, and clients must remember the last revision that they have seen'
  source: 'Ongaro 2014, §6.4'

- pick: primarybackup
  problems: [replication]
  levels: [linearizable, sequential]
  why: 'every in-sync backup has every write, so any of them can be promoted without asking others'
  against: 'a write waits for the slowest in-sync backup, not for the fastest majority'
  source: 'Alsberg, Day 1976; Lin et al. 2008'

- pick: vsync
  problems: [replication]
  levels: [linearizable, sequential]
  why: 'all members of a view have the same state'
  against: 'each failure stops the group until the members agree on a view without the failed one'
  source: 'Birman, Joseph 1987'

- pick: primarybackup-async
  problems: [replication]
  levels: [eventual]
  when: loss_acceptable, one region, and not available_in_partition
  why: 'an answer waits for one disk only; a failover may lose a few writes, which is acceptable, and reports them'
  against: 'only one node accepts writes'
  source: 'Gray et al. 1996'

- pick: dynamo
  problems: [replication]
  levels: [eventual]
  why: 'any R or W of N replicas are enough to answer, and N, R and W trade staleness for availability. Unlike multi-leader replication, the store spreads keys over the nodes, holds more data than fits in memory, forgets deleted keys, and has counters, sets and maps'
  against: 'clients merge siblings themselves'
  source: 'DeCandia et al. 2007'

- pick: multileader
  problems: [replication]
  levels: [causal, eventual]
  why: 'every node accepts writes, and causal order holds everywhere'
  against: 'every node keeps all data in memory, deleted keys too, and each write carries a vector clock'
  source: 'Birman et al. 1991'

- pick: crdt
  problems: [replication]
  levels: [causal, eventual]
  when: data_type is counter, flag, set, map or text
  why: 'the data type merges concurrent updates'
  against: 'it still needs a protocol that spreads the updates'
  source: 'Shapiro et al. 2011'

- pick: raft
  problems: [replication]
  levels: [causal, eventual]
  why: 'a stronger promise'
  against: 'a minority stops during a partition, which a weaker consistency does not need'
  source: 'Ongaro, Ousterhout 2014'

- pick: ranges
  problems: [partitioning]
  levels: [linearizable, sequential]
  why: 'each part has one owner per epoch, so each key has one order of writes, even while it moves'
  source: 'Chang et al. 2006; Corbett et al. 2012'

- pick: ranges
  problems: [partitioning]
  levels: [causal, eventual]
  when: scans or pinning
  why: 'keys that are read in order, or whose place clients choose, cannot be hashed'
  against: 'each part needs an owner, and stops when the owner is unreachable'
  source: 'Chang et al. 2006'

- pick: causal-ring
  problems: [partitioning]
  levels: [causal]
  why: 'every node computes the same owners, and each write carries its dependencies'
  against: 'it does not keep keys in order'
  source: 'Lloyd et al. 2011 (COPS)'

- pick: ring
  problems: [partitioning]
  levels: [eventual]
  why: 'every node computes the same owners without a table, and a change moves the fewest keys'
  against: 'it does not keep keys in order'
  source: 'Karger et al. 1997'

- pick: causal-ring
  problems: [partitioning]
  levels: [eventual]
  why: 'a stronger promise'
  against: 'each write carries its dependencies'
  source: 'Lloyd et al. 2011 (COPS)'

- pick: ranges
  problems: [partitioning]
  levels: [causal, eventual]
  why: 'keys keep their order'
  against: 'a part stops when its group has no majority, which a weaker consistency does not need'
  source: 'Chang et al. 2006'

- pick: 2pc
  problems: [transaction]
  levels: [linearizable]
  why: 'coordinator and participants are replicated, so no single crash blocks, and waiting for the clocks'' error gives an order that agrees with real time'
  source: 'Gray, Lamport 2006; Corbett et al. 2012'

- pick: 2pc-sequential
  problems: [transaction]
  levels: [linearizable, sequential]
  why: 'atomic transactions in one order, without waiting for clocks'
  against: 'a transaction that started later may come first'
  source: 'Gray 1978; Kulkarni et al. 2014'

- pick: 2pc
  problems: [transaction]
  levels: [sequential]
  why: 'a stronger promise'
  against: 'each commit waits for twice the clocks'' error'
  source: 'Corbett et al. 2012'

- pick: causal-transactions
  problems: [transaction]
  levels: [causal]
  why: 'the strongest transactions that continue during a partition'
  source: 'Lloyd et al. 2011; Akkoorath et al. 2016'

- pick: saga
  problems: [transaction]
  levels: [eventual]
  why: 'steps commit independently, at any service, and retries are harmless'
  source: 'Garcia-Molina, Salem 1987'

- pick: causal-transactions
  problems: [transaction]
  levels: [eventual]
  why: 'a stronger promise'
  against: 'all services must support its protocol'
  source: 'Lloyd et al. 2013'

- pick: 2pc-sequential
  problems: [transaction]
  levels: [causal, eventual]
  why: 'a stronger promise'
  against: 'it stops where a part has no majority'
  source: 'Gray 1978'

- pick: raft
  problems: [conflict_resolution]
  levels: [linearizable, sequential]
  why: 'a total order of writes leaves no conflicts to resolve: this requirement needs consensus'
  source: 'Ongaro, Ousterhout 2014'

- pick: multipaxos
  problems: [conflict_resolution]
  levels: [linearizable, sequential]
  when: more nodes than voters
  why: 'with more voters, any f+1 of them are enough for a write, so the slow ones do not matter'
  against: 'to elect a leader it needs all voters but f, where a majority of fewer voters survives the same failures'
  source: 'Howard, Malkhi, Spiegelman 2016'

- pick: types
  problems: [conflict_resolution]
  levels: [causal, eventual]
  when: data_type is counter, flag, set or map
  why: 'the data type merges concurrent updates by itself'
  against: 'the data type cannot merge concurrent updates'
  source: 'Shapiro et al. 2011'

- pick: crdt
  problems: [conflict_resolution]
  levels: [causal, eventual]
  when: data_type is text
  why: 'the data type merges concurrent edits by itself; package crdt has it, and no store here'
  against: 'the data type cannot merge concurrent updates'
  source: 'Shapiro et al. 2011'

- pick: lww
  problems: [conflict_resolution]
  levels: [eventual]
  when: loss_acceptable
  why: 'the simplest rule that converges, and loss is acceptable'
  against: 'it discards concurrent writes'
  source: 'Thomas 1979'

- pick: siblings
  problems: [conflict_resolution]
  levels: [causal, eventual]
  why: 'no write is lost without having been read; readers merge conflicts'
  against: 'readers must merge conflicts'
  source: 'Preguiça et al. 2012'

- pick: types
  problems: [conflict_resolution]
  levels: [causal, eventual]
  why: 'it merges automatically'
  against: 'the data have no type that can merge; a multi-value register is the same as siblings'
  source: 'Shapiro et al. 2011'

- pick: multileader
  problems: [conflict_resolution]
  levels: [causal, eventual]
  why: 'it keeps siblings, too, and causal order between keys'
  against: 'every node keeps all data in memory, deleted keys too, and there are no data types'
  source: 'Birman et al. 1991'
