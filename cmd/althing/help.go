package main

import "althing/internal/terminal"

const (
	helpTrace  = "A trace, as written by althing sim --trace."
	helpBackup = "A backup written by etcdctl snapshot save, from Althing or etcd."
	helpNoHash = "Accept a file without a hash: a copy of etcd's member/snap/db."
	helpOutput = "text or json."
	helpCACert = "CA that signs the servers' certificates; turns TLS on."
	helpFrom   = "Number of the first event to draw (default 1)."
	helpTo     = "Number of the last event to draw (default: the last event)."
)

// help has the text of each flag and argument of each command.
var help = terminal.Help{
	"up": {
		"ranges": "Divide the keys into so many ranges, each a group of its own (docs/ranges.md). It also divides a " +
			"cluster that has data, for good.",
		"nodes": "Number of members of a new cluster (default 3).",
		"data": "Directory for the cluster's data. When you run up again with the same directory, " +
			"the cluster continues with its data.",
		"client": "Client address of the first member of a new cluster (default 127.0.0.1:2379). Each further " +
			"member listens on a port 10 higher.",
		"protocol": "Protocol of a new cluster (default raft); althing sim --list prints them all.",
		"quorums": "Quorum sizes of a new cluster with multipaxos: for elections, then for writes (default: " +
			"majorities). Their sum must exceed the number of members.",
		"initial-data":  "With --protocol=pnyx: a file of althing tx export that a new cluster begins with.",
		"risk":          helpRisk,
		"attacker":      helpAttacker,
		"policies":      "With --protocol=pnyx: a file with the policies of a new cluster (docs/consortium.md).",
		"block-time":    "Time between two blocks of a new cluster with nakamoto (default 2s).",
		"confirmations": "Blocks that confirm a write before it is answered, with nakamoto (default 6).",
		"processes":     "Run each member as a process of its own, and restart it if it dies.",
		"log-level":     "Lowest level to log: debug, info, warn or error.",
	},
	"serve": {
		"ranges": "Divide the keys into so many ranges, each a group of its own, as soon as all members are of this " +
			"release (docs/ranges.md). It cannot be undone, and is ignored once the cluster is divided.",
		"range-copies": "With --ranges: replicas of each range.",
		"range-order": "With --ranges: where revisions come from. sequencer is a small group; clock is for members " +
			"far " +
			"apart with good clocks.",
		"clock-uncertainty": "With revisions from clocks: how far this member's is from the true time at most " +
			"(default: what the kernel says).",
		"config-file": "YAML file with values for the other flags, under their names, or one of etcd. Flags and " +
			"environment variables override it, unless the program is called etcd.",
		"initial-data": "With --protocol=pnyx: a file of althing tx export that the cluster began with, the same " +
			"for all members, for good.",
		"risk":     helpRisk,
		"attacker": helpAttacker,
		"policies": "With --protocol=pnyx: a file with policies, the same for all members, for good " +
			"(docs/consortium.md).",
		"version":               "Print the version of etcd's API that clients are told, and that of Althing.",
		"name":                  "Name of this member.",
		"data-dir":              "Directory for this member's data (default NAME.althing).",
		"listen-client-urls":    "URLs to listen on for clients.",
		"advertise-client-urls": "URLs at which clients reach this member (default: --listen-client-urls).",
		"listen-peer-urls":      "URLs to listen on for the other members.",
		"listen-metrics-urls": "URLs that serve the page of the cluster, /metrics, /health, /readyz, /livez and " +
			"/version.",
		"listen-redis-urls":           "With --protocol=dynamo: URLs for clients of Redis, as redis:// or rediss://.",
		"initial-advertise-peer-urls": "URLs at which other members reach this one (default: --listen-peer-urls).",
		"initial-cluster": "Peer URLs of all founding members of a new cluster, or of all members of an existing " +
			"one (default: this member alone).",
		"initial-cluster-state": "new: found a cluster; existing: join the other members in --initial-cluster, or " +
			"see --join.",
		"initial-cluster-token": "Distinguishes clusters that are founded with the same members.",
		"force-new-cluster": "Continue as the only member, with the data in --data-dir, when the other members are " +
			"lost for good. Remove the flag afterwards.",
		"join":               "Client URLs of running members of the cluster that this new member joins.",
		"heartbeat-interval": "Milliseconds between heartbeats (default 100).",
		"election-timeout":   "Shortest time in milliseconds that a member waits for a leader (default 500).",
		"lease-reads": "The leader answers reads under its lease, without asking the other members. The rates of the " +
			"members' clocks must differ by less than 5%.",
		"acks": "Number of backups that must store a write before it is acknowledged; for primarybackup-semisync.",
		"quorums": "Quorum sizes of multipaxos: for elections, then for writes (default: majorities). They never " +
			"change, and all members need the same. A member that joins adds the number of voters: Q1,Q2,N.",
		"block-time": "Time between two blocks, with nakamoto. It never changes, and all members need the same.",
		"confirmations": "Blocks that confirm a write before it is answered, with nakamoto; " +
			"althing calc confirmations prints how sure each number is.",
		"seal-cpu":            "Part of one processor with which the member seals blocks, with nakamoto.",
		"quota-backend-bytes": "Limit on the size of the stored keys and values in bytes; above it, puts fail.",
		"max-request-bytes":   "Largest write request in bytes.",
		"max-txn-ops":         "Largest number of operations in a transaction.",
		"snapshot-count":      "Number of entries applied between two checkpoints.",
		"data-cache-bytes": "With --protocol=dynamo: memory for data that were used lately, and as much again for " +
			"parts of files.",
		"protocol": "Agreement protocol; all members need the same.",
		"signing-key": "File with this member's private key, for protocols that survive members that lie (default: " +
			"signing.key in the data directory); see althing keys.",
		"member-keys": "Public keys of all founding members: NAME=KEY, with commas between them. Later starts " +
			"know them.",
		"operator-keys": "Public keys of those who may add and remove members, for protocols that survive members " +
			"that lie, with commas between them; see althing proxy --operator-key.",
		"backup-dir":      "Write backups to this directory regularly. One member that does so is enough.",
		"backup-interval": "Time between two backups.",
		"backup-keep":     "Number of this member's backups to keep; 0 keeps all.",
		"disk-check-time": "Time between two checks of the store's files for damage, which read all of them slowly; " +
			"0: never.",
		"auto-compaction-mode": "Unit of --auto-compaction-retention: periodic (time) or revision.",
		"auto-compaction-retention": "How much history the leader keeps: hours, a duration such as 30m, or a " +
			"number of revisions; 0 keeps all.",
		"enable-pprof": "Serve profiles of this process at /debug/pprof/, on the metrics URLs.",
		"log-level":    "Lowest level to log: debug, info, warn or error.",
		"log-format": "Format of the log on standard error: json or text (console in etcd); auto: text on a " +
			"terminal, otherwise json.",
		"log-file":              "Also log to this file, as JSON lines.",
		"log-outputs":           "Where the log goes: stderr, stdout, or files, as JSON lines.",
		"logger":                "zap, the only value that etcd takes.",
		"cert-file":             "TLS certificate that clients see.",
		"key-file":              "Private key of --cert-file.",
		"trusted-ca-file":       "CA that signs client certificates. With it, every client needs a certificate.",
		"client-cert-auth":      "Require client certificates; --trusted-ca-file alone does so too.",
		"peer-cert-file":        "TLS certificate that the other members see.",
		"peer-key-file":         "Private key of --peer-cert-file.",
		"peer-trusted-ca-file":  "CA that signs members' certificates. With it, every member needs a certificate.",
		"peer-client-cert-auth": "Require certificates of members; --peer-trusted-ca-file alone does so too.",
		"client-cert-file": "Certificate with which this member calls clients' URLs of others (default: " +
			"--cert-file).",
		"client-key-file": "Private key of --client-cert-file.",
		"client-crl-file": "List of revoked certificates of clients, PEM or DER. It is read again for " +
			"each connection.",
		"client-cert-allowed-cn":       "Common names of the client certificates that are accepted (default: all).",
		"client-cert-allowed-hostname": "Hosts for one of which a client's certificate must be (default: any).",
		"auto-tls":                     "TLS for clients with a certificate that this member makes and signs itself.",
		"peer-client-cert-file": "Certificate with which this member calls the others (default: " +
			"--peer-cert-file).",
		"peer-client-key-file": "Private key of --peer-client-cert-file.",
		"peer-crl-file": "List of revoked certificates of members, PEM or DER. It is read again for " +
			"each connection.",
		"peer-cert-allowed-cn":       "Common names of the members' certificates that are accepted (default: all).",
		"peer-cert-allowed-hostname": "Hosts for one of which a member's certificate must be (default: any).",
		"peer-auto-tls": "TLS between members with certificates that they make and sign themselves. It keeps others " +
			"from listening, and lets any member in.",
		"peer-skip-client-san-verification": "Take a member's certificate also from hosts and addresses other than " +
			"those that it names (default: true; in etcd: false).",
		"self-signed-cert-validity": "Years for which the certificates of --auto-tls and --peer-auto-tls are valid.",
		"cipher-suites":             "Cipher suites for TLS 1.2, under Go's names (default: Go's choice).",
		"tls-min-version":           "Lowest version of TLS: TLS1.2 or TLS1.3.",
		"tls-max-version":           "Highest version of TLS: TLS1.2 or TLS1.3 (default: the newest).",
		"wal-dir": "Directory for the log of a new member, on a disk of its own for example. It is in the " +
			"folder althing there.",
		"listen-client-http-urls": "URLs that serve JSON and HTTP for clients. With them, --listen-client-urls " +
			"serve only gRPC.",
		"socket-reuse-port": "Listen at ports where other programs listen that allow it, too " +
			"(SO_REUSEPORT).",
		"socket-reuse-address":           "Listen at addresses that were in use a moment ago (SO_REUSEADDR).",
		"max-concurrent-streams":         "Largest number of calls at one time on a client's connection.",
		"grpc-keepalive-min-time":        "Clients that ping more often than this are sent away.",
		"grpc-keepalive-interval":        "Silence of a client after which it is pinged; 0: never.",
		"grpc-keepalive-timeout":         "Time that a client has to answer a ping; 0: no limit.",
		"warning-unary-request-duration": "Log calls that take as long, one a second at most; 0: none.",
		"watch-progress-notify-interval": "Time between two progress notifications to a watcher without events.",
		"max-learners":                   "Largest number of learners.",
		"strict-reconfig-check": "Add and remove members only after the cluster has had a leader for 5 s, and while " +
			"it would have a quorum if the next member never started (default in etcd: true).",
		"feature-gates": "Experimental features of etcd. InitialCorruptCheck and CompactHashCheck have members " +
			"compare their data; the others change nothing.",
		"initial-corrupt-check": "Compare the data with those of the other members before clients are served, and do " +
			"not start if they differ.",
		"corrupt-check-time": "Time between two comparisons of all members' data by the leader, which raises the " +
			"alarm CORRUPT if they differ; 0: never.",
		"compact-hash-check-enabled": "As --corrupt-check-time=1h, or at --compact-hash-check-time if that is longer.",
		"compact-hash-check-time":    "See --compact-hash-check-enabled.",
		"enable-grpc-gateway":        "Serve etcd's API as JSON over HTTP.",
		"cors": "Sites whose pages may send requests from a browser, such as https://example.com, or * for all " +
			"(default: none).",
		"host-whitelist": "Names of this member in HTTP requests that are accepted without TLS, or * for all " +
			"(default: all).",
		"enable-v2": "Not supported: only version 3 of etcd's API is served.",
		"proxy":     "Only off: the proxy for version 2 of etcd's API is gone.",
		"discovery-srv": "Domain whose SRV records _etcd-server._tcp and _etcd-server-ssl._tcp list the founding " +
			"members.",
		"discovery-srv-name": "Suffix of the names of these records, after a dash.",
		"discovery-token":    "Name of the new cluster in the store at --discovery-endpoints.",
		"discovery-endpoints": "Client URLs of a running cluster in whose store the founding members " +
			"find each other.",
		"discovery-dial-timeout":             "Time limit for connecting to --discovery-endpoints.",
		"discovery-request-timeout":          "Time limit for a request to --discovery-endpoints.",
		"discovery-keepalive-time":           "Silence after which --discovery-endpoints are pinged.",
		"discovery-keepalive-timeout":        "Time that --discovery-endpoints have to answer a ping.",
		"discovery-insecure-transport":       "Connect to --discovery-endpoints without TLS.",
		"discovery-insecure-skip-tls-verify": "Do not check the certificates of --discovery-endpoints.",
		"discovery-cert":                     "Certificate of this client of --discovery-endpoints.",
		"discovery-key":                      "Private key of --discovery-cert.",
		"discovery-cacert":                   "CA that signs the certificates of --discovery-endpoints.",
		"discovery-user":                     "User of --discovery-endpoints, with its password or without.",
		"discovery-password":                 "Password of --discovery-user.",
		"discovery":                          "Not supported: etcd's discovery service of version 2.",
		"discovery-proxy":                    "Not supported, like --discovery.",
		"auth-token": "Tokens of users: simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m " +
			"with the same keys on all members.",
		"auth-token-ttl": "Seconds that a simple token is valid after its last use.",
		"bcrypt-cost":    "Cost of the hashes of passwords, as bcrypt counts it.",
	},
	"member replace": {
		"member":    "The lost member: its name, or its ID as etcdctl prints it.",
		"endpoints": "Client URLs of running members.",
		"peer-urls": "Peer URLs of the new member (default: those of the lost one).",
		"timeout":   "Time limit for all requests together.",
		"output":    helpOutput,
		"cacert":    helpCACert,
		"cert":      "Certificate of this client.",
		"key":       "Private key of --cert.",
	},
	"member remove": {
		"member":    "The member: its name, or its ID as etcdctl prints it.",
		"endpoints": "Client URLs of running members.",
		"timeout":   "Time limit for handing over its data, where members have no common log.",
		"cacert":    helpCACert,
		"cert":      "Certificate of this client.",
		"key":       "Private key of --cert.",
	},
	"tx submit":  txHelp("operations", "What to do; see below.", "member-keys", helpKnownKeys),
	"tx wait":    txHelp("id", "Transaction, as submit or explain printed it."),
	"tx get":     txHelp("key-name", "Key.", "member-keys", helpKnownKeys),
	"tx explain": txHelp("id", "Transaction (default: those that are open, and the last that failed)."),
	"tx export":  txHelp(),
	"tx receipt": txHelp("id-or-file", "Transaction, as submit printed it; or a file with a receipt.",
		"member-keys", helpKnownKeys),
	"ring": {
		"url":     "Client or metrics URL of a member.",
		"without": "Show also what moves if these members are removed.",
		"with":    "Show also what moves if so many members are added.",
		"wait":    "Wait until no member has parts to hand over.",
		"timeout": "Time limit for the answer of the member.",
		"output":  helpOutput,
		"cacert":  helpCACert,
		"cert":    "Certificate of this client.",
		"key":     "Private key of --cert.",
	},
	"restore": {
		"file": helpBackup,
		"name": "Name of this member.",
		"data-dir": "Directory to create for this member's data; it must be empty or " +
			"missing (default NAME.althing).",
		"initial-cluster":       "Peer URLs of all founding members of the new cluster (default: this member alone).",
		"initial-cluster-token": "Distinguishes clusters that are founded with the same members.",
		"initial-advertise-peer-urls": "URLs at which the other members reach this one (default: as in " +
			"--initial-cluster).",
		"skip-hash-check": helpNoHash,
		"bump-revision": "Start the new cluster's revisions this far above those of the backup, so that no " +
			"revision that clients have seen is used again; 0 keeps revisions and history.",
		"mark-compacted": "Accepted for compatibility with etcdutl. With --bump-revision the old revisions always " +
			"count as compacted, so that watchers start anew.",
		"without-users": "Restore a backup of a cluster with authentication. The new cluster has none: " +
			"it accepts every client.",
		"output": helpOutput,
	},
	"migrate": {
		"from": "Client URLs of the cluster to copy.",
		"to": "Client URLs of the cluster to copy to. It must have no keys, or be a " +
			"copy that was interrupted.",
		"once":        "End as soon as everything is copied. No client may write to the old cluster meanwhile.",
		"from-user":   "User of the old cluster who has the role root.",
		"from-cacert": "CA that signs the certificates of the old cluster.",
		"from-cert":   "Client certificate for the old cluster.",
		"from-key":    "Private key of --from-cert.",
		"to-user":     "User of the new cluster who has the role root.",
		"to-cacert":   "CA that signs the certificates of the new cluster.",
		"to-cert":     "Client certificate for the new cluster.",
		"to-key":      "Private key of --to-cert.",
		"output":      helpOutput,
	},
	"snapshot status": {
		"file":            helpBackup,
		"skip-hash-check": helpNoHash,
		"output":          helpOutput,
	},
	"sim compare": {
		"protocols": "Protocols to compare, separated by commas (default: all with a total order of commits).",
		"scenario":  "Fault in the middle third of the run: leader-crash, partition, slow-disk, wan, …, or all.",
		"nodes":     "Number of replicas.",
		"rate":      "Operations per second of virtual time, of all clients together.",
		"reads":     "Percentage of the operations that are reads.",
		"duration":  "Virtual time of a run. The fault lasts for the middle third.",
		"seed":      "Seed of all random choices.",
		"regions": "Regions of the replicas, in order: VA, CA, OR, IR, …; with more replicas than regions, the list " +
			"starts again.",
		"ways": "Places of the replicas, as one-way delays: a row for each place, with the delay to every place, " +
			"such as 1ms,30ms/30ms,1ms.",
		"one-way":   "One-way delay of a message, without --regions and --ways.",
		"flush":     "Mean time of a disk flush.",
		"heartbeat": "Interval between heartbeats (default: from the round trip).",
		"election":  "Shortest election timeout; the longest is twice that (default: from the round trip).",
		"retry":     "Time after which a client asks another replica (default: 5/4 of the longest election timeout).",
		"skew":      "How far clocks jump ahead in the scenario clock-skew.",
		"quorums": "Quorum sizes of multipaxos: for elections, then for commands (default: majorities). Of dynamo: " +
			"how many replicas a read waits for, then a write (default: most).",
		"bucket": "Bucket of dynamo that the keys are in: lww if the last writer wins, and the number of replicas of " +
			"a key (default 3), as in 5 or lww5.",
		"wide": "Compare decisions among up to 256 replicas (nakamoto: 4096) all over the world, without faults, " +
			"and what attackers of each size can do. Of the flags above, only --protocols, --nodes, --regions, " +
			"--flush and --seed change the result then.",
		"attacker": "With --wide: share of the power of an attacker against whom decisions of nakamoto are to be " +
			"safe (default 0.1).",
		"risk":     "With --wide: chance that such an attacker undoes one (default 0.001).",
		"interval": "With --wide: mean time from block to block (default 10m).",
		"page":     "Also write the comparison as one HTML page to this file.",
		"output":   helpOutput,
	},
	"sim run": {
		"protocol":  "Protocol to simulate.",
		"list":      "Print the protocols, which failures they survive and what they promise.",
		"seed":      "First seed. The same seed always gives the same run.",
		"seeds":     "Number of seeds to run.",
		"nodes":     "Number of voters at the start (default: drawn from the seed).",
		"liars":     "Number of replicas that lie, for protocols that survive it; at most as many as they do.",
		"quorums":   "Quorum sizes of multipaxos' two phases among --nodes voters, or Q1,Q2,N (default: majorities).",
		"faults":    "Faults to inject: none, net, disk, clock, crash, ops, all, or single kinds, separated by commas.",
		"duration":  "Virtual time with faults. Afterwards all faults end, and the group must make progress.",
		"clients":   "Number of clients (default: drawn from the seed).",
		"rate":      "Requests per second of virtual time (default: drawn from the seed).",
		"trace":     "Write the run to a file, as JSON lines; only with one seed.",
		"short":     "If a run fails, write the shortest failing run found to a file, as JSON lines.",
		"replay":    "Run a trace again and compare; other flags are ignored.",
		"tla":       "Check the trace against its protocol's TLA+ specification, and write it to a directory for TLC.",
		"keep-on":   "Continue after a seed that fails.",
		"no-shrink": "Do not search for a shorter run when one fails.",
	},
	"explore flp": {
		"protocol":   "A protocol, or a model of binary consensus: wait-all, eager, coordinator, ben-or.",
		"steps":      "Number of events for which the run stays undecided, at least.",
		"draw":       "Number of events to draw.",
		"max-states": "Largest number of states of a model to visit.",
		"mermaid":    "Write the run to a file, as a Mermaid diagram.",
		"plantuml":   "Write the run to a file, as a PlantUML diagram.",
		"trace":      "Write the run to a file, as JSON lines.",
	},
	"explore states": {
		"protocol":    "Protocol to explore.",
		"replicas":    "Number of voters (default 3).",
		"elections":   "Number of timeouts at replicas that do not lead (default 1).",
		"beats":       "Number of timeouts at a leader.",
		"requests":    "Number of commands; each may go to any replica (default 1).",
		"reads":       "Number of reads that bypass the log; each may go to any replica.",
		"crashes":     "Number of crashes, each with a restart; any prefix of unsynced records may survive.",
		"compactions": "Number of times that a replica saves its applied state and compacts its log.",
		"duplicates":  "Number of messages that arrive twice.",
		"drops":       "Number of messages lost; not with --unordered, where any message may never arrive.",
		"seals":       "Number of blocks that get their seal, for protocols that prove work.",
		"liar":        "Replica that lies: a second copy of it runs under the same key.",
		"unordered":   "Links may reorder messages: many more states.",
		"quick-disks": "Records are durable immediately, even with --crashes.",
		"search":      "breadth: shortest counterexamples; depth: less memory; walk: random runs.",
		"walks":       "Number of random runs.",
		"max-depth":   "Largest number of steps from the start.",
		"max-states":  "Stop after this many states.",
		"memory":      "Stop when the states take this many megabytes (default 4096).",
		"timeout":     "Stop after this time.",
		"workers":     "Number of threads (default: one for each core).",
		"seed":        "Seed of the fingerprints and of the random runs.",
		"trace":       "Write a counterexample's events to a file, as JSON lines.",
		"short":       "Write only the events that cause the violation to a file, as JSON lines.",
		"script":      "Write a counterexample to a file, as a script that replays it.",
		"checkpoint":  "Save the search to a file every minute, and when it is interrupted.",
		"resume":      "Continue from the file of --checkpoint, if it exists.",
	},
	"trace text":     {"file": helpTrace, "from": helpFrom, "to": helpTo},
	"trace mermaid":  {"file": helpTrace, "from": helpFrom, "to": helpTo},
	"trace plantuml": {"file": helpTrace, "from": helpFrom, "to": helpTo},
	"trace itf":      {"file": helpTrace},
	"trace go": {
		"file":    "A trace, as written by althing sim --short or explore --trace.",
		"package": "Package of the test (default: the protocol's, with _test appended).",
		"name":    "Name of the test, without the prefix Test.",
		"expect": "kept: the test passes if no promise is broken; violated: it passes as long as the trace still " +
			"breaks its promise.",
	},
	"trace shiviz": {"file": helpTrace},
	"trace check": {
		"file": "A ShiViz log.",
		"expression": "Regular expression that takes the entries apart, with the groups host, clock and event " +
			"(default: the first line of the log, or ShiViz's usual one).",
		"between": "Regular expression for the lines between two executions (default: the second line of the log).",
	},
	"trace follow": {
		"file": helpTrace,
		"tla":  "Write the run and the modules of the specification to a directory, for TLC.",
	},
	"check history": {
		"file": "Recorded histories, each checked separately; - is standard input.",
		"model": "Type of the objects: register, cas, kv, queue, set, lock; or of the transactions: " +
			"list-append, rw-register.",
		"consistency": "The promise to check: linearizable; for a register or kv also sequential, causal, " +
			"causal-convergence, causal-memory, pram, read-your-writes, monotonic-reads, " +
			"monotonic-writes, writes-follow-reads or convergence; for transactions " +
			"read-committed, monotonic-atomic-view, read-atomic, causal, repeatable-read, " +
			"snapshot-isolation, serializable or strict-serializable.",
		"format": "Format of the files: json, edn, log (of Jepsen, or its history.txt), itf; for transactions also " +
			"plume, awdit; auto: detected from the first lines.",
		"timeout": "Time limit for each object; beyond it the verdict is unknown.",
		"order":   "Write an order of the operations that explains the history to a file; only with one history.",
		"certificate": "Write the proof of the verdict to a file, as JSON lines; only with one history. It is " +
			"verified in any case.",
		"page": "Draw the history, with its order or its violation, as an HTML file; only with one history.",
	},
	"maelstrom": {
		"workload": "Maelstrom's workload: lin-kv, kafka, txn-list-append, txn-rw-register, broadcast, g-set, " +
			"g-counter, pn-counter, echo or unique-ids.",
		"protocol": "Protocol for the workload (default: causal for broadcast; raft for lin-kv, kafka and " +
			"transactions).",
		"election-timeout": "Shortest time that a replica waits for a leader (default: the protocol's). Set it to " +
			"ten times Maelstrom's --latency.",
	},
	"proxy": {
		"endpoints": "One client address of each member of the cluster.",
		"operator-key": "File with the private key of an operator: the proxy then takes etcdctl member add, remove " +
			"and update. The members know its public key by their --operator-keys.",
		"listen": "Address to serve clients at. They trust the proxy, and it signs for them: keep it on their " +
			"own machine.",
		"cacert":                         "CA that signs the members' certificates; turns TLS on.",
		"cert":                           "Certificate for the members.",
		"key":                            "Private key of --cert.",
		"log-level":                      "Lowest level to log: debug, info, warn or error.",
		"watch-progress-notify-interval": "Time between two progress notifications to a watcher without events.",
	},
	"keys new":  {"file": "File to write the private key to; it must not exist."},
	"keys show": {"file": "File with a private key."},
	"evidence": {
		"path": "A file with a proof, or the data directory of a member or of althing up.",
		"member-keys": "Public keys that you know to be those of the members: NAME=KEY, with commas between them, as " +
			"for serve.",
		"output": helpOutput,
	},
	"why": {
		"url":     "Client or metrics URLs of members (default http://localhost:2379).",
		"cluster": "Ask all members that the given ones know.",
		"timeout": "Time limit for the answer of a member.",
		"output":  helpOutput,
		"cacert":  helpCACert,
		"cert":    "Certificate of this client.",
		"key":     "Private key of --cert.",
	},
	"doctor": {
		"endpoints": "Client URLs of members. They name the others.",
		"timeout":   "Time limit for the answer of a member.",
		"output":    helpOutput,
		"cacert":    helpCACert,
		"cert":      "Certificate of this client.",
		"key":       "Private key of --cert.",
	},
	"view": {
		"file":   "A run that sim, explore or a test recorded (--trace). None: protocols to play with.",
		"listen": "Where the page is served. Port 0 takes a free one.",
		"output": "Write the run as one page, which needs no server, to this file instead.",
	},
	"bench": {
		"workload": "put, get, get-serializable, mixed, watch, txn (compare, put, else get), range (of 500 keys), " +
			"or lease (grant, put, keep alive, revoke).",
		"endpoints": "Client addresses of the servers.",
		"clients":   "Largest number of requests in flight.",
		"conns":     "Number of connections, spread over the endpoints.",
		"rate": "Requests per second, sent on schedule even if the servers fall behind; latency is measured from " +
			"the scheduled time. 0: each client sends its next request when it has an answer.",
		"duration":   "How long to measure.",
		"warmup":     "How long to send requests before measuring.",
		"requests":   "Stop after this many requests.",
		"keys":       "Number of distinct keys.",
		"key-size":   "Size of a key in bytes.",
		"value-size": "Size of a value in bytes.",
		"reads":      "Share of reads in the mixed workload, 0 to 1.",
		"watchers":   "Number of watchers; each watches all keys.",
		"timeout":    "Time limit for a request, with its retries.",
		"seed":       "Seed of the random keys.",
		"pid":        "Process IDs of servers on this machine, to measure their CPU time.",
		"output":     helpOutput,
		"cacert":     helpCACert,
		"cert":       "Certificate of this client.",
		"key":        "Private key of --cert.",
	},
}
