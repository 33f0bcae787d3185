package doctor

import "althing/server/capability"

// A network is what a miner of an open network says about it.
type network struct {
	ID         string   `json:"id"`
	Registered bool     `json:"registered"`
	Peers      []string `json:"peers"`
	Height     uint64   `json:"height"`
	Target     uint64   `json:"target"`
	LastError  string   `json:"lastError"`
}

// isOpen reports whether the members belong to an open network. Only its founders and the given miners are known then.
func (c *Cluster) isOpen() bool {
	for _, m := range c.answering() {
		return m.network != nil
	}
	return false
}

// checkFounders takes the place of checkSize in an open network, which needs no founder for reads and writes.
func checkFounders(c *Cluster) (all []Finding) {
	founders, up := 0, 0
	for _, m := range c.answering() {
		if founders = max(founders, len(m.others)); m.network != nil && m.network.Registered {
			up++
		}
	}
	for _, m := range c.Members {
		if m.Error != "" {
			all = append(all, m.finds(Warning, "member-down", "Start it again. If its data are lost, "+
				c.mode().LostData(c.target(m))+".", "%s does not answer: %s", m.Name, m.Error))
		}
	}
	if up == 0 {
		all = append(all, finds(Warning, "no-founder", "Start the founders. Without their keys, only a new network "+
			"has these functions again.", "none of the %d founders answers: the miners serve reads and writes, but "+
			"leases do not expire, and users and alarms cannot change", founders))
	}
	return all
}

// checkPeers takes the place of checkLeader in an open network.
func checkPeers(c *Cluster) (all []Finding) {
	members := c.answering()
	for _, m := range members {
		switch n, first := m.network, members[0]; {
		case n == nil || n.ID != first.network.ID:
			all = append(all, m.finds(Warning, "other-network", "Check its --join URL. To move it, start it with an "+
				"empty data directory.", "%s does not belong to network %s, as %s does", m.Name, first.network.ID,
				first.Name))
		case len(n.Peers) == 0:
			all = append(all, m.finds(Critical, "no-peers", "Restart it with --join and the URL of a running miner. "+
				"If there is none, "+c.mode().LostQuorum(capability.Target{Endpoint: m.URL})+".",
				"%s has no peers, so it confirms no writes. Its last failed dial: %q", m.Name, n.LastError))
		case m.Leader == "":
			all = append(all, m.finds(Warning, "syncing", "Wait. `althing why "+m.URL+"` says what it waits for.",
				"%s serves no clients until it has caught up: it has block %d of %d", m.Name, n.Height, n.Target))
		}
	}
	return all
}
