package main

// Help texts that several commands share.
const (
	helpTrace  = "A trace, as written by althing sim --trace."
	helpBackup = "A backup written by etcdctl snapshot save, from Althing or etcd."
	helpNoHash = "Accept a file without a hash: a copy of etcd's member/snap/db."
	helpOutput = "text or json."
	helpFrom   = "Number of the first event to draw (default 1)."
	helpTo     = "Number of the last event to draw (default: the last event)."
)

const (
	helpRisk = "With nakamoto, in place of --confirmations: the chance that --attacker undoes an answered write " +
		"(default 0.001)."
	helpAttacker = "With nakamoto, for --risk: an attacker's share of the power (default 0.1)."
)

const helpKnownKeys = "Public keys that you know to be those of the members: NAME=KEY, with commas between them, as " +
	"for serve."

// txHelp returns the help for txFlags, and for more flags: a name, then its text.
func txHelp(more ...string) map[string]string {
	all := map[string]string{"url": "Client URL of a member.", "timeout": "Time limit."}
	for i := 0; i < len(more); i += 2 {
		all[more[i]] = more[i+1]
	}
	return all
}
