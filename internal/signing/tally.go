package signing

import "slices"

// A Tally counts the trusted keys that have signed each of several statements.
type Tally struct {
	Trusted []Public
	signers map[string][]Public // by statement
}

// Count adds a signer of a statement, and returns the number of its signers; 0 if this one is not trusted.
func (t *Tally) Count(statement string, signer Public) int {
	if !slices.Contains(t.Trusted, signer) {
		return 0
	}
	if t.signers == nil {
		t.signers = make(map[string][]Public)
	}
	if !slices.Contains(t.signers[statement], signer) {
		t.signers[statement] = append(t.signers[statement], signer)
	}
	return len(t.signers[statement])
}
