package pow

import "althing/internal/terminal"

// Help has the text of each flag and argument.
var Help = terminal.Help{
	"sim run": {
		"attacker": "Share of the power of an attacker on a chain with proof of work, to run races without messages " +
			"and compare them with the formulas; only with nakamoto.",
		"strategy": "What the attacker does: private (a chain of its own, to reverse a payment), selfish (it " +
			"withholds blocks, for a larger share), or eclipse (it cuts off the payee).",
		"runs":   "Number of races (default 100000).",
		"blocks": "Confirmations that the payee waits for (default 6).",
		"gamma": "With selfish: the share of the other miners that continue the attacker's block, if there are " +
			"two at the same time.",
		"eclipsed": "With eclipse: the share of the power that is cut off together with the payee.",
		"delay":    "With private: the time until a block has reached all honest miners.",
		"interval": "Mean time from block to block (default 10m).",
		"regions": "With nakamoto: run --nodes miners (default 1000, up to 4096) in these regions, or in all, " +
			"without faults, and print how fast blocks spread. With --attacker, races with that delay follow.",
		"height": "With --regions: number of blocks to measure (default 30).",
	},
	"check headers": {
		"file":    "Headers, the oldest first; - is standard input.",
		"network": "Network whose rules hold (default: that of the file's first header, if it is known, or main).",
		"height":  "Height of the first header, if the file does not say it.",
		"output":  "text or json.",
	},
	"check timestamp": {
		"proof":   "Proof of OpenTimestamps, a file that ends in .ots.",
		"file":    "File that the proof is about (default: the name of the proof without .ots).",
		"digest":  "Digest of that file in hexadecimal, if the file itself is not here.",
		"headers": "Headers of Bitcoin's main network, in any form that check headers reads.",
		"height":  "Height of the first header, if the file of headers does not say it.",
		"output":  "text or json.",
	},
}
