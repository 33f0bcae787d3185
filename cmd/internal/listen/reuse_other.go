//go:build !unix

package listen

import "errors"

// setReuse refuses what this system has no options for.
func (o Options) setReuse(int) error {
	if o.ReusePort || o.ReuseAddress {
		return errors.New("--socket-reuse-port and --socket-reuse-address do not work on this system: leave them out")
	}
	return nil
}
