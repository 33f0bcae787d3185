package deploy

// A NetworkStatus describes a node's place in an open network. Its JSON form is a part of the route /why.
type NetworkStatus struct {
	ID         string   `json:"id"`
	Registered bool     `json:"registered"` // the node is a founder
	Peers      []string `json:"peers"`      // their addresses
	Height     uint64   `json:"height"`     // of the last block that the node has
	Target     uint64   `json:"target"`     // of the last block that it has heard of
	// LastError is that of the last failed dial, while the node has no peers.
	LastError string `json:"lastError,omitempty"`
}
