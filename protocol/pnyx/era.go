package pnyx

import (
	"althing/process"
	"althing/protocol/internal/signed"
)

type approval struct {
	By   process.ID
	Next *Configuration
}

func (r *Replica) latestGroup() signed.Group { return r.Configuration().Voters }

func (r *Replica) late() bool { return r.era < uint64(len(r.chain)) }
