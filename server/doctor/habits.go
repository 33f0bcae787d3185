package doctor

// Habits are how a protocol differs from one with a lasting leader and a majority. What is a fault there may be the
// rule here.
type Habits struct {
	Rotates bool   // members take turns to lead
	Mines   bool   // nobody leads, and any two members go on
	Refound string // if members cannot be added or replaced: the commands that found a cluster with the data
}

var habits = map[string]Habits{
	"hotstuff":   {Rotates: true},
	"tendermint": {Rotates: true},
	"pnyx":       {Rotates: true, Refound: "althing tx export > FILE, then althing serve --initial-data=FILE"},
	"nakamoto":   {Mines: true, Refound: "etcdctl snapshot save FILE, then althing restore FILE"},
}

// HabitsOf returns those of a protocol.
func HabitsOf(protocol string) Habits { return habits[protocol] }

// change returns a fix that changes the members, or what has to be done in its place.
func (c *Cluster) change(fix string) string {
	if how := HabitsOf(c.protocol()).Refound; how != "" {
		return "With " + c.protocol() + ", other members need a new cluster: " + how
	}
	return fix
}

// spare returns how many of n members may stop while the others take writes.
func (c *Cluster) spare(n int) int {
	if HabitsOf(c.protocol()).Mines {
		return max(n-2, 0)
	}
	return c.Survives(c.protocol(), n)
}
