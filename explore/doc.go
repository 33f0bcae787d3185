// Package explore visits every state that a small instance of a system can reach.
//
// A simulation shows what can happen; an exploration proves that something cannot happen,
// as long as the instance is small: three replicas, two elections, one crash. Most
// mistakes in protocols appear in such small instances, once all orders of events are
// tried.
//
// # Terms
//
// A Model has initial states and, for each state, the actions that lead to its successors.
// A state is a byte string: equal states have equal bytes. A transition is counted each
// time an action is tried; a state is distinct when it is seen for the first time. The
// depth of a state is the number of states on the shortest path to it, including the
// initial one, so an initial state has depth 1. A Property says what to look for:
//
//	Always      holds in every state; a state that violates it is a counterexample
//	Sometimes   holds in some state; the search finds an example, or reports that there is none
//	Eventually  every fair run reaches a state where it holds
//	LeadsTo     after each state where From holds, every fair run reaches a state where
//	            Holds does
//
// # The searches
//
// Breadth searches level by level on all cores, so the first counterexample is a shortest
// one, and the depth is exact. Depth searches depth first, and needs less memory for
// pending states. Walk takes random paths, each with other preferences among the actions,
// through spaces that are too large for the other two (Holzmann, Joshi and Groce, "Swarm
// Verification Techniques", 2011).
//
// Breadth and Depth store a state as its fingerprint of 64 bits and that of its parent: 16
// bytes, or 21 to 32 with the free space of the table. To show the path to a state, they
// replay the fingerprints from the start. Two states with the same fingerprint would count
// as one; Result.Missed bounds the probability of that, and a second search with another
// Seed makes it negligible.
//
// Eventually and LeadsTo are decided in a second phase over the whole graph, by its
// strongly connected components. A counterexample is a path to a cycle that fairness
// allows and that avoids the promised state. Result.Undecided names the properties for which
// a search reached no verdict.
//
// Package group is a Model of the same processes that a node runs; package models has
// models whose number of states is known.
package explore
