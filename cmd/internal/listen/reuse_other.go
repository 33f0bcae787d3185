//go:build !unix

package listen

import "errors"

// setReuse fails if an option is set, because this system has neither.
func (o Options) setReuse(int) error {
	if o.ReusePort || o.ReuseAddress {
		return errors.New("--socket-reuse-port and --socket-reuse-address do not work on this system: leave them out")
	}
	return nil
}
