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
