package redis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A command is an entry of the table of commands.
type command struct {
	name string
	// arity is the number of arguments, including the name; if negative, the minimum. Keys are the arguments from first
	// to last, in steps; last is negative if counted from the end. Clients get these numbers from COMMAND INFO.
	arity, first, last, step int
	write                    bool
	reveals                  bool // It is a write that returns the value, so it needs both permissions.
	alone                    bool // It changes the connection, or sees all keys: no other request runs beside it.
	immediate                bool // It changes only the state of the connection's reader, and waits for nothing.
	stranger                 bool // It is allowed before login.
	inMulti                  queueing
	group, summary           string
	// check, unless nil, returns the error reply for a variant that is not supported, or "".
	check func(args [][]byte) string
	// run replies, or declares operations: see operation.go.
	run func(*request)
}

// A request is a command of a client, with its reply.
type request struct {
	c    *conn
	cmd  *command
	args [][]byte // with the name
	user string
	output
	ops        []*operation
	reply      func()       // unless nil, writes the output once the operations have their outcomes
	tx         *transaction // of an EXEC
	turns      []*turn
	done, quit bool
}

// keys returns the arguments that are keys; for EXEC, those of the transaction.
func (r *request) keys() [][]byte {
	if r.tx != nil {
		return r.tx.keys
	}
	if r.cmd == nil || r.cmd.first == 0 {
		return nil
	}
	last := r.cmd.last
	if last < 0 {
		last += len(r.args)
	}
	if r.cmd.first == last {
		return r.args[last : last+1]
	}
	var keys [][]byte
	for i := r.cmd.first; i <= last && i < len(r.args); i += r.cmd.step {
		keys = append(keys, r.args[i])
	}
	return keys
}

func (r *request) writes() bool { return r.cmd.write || r.tx != nil && r.tx.writes }
func (r *request) alone() bool  { return r.cmd.alone || r.tx != nil && r.tx.alone }

// objection returns the error reply for a request that must be neither executed nor queued, or "".
func (r *request) objection() string {
	switch {
	case r.c.s.guard.Enabled() && r.user == "" && (r.cmd == nil || !r.cmd.stranger):
		return "NOAUTH Authentication required."
	case r.cmd == nil:
		return replyUnknown(strings.ToLower(string(r.args[0])))
	case !hasArity(r.args, r.cmd.arity):
		return replyArity(r.cmd.name)
	case !r.permitted():
		return "NOPERM No permissions to access a key"
	case r.cmd.check != nil:
		return r.cmd.check(r.args)
	}
	return ""
}

func hasArity(args [][]byte, arity int) bool {
	return len(args) == arity || arity < 0 && len(args) >= -arity
}

// path precedes the keys of this API in the permissions of roles.
const path = "/redis/"

// permitted reports whether the user may access all keys of the request.
func (r *request) permitted() bool {
	guard := r.c.s.guard
	return !guard.Enabled() || !slices.ContainsFunc(r.keys(), func(key []byte) bool {
		name := path + string(key)
		return !guard.Allows(r.user, name, r.cmd.write) || r.cmd.reveals && !guard.Allows(r.user, name, false)
	})
}

// subcommands returns the check of a command with these subcommands, given with their arities.
func subcommands(arities map[string]int) func([][]byte) string {
	supported := strings.ToUpper(strings.Join(slices.Sorted(maps.Keys(arities)), ", "))
	return func(args [][]byte) string {
		if len(args) == 1 {
			return ""
		}
		name, sub := strings.ToLower(string(args[0])), strings.ToLower(string(args[1]))
		switch arity, ok := arities[sub]; {
		case !ok:
			return replyUnsupported(strings.ToUpper(fmt.Sprintf("%s %.64s", name, sub)), "use "+supported)
		case !hasArity(args, arity):
			return replyArity(name + "|" + sub)
		}
		return ""
	}
}
