package sim

import (
	"cmp"
	"fmt"

	"althing/explore"
	"althing/internal/campaign"
	"althing/internal/terminal"
	"althing/process"
)

// selectPart returns the model of the part that --part names, and gives the options its share of the walks.
func (e *exploreCommand) selectPart(m explore.Model, o *explore.Options) (explore.Model, error) {
	walks := cmp.Or(e.Walks, explore.DefaultWalks)
	switch {
	case !e.Part.Divided():
		return m, nil
	case e.Checkpoint != "":
		return nil, terminal.Wrong("checkpoint", e.Checkpoint, "a part cannot be resumed: choose more parts instead")
	case o.Search != explore.Walk:
		return explore.Divide(m, e.Part.Number-1, e.Part.Of)
	case walks < uint64(e.Part.Of):
		return nil, terminal.Wrong("walks", walks, "expected at least one for each part")
	}
	_, o.Walks = e.Part.Share(walks)
	o.Seed = e.Seed*campaign.MaxParts + uint64(e.Part.Number-1)
	return m, nil
}

// result returns what a part has found.
func (e *exploreCommand) result(p process.Protocol, o *explore.Options, r *explore.Result) campaign.Result {
	part := campaign.Result{Part: e.Part, Work: fmt.Sprintf("althing explore %s: %s", p.Name, e.description),
		Counts: map[string]uint64{"transitions": r.Generated}}
	if o.Search == explore.Walk {
		part.Work += fmt.Sprintf(", %d random walks from seed %d", cmp.Or(e.Walks, explore.DefaultWalks), e.Seed)
	} else {
		part.Counts["visits"] = r.Distinct // not "states": several parts may visit one
	}
	switch f := r.Broken(); {
	case f != nil:
		part.Failures = []string{fmt.Sprintf("%v; the log of part %v has the steps", f.Err, e.Part)}
	case r.Stopped == explore.AtWalksEnd:
		part.Counts["walks"] = o.Walks
	default:
		part.Stopped = stopReasons[r.Stopped]
	}
	return part
}
