// Package sharded is the deployment mode of Raft clusters. A cluster starts as one group, and can be sharded into
// ranges (multi-Raft) while it runs. The first group then remains as the meta group, with members, users, leases and
// the range directory.
//
// [Mode] connects the ranges to a member. [Ranges] runs a ranges.Node over the member's node, disk and clock: one
// goroutine feeds it its inputs, and another starts and removes replicas as the directory says. Each replica has a
// store in a directory of its own, named after its group and its ID.
package sharded
