package main

import "althing/internal/terminal"

const helpOmits = "A backup contains none of the data of dynamo, multileader and pnyx."

// backupHelp describes the flags and arguments of the commands that restore and copy data.
var backupHelp = terminal.Help{
	"restore": {
		"file": helpBackup + " Or the data directory of a stopped etcd. " + helpOmits,
		"name": "Name of this member (default: its name in etcd's data directory, or else at its first start).",
		"data-dir": "Directory to create for this member's data; it must be empty, missing, or the directory of etcd " +
			"that is converted (default NAME.althing).",
		"initial-cluster": "Peer URLs of all founding members of the new cluster (default: the members in etcd's " +
			"data directory, or else those that the flags of the first start list).",
		"initial-cluster-token": "Distinguishes clusters that are founded with the same members.",
		"initial-advertise-peer-urls": "URLs at which the other members reach this one (default: as in " +
			"--initial-cluster).",
		"skip-hash-check": helpNoHash,
		"bump-revision": "Start the new cluster's revisions this far above those of the backup, so that no " +
			"revision that clients have seen is used again; 0 keeps revisions and history (default 1000000000, or " +
			"one year if revisions came from clocks).",
		"min-revision": "Start the new cluster's revisions here at least. Needed if a cluster that was restored " +
			"earlier has served clients since this backup was taken: choose a revision well above its last one.",
		"mark-compacted": "Accepted for compatibility with etcdutl. With --bump-revision the old revisions always " +
			"count as compacted, so that watchers start anew.",
		"without-users": "Restore a backup of a cluster with authentication. The new cluster has none: " +
			"it accepts every client.",
		"output": helpOutput,
	},
	"migrate": {
		"from": "Client URLs of the cluster to copy. Keys and leases are copied; users and the data of dynamo, " +
			"multileader and pnyx are not.",
		"to": "Client URLs of the cluster to copy to. It must have no keys, or be a " +
			"copy that was interrupted.",
		"once":          "End as soon as everything is copied. No client may write to the old cluster meanwhile.",
		"from-user":     "User of the old cluster who has the role root.",
		"from-password": "Password of --from-user.",
		"from-cacert":   "CA that signs the certificates of the old cluster.",
		"from-cert":     "Client certificate for the old cluster.",
		"from-key":      "Private key of --from-cert.",
		"to-user":       "User of the new cluster who has the role root.",
		"to-password":   "Password of --to-user.",
		"to-cacert":     "CA that signs the certificates of the new cluster.",
		"to-cert":       "Client certificate for the new cluster.",
		"to-key":        "Private key of --to-cert.",
		"output":        helpOutput,
	},
	"snapshot status": {
		"file":            helpBackup + " " + helpOmits,
		"skip-hash-check": helpNoHash,
		"output":          helpOutput,
	},
}
