// Package workload has the clients of a simulated cluster, and checks the guarantees that they are given.
package workload
