package bftproxy

import (
	"sync"
	"time"

	"althing/internal/signing"
)

// A batchSigner signs the commands that go to all members in separate calls, because the members' release has no
// batches or the request fits into none. One signature covers all commands that wait at the same time.
type batchSigner struct {
	*signer

	mu      sync.Mutex
	waiting []*signRequest
	busy    bool
}

// A signRequest is a command that waits for its signature.
type signRequest struct {
	cmd       []byte
	number    uint64
	signature []byte
	done      chan struct{}
}

func (p *batchSigner) sign(cmd []byte) (number uint64, signature []byte) {
	u := &signRequest{cmd: cmd, done: make(chan struct{})}
	p.mu.Lock()
	p.waiting = append(p.waiting, u)
	if !p.busy {
		p.busy = true
		go p.run()
	}
	p.mu.Unlock()
	<-u.done
	return u.number, u.signature
}

// gatherDelay is how long commands are gathered for one signature under load. Verifying a signature takes a member
// longer than all else that it does for a command.
const gatherDelay = time.Millisecond

// run signs until no command waits.
func (p *batchSigner) run() {
	for many := false; ; {
		if many {
			time.Sleep(gatherDelay)
		}
		p.mu.Lock()
		batch := p.waiting[:min(len(p.waiting), signing.MaxTogether)]
		if len(batch) == 0 {
			p.busy = false
			p.mu.Unlock()
			return
		}
		many = len(batch) > 1
		p.waiting = p.waiting[len(batch):]
		first := p.takeNumbers(uint64(len(batch)), time.Now())
		p.mu.Unlock()
		cmds := make([][]byte, len(batch))
		for i, u := range batch {
			cmds[i] = u.cmd
		}
		for i, s := range signing.SignCommands(p.key, p.cluster, first, cmds) {
			batch[i].number, batch[i].signature = first+uint64(i), s
			close(batch[i].done)
		}
	}
}
