// Package sandbox runs the nodes of a test in Linux namespaces, so that faults cannot reach anything else.
//
// There are three kinds of processes, all of them this program:
//
//   - The supervisor is the command that the user started. It calls Enter, and only waits.
//   - The runner is PID 1 of a new PID namespace, with its own mount, IPC and network namespaces. Without root, it
//     also has a user namespace. Its network namespace holds the bridge that connects the nodes.
//   - An agent is PID 1 of one node's namespaces, which are nested in the runner's. It starts and signals the
//     node's processes.
//
// When a PID 1 exits, the kernel kills all processes of its namespace, and then frees the other namespaces with their
// links and mounts. The runner exits when its pipe from the supervisor closes. So nothing survives the supervisor,
// however it ends, and a signal to all processes of a node also reaches those that have daemonized.
package sandbox

import "os"

// roleVariable tells a new process of this program what it is.
const roleVariable = "ALTHING_SANDBOX_ROLE"

// IsRunner reports whether Enter started this process.
func IsRunner() bool { return hasRole("runner") }

// IsAgent reports whether this process is the agent of a node. It must then call RunAgent.
func IsAgent() bool { return hasRole("agent") }

// hasRole also requires PID 1, because both roles signal all processes that they can see.
func hasRole(role string) bool { return os.Getenv(roleVariable) == role && os.Getpid() == 1 }

// A Host is the name and the IPv4 address of a node. All are in one /24 network, whose first address is the runner's.
type Host struct{ Name, Address string }

// A Drop discards a share of the packets from one node to another. Nodes are identified by their index.
type Drop struct{ From, To, Percent int }

// An Account is a user to run commands as.
type Account struct {
	UID, GID uint32
	Groups   []uint32
}

// A Command is a shell script to run in a node.
type Command struct {
	Script  string
	Dir     string
	Env     []string
	Account *Account // nil: the user of this process
	Capture bool     // The output goes to Exit.Output instead of the node's log.
}

// An Exit is the end of a Command.
type Exit struct {
	Failure string // such as "exit status 1"; "" for success
	Output  string
}
