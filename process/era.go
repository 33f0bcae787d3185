package process

// A Successor is a Process that runs one instance of its protocol for each configuration of its group.
type Successor interface {
	Process

	// Era returns the era in which the replica takes part, or the latest that it knows if it takes part in none. It may
	// be called before Start.
	Era() Era
}

// An Era is the period of one configuration of a group.
type Era struct {
	// Number counts from 1. In the first era, the replica takes its group from the State of Start.
	Number uint64
	// Voters are those of the latest era that the replica knows; nil if that is the first.
	Voters []ID
}
