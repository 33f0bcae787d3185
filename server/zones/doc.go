// Package zones reasons about failure domains. It is pure: it has the labels of members, spreads replicas over zones
// ([Map]), chooses leaders by priority ([Priorities], [Damper]), and computes which zone losses a placement survives.
//
// A zone is a set of members that may fail together, such as a rack, an availability zone or a region. A member without
// a label is taken to fail alone.
//
// # Reporting the survival of a mode's data
//
// A deployment mode describes what it replicates as a list of [Set], in its method ReplicaSets (see deploy.Mode): one
// for each range, or for each preference list. The member adds the voters of its own log, calls [Survey], and serves
// the [Report] at /why and to the dashboard. `althing doctor` and the dashboard show it, so a mode has nothing else to
// do.
package zones
