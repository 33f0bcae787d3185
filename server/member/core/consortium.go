package core

import (
	"time"

	"althing/process"
)

// Consortium is the part of an Identity that only a member of a consortium has.
type Consortium struct {
	// Names are those that the member's own operator has given to the replicas' keys.
	Names map[process.ID]string `json:"names,omitempty"`
	// JoinedWith are the voters at the time when the member joined. A founder has none.
	JoinedWith []process.ID `json:"joinedWith,omitempty"`
	// LastApproval is when the latest approval that the member has received was signed.
	LastApproval time.Time `json:"lastApproval,omitzero"`
}
