package client

import (
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
)

// MaxPage bounds the reports in one answer about the history.
const MaxPage = 100

// A Problem is the answer to a request that failed.
type Problem struct {
	Error string `json:"error"`
}

// A Status is what an operator says of itself. It is not signed.
type Status struct {
	Operator  string      `json:"operator"`
	Network   oracle.Hash `json:"network"`
	Period    string      `json:"period"`
	Clock     time.Time   `json:"clock"`
	Round     uint64      `json:"round"` // the last with a valid proposal; 0: none since the start
	Unreached []string    `json:"unreached,omitempty"`
	Trouble   string      `json:"trouble,omitempty"`
	// Unobserved are the feeds for which its sources gave no value in the last rounds, and Overdue those without a
	// report within their heartbeat.
	Unobserved []string `json:"unobserved,omitempty"`
	Overdue    []string `json:"overdue,omitempty"`
	// Failing has the sources that were of no use in its last round.
	Failing []Failure `json:"failing,omitempty"`
	// Reputation is its view of each operator, by name, in millionths; see package reputation.
	Reputation map[string]uint64 `json:"reputation,omitempty"`
}

// A Failure says what kind of problem an operator has with a source of a feed. It quotes no URL and no response.
type Failure struct {
	Feed    string `json:"feed"`
	Source  string `json:"source"`
	Problem string `json:"problem"`
}

// Patience returns how long a healthy network can go without agreement: each Byzantine operator may spoil a round, one
// more is under way, and a lost connection takes up to two seconds to return.
func Patience(c *feeds.Config) time.Duration {
	return time.Duration(c.Network.Faults()+2)*c.Period + 2*time.Second
}

// Overdue reports whether a healthy network would have replaced a feed's report of that age.
func Overdue(c *feeds.Config, f *feeds.Feed, age time.Duration) bool {
	return age-Patience(c) > f.Heartbeat
}

// A Deviation is one way in which an operator has deviated, as another one has seen it since its start. Without Proof
// it is only that one's word.
type Deviation struct {
	Operator  string           `json:"operator"`
	Kind      string           `json:"kind"`
	Lie       bool             `json:"lie"` // no honest operator does this
	Feed      string           `json:"feed,omitempty"`
	Times     uint64           `json:"times"`
	LastRound uint64           `json:"last_round"`
	How       string           `json:"how"` // in that round
	Proof     *oracle.Conflict `json:"proof,omitempty"`
}
