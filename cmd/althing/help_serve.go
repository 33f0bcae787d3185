package main

import "althing/internal/terminal"

// serveHelp describes the flags and arguments of the commands that run members.
var serveHelp = terminal.Help{
	"up": {
		"ranges": "Divide the keys into so many ranges, each a group of its own (docs/operating/sharding.md). It also divides a " +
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
		"policies":      "With --protocol=pnyx: a file with the policies of a new cluster (docs/operating/consortium.md).",
		"block-time":    "Time between two blocks of a new cluster with nakamoto (default 2s).",
		"confirmations": "Blocks that confirm a write before it is answered, with nakamoto (default 6).",
		"processes":     "Run each member as a process of its own, and restart it if it dies.",
		"log-level":     "Lowest level to log: debug, info, warn or error.",
	},
	"serve": {
		"ranges": "Divide the keys into so many ranges, each a group of its own, as soon as all members are of this " +
			"release (docs/operating/sharding.md). It cannot be undone, and is ignored once the cluster is divided.",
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
			"(docs/operating/consortium.md).",
		"version":               "Print the version of etcd's API that clients are told, and that of Althing.",
		"name":                  "Name of this member.",
		"data-dir":              "Directory for this member's data (default NAME.althing).",
		"listen-client-urls":    "URLs to listen on for clients.",
		"advertise-client-urls": "URLs at which clients reach this member (default: --listen-client-urls).",
		"listen-peer-urls":      "URLs to listen on for the other members.",
		"listen-metrics-urls": "URLs that serve the page of the cluster, /metrics, /health, /readyz, /livez and " +
			"/version.",
		"listen-redis-urls": "With --protocol=dynamo: URLs for clients of Redis, as redis:// or rediss://. The " +
			"default has no TLS, so it stays closed with --trusted-ca-file.",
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
		"member-keys": "Public keys of all founding members: NAME=KEY, with commas between them. A member that joins " +
			"takes these or the current members' keys, and learns the rest if enough of them remain. " +
			"Later starts know them.",
		"operator-keys": "Public keys of those who may add and remove members, for protocols that survive members " +
			"that lie, with commas between them; see althing proxy --operator-key.",
		"backup-dir": "Write backups to this directory regularly. One member that does so is enough. With dynamo and " +
			"multileader, backups contain none of the Riak and Redis data.",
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
}
