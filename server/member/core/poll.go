package core

import (
	"context"
	"time"
)

const (
	// PollInterval is the period of the background checks of a member.
	PollInterval = time.Second
	// AskTimeout bounds one request for the member list.
	AskTimeout = 5 * time.Second
	// maxPolled bounds the addresses of a Poll, since an unverified member list may supply them.
	maxPolled = 256
)

// Poll asks all addresses except self at once, for at most AskTimeout. It passes each answer to visit, which names
// further addresses or ends the poll. Poll reports whether visit has ended it.
func Poll[T any](ctx context.Context, self string, addresses []string, ask func(context.Context, string) T,
	visit func(T) (more []string, done bool),
) bool {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	answers, asked := make(chan T, maxPolled), map[string]bool{self: true}
	for pending := 0; ; pending-- {
		for _, address := range addresses {
			if address != "" && !asked[address] && len(asked) < maxPolled {
				asked[address] = true
				pending++
				go func() { answers <- ask(ctx, address) }()
			}
		}
		if pending == 0 {
			return false
		}
		var done bool
		if addresses, done = visit(<-answers); done {
			return true
		}
	}
}
