package main

import "althing/internal/terminal"

// backupHelp describes the flags and arguments of the commands that restore and copy data.
var backupHelp = terminal.Help{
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
}
