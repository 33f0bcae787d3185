package wholecluster

import (
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

var shardedMode = Mode{Name: "sharded", Rows: []string{"raft"}, plan: func(s *rig.Scenario, r *rng.Source) {
	s.LeaseReads = r.Below(2) == 0
	addCommon(s, r)
}}
