package dynamo

import (
	"strconv"

	"althing/process"
)

// Striped returns labels that put the nodes from 1 to n into the zones "1", "2", … in turn.
func Striped(n, zones int) (z Zoning) {
	for i := range n {
		z.Labels = append(z.Labels, Label{ID: process.ID(i + 1), Version: 1, Zone: strconv.Itoa(i%zones + 1)})
	}
	return z
}

// Zoned returns Protocol for simulations, with a ring that has the labels of Striped from its first start. They cover
// n nodes, and one that joins them.
func Zoned(n, zones int) process.Protocol {
	p, z := Protocol, Striped(n+1, zones)
	p.New = func(c process.Config) process.Process {
		r := newReplica(c, Partitions)
		r.founding = z
		return r
	}
	return p
}
