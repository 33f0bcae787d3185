package main

import "althing/internal/terminal"

// clusterHelp describes the flags and arguments of the commands that operate a running cluster.
var clusterHelp = terminal.Help{
	"member replace": {
		"member":    "The lost member: its name, or its ID as etcdctl prints it.",
		"endpoints": "Client URLs of running members.",
		"peer-urls": "Peer URLs of the new member (default: those of the lost one).",
		"timeout":   "Time limit for all requests together.",
		"output":    helpOutput,
	},
	"member remove": {
		"member":    "The member: its name, or its ID as etcdctl prints it.",
		"endpoints": "Client URLs of running members.",
		"timeout":   "Time limit for handing over its data, where members have no common log.",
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
		"wait":    "Wait until all members have joined the ring and have their data.",
		"timeout": "Time limit for the answer of the member.",
		"output":  helpOutput,
	},
	"proxy": {
		"endpoints": "One client address of each member of the cluster.",
		"operator-key": "File with the private key of an operator: the proxy then takes etcdctl member add, remove " +
			"and update. The members know its public key by their --operator-keys.",
		"listen": "Address to serve clients at. They trust the proxy, and it signs for them: keep it on their " +
			"own machine.",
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
	},
	"doctor": {
		"endpoints": "Client URLs of members. They name the others.",
		"timeout":   "Time limit for the answer of a member.",
		"output":    helpOutput,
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
	},
}
