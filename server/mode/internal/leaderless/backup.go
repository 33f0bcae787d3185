package leaderless

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/process"
	"althing/server/etcd/backup"
	"althing/server/member/deploy"
	"althing/server/node"
)

const (
	// answerElections is how long a member may take to answer a question of a backup, in election timeouts.
	answerElections = 10
	// graceElections is how long a backup waits for a member that it could do without.
	graceElections = 3
	// catchUpElections is how long a backup waits for this member to get the writes of the others.
	catchUpElections = 20
	// maxFrontier bounds a frontier, which the event loop reads again and again. An honest one has at most some hundred
	// bytes for each member.
	maxFrontier = 64 << 10
)

// Peers are the members of a store, as a backup sees them.
type Peers struct {
	Host    *deploy.Host
	Replica *node.LeaderlessReplica
	answer  node.Answerer
}

// NewPeers has answer handle the questions of all members' backups. An empty answer is a failure.
func NewPeers(h *deploy.Host, replica *node.LeaderlessReplica, answer node.Answerer) *Peers {
	replica.AnswerBackup(answer)
	return &Peers{h, replica, answer}
}

// Absences say for each member that takes no part in a backup why not, as the predicate of a sentence.
type Absences map[process.ID]string

// Ask sends a question to some members at once, which may include this one.
func (p *Peers) Ask(ctx context.Context, ids []process.ID, question []byte) (map[process.ID][]byte, Absences) {
	ctx, cancel := context.WithTimeout(ctx, answerElections*p.Host.Election)
	defer cancel()
	answers, absent := make(map[process.ID][]byte), make(Absences)
	var mu sync.Mutex
	var work sync.WaitGroup
	for _, id := range ids {
		work.Go(func() {
			var answer []byte
			var err error
			if id == p.Host.Self.Replica() {
				answer = p.answer(ctx, id, question)
			} else {
				answer, err = p.Replica.AskBackup(ctx, id, question)
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case errors.Is(err, node.ErrUnsupported):
				absent[id] = "runs an earlier release"
			case err != nil || len(answer) == 0:
				absent[id] = "does not answer"
			default:
				answers[id] = answer
			}
		})
	}
	work.Wait()
	return answers, absent
}

// Members returns those that may hold data: the store's group as this member knows it, and all others that have
// started, which may be joining or handing off their data.
func (p *Peers) Members() (all []process.ID, err error) {
	err = p.Replica.Inspect(func(s process.Process) {
		g := s.(process.Store).Group()
		all = slices.Clone(g.Members())
	})
	for _, r := range p.Host.Store.Members() {
		if r.Name != "" {
			all = append(all, process.ID(r.Replica))
		}
	}
	all = append(all, p.Host.Self.Replica())
	slices.Sort(all)
	return slices.Compact(all), err
}

// Describe returns absences as text.
func (p *Peers) Describe(absent Absences) string {
	names, parts := p.Host.Names(), []string(nil)
	for _, id := range slices.Sorted(maps.Keys(absent)) {
		if name, ok := names[id]; ok {
			parts = append(parts, "member "+name+" "+absent[id])
		} else {
			parts = append(parts, fmt.Sprintf("replica %d %s", id, absent[id]))
		}
	}
	return strings.Join(parts, ", ")
}

// Incomplete returns the error of a backup that cannot do without some members, for a reason.
func (p *Peers) Incomplete(absent Absences, reason string) error {
	return fmt.Errorf("%w: %s, and %s: start, upgrade or remove the members that are named, and try again",
		backup.ErrIncomplete, p.Describe(absent), reason)
}

// Wait pauses before the next attempt, and reports whether one that began at a time may go on.
func (p *Peers) Wait(ctx context.Context, began time.Time) bool {
	return p.wait(ctx, began, graceElections)
}

func (p *Peers) wait(ctx context.Context, began time.Time, elections time.Duration) bool {
	h := p.Host
	return h.Since(began) < elections*h.Election && h.Sleep(ctx, h.Heartbeat)
}

// A FullReplica is a process of a store in which every member has all data.
type FullReplica interface {
	Frontier() []byte
	Reached(frontier []byte) bool
}

// AnswerFrontier returns the answerer of a FullReplica, for CatchUp.
func AnswerFrontier(replica *node.LeaderlessReplica) node.Answerer {
	return func(context.Context, process.ID, []byte) []byte {
		c := make(chan []byte, 1)
		if replica.Inspect(func(p process.Process) { c <- p.(FullReplica).Frontier() }) != nil {
			return nil
		}
		return <-c
	}
}

// dropOversized counts the members whose frontiers exceed maxFrontier as absent.
func dropOversized(frontiers map[process.ID][]byte, absent Absences) (map[process.ID][]byte, Absences) {
	for id, frontier := range frontiers {
		if len(frontier) > maxFrontier {
			absent[id] = fmt.Sprintf("sends an invalid answer of %d bytes", len(frontier))
			delete(frontiers, id)
		}
	}
	return frontiers, absent
}

// CatchUp waits until this member's FullReplica has all writes that the others have now, and returns those that did not
// say which they have. It fails if it stays behind more than liars members.
func (p *Peers) CatchUp(ctx context.Context, liars int) (Absences, error) {
	ids, err := p.Members()
	if err != nil {
		return nil, err
	}
	began := p.Host.Clock.Now()
	ahead, absent := dropOversized(p.Ask(ctx, ids, nil))
	for len(absent) > liars && p.Wait(ctx, began) {
		var more map[process.ID][]byte
		more, absent = dropOversized(p.Ask(ctx, slices.Sorted(maps.Keys(absent)), nil))
		maps.Copy(ahead, more)
	}
	for began = p.Host.Clock.Now(); ; {
		if err := p.Replica.Inspect(func(s process.Process) {
			maps.DeleteFunc(ahead, func(_ process.ID, theirs []byte) bool { return s.(FullReplica).Reached(theirs) })
		}); err != nil {
			return nil, err
		}
		patience := time.Duration(catchUpElections)
		if len(ahead) <= liars {
			patience = graceElections
		}
		if len(ahead) == 0 || !p.wait(ctx, began, patience) {
			break
		}
	}
	if len(ahead) <= liars || ctx.Err() != nil {
		return absent, ctx.Err()
	}
	behind := make(Absences)
	for id := range ahead {
		behind[id] = "has writes that this member still lacks"
	}
	return nil, fmt.Errorf("%w: %s: try again, or at another member", backup.ErrIncomplete, p.Describe(behind))
}
