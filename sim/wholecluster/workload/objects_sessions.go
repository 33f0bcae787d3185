package workload

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/server/objects"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// What the checks of Redis keys with a deadline have seen.
const (
	ExtendedKey   = "deadline extended in time"
	RecreatedKey  = "expired key written again"
	ReclaimedKeys = "expired keys reclaimed"
)

// transact sends commands in a transaction, and returns the flattened reply to EXEC.
func (p *redisPool) transact(ctx context.Context, m *rig.Machine, commands ...[]any) ([]string, error) {
	return p.with(ctx, m, func(c *redisConn) (reply []string, err error) {
		all := slices.Concat([][]any{{"MULTI"}}, commands, [][]any{{"EXEC"}})
		var b []byte
		for _, command := range all {
			b = appendRedisCommand(b, command)
		}
		err = c.send(ctx, b)
		for i := 0; i < len(all) && err == nil; i++ {
			reply, err = c.receive(nil)
		}
		return reply, err
	})
}

// twin returns the element that a transaction adds and removes together with e.
func twin(e int) string { return fmt.Sprint(e, "'") }

// pairs returns the elements of a set, each of which must be there with its twin.
func pairs(key string, members []string) ([]int, error) {
	for _, member := range members {
		first := strings.TrimSuffix(member, "'")
		if !slices.Contains(members, first) || !slices.Contains(members, first+"'") {
			return nil, fmt.Errorf("%w: %s shows half of a transaction: %q", errCorrupt, key, members)
		}
	}
	return parseElements(slices.DeleteFunc(members, func(m string) bool { return strings.HasSuffix(m, "'") }))
}

// transactions returns the encoding that adds and removes two members of a set with two commands of a transaction. The
// key has a deadline that no clock reaches.
func (p *redisPool) transactions() *encoding {
	const century = 100 * 365 * 24 * 3600 // seconds
	e := p.encoding("transaction", 4, nil, nil, onKey("SMEMBERS"), pairs)
	write := func(command string) func(context.Context, *rig.Machine, *document, int) error {
		return func(ctx context.Context, m *rig.Machine, d *document, e int) error {
			_, err := p.transact(ctx, m, []any{command, d.key, e}, []any{"EXPIRE", d.key, century},
				[]any{command, d.key, twin(e)})
			return err
		}
	}
	e.add, e.remove, e.timed = write("SADD"), write("SREM"), true
	return e
}

// lasting returns the encoding of a string whose deadline is after the end of the run, but within reach of a clock
// jump. A member with such a clock may hide the key, and must not have it reclaimed.
func (p *redisPool) lasting() *encoding {
	set := func(key string, _ int) []any {
		return []any{"SET", key, payloadOf(key), "EXAT", time.Now().Add(p.cluster.MaxOffset / 3).Unix()}
	}
	e := p.encoding("lasting string", 1, set, nil, onKey("GET"), payloads)
	e.strict, e.disks, e.timed = false, 2, true
	return e
}

// A session is a Redis key that has expired, with the elements that it was given afterwards.
type session struct {
	key  string
	left []int
}

// expireSession creates a set with a deadline in a transaction, and may extend it at another member. After the
// deadline, a new element must be alone in the set, and have no deadline.
func (o *Objects) expireSession(ctx context.Context, key string, bound *skewBound, r *rng.Source) {
	send := func(commands ...[]any) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, o.cluster.RequestTimeout())
		defer cancel()
		m := o.cluster.Pick(r)
		reply, err := o.redis.transact(ctx, m, commands...)
		fmt.Fprintf(o.history, "%s %v at %s: %q: %v\n", time.Now().UTC().Format("15:04:05.000"), commands, m, reply,
			err)
		return reply, err
	}
	ttl, sent := time.Duration(1+r.Below(2))*time.Second, time.Now()
	if _, err := send([]any{"SADD", key, 0}, []any{"PEXPIRE", key, ttl.Milliseconds()},
		[]any{"SADD", key, twin(0)}); err != nil {
		return
	}
	if r.Below(2) == 0 {
		first := sent.Add(ttl)
		ttl, sent = 2*ttl, time.Now()
		reply, err := send([]any{"PEXPIRE", key, ttl.Milliseconds()})
		if skew, ok := bound.now(); err != nil || !ok || !time.Now().Before(first.Add(-2*skew)) {
			return
		} else if !slices.Equal(reply, []string{"1"}) {
			o.cluster.Failf("%s cannot be extended before its deadline: %q", key, reply)
		}
		o.cluster.Reach(ExtendedKey)
	}
	if !o.watchExpiry(ctx, key, sent.Add(ttl), time.Now().Add(ttl), bound, r, func() (bool, error) {
		members, err := send([]any{"SMEMBERS", key})
		if _, torn := pairs(key, members); torn != nil {
			o.cluster.Failf("%v", torn)
		}
		return len(members) > 0, err
	}) {
		return
	}
	expired := session{key: key}
	if r.Below(2) == 0 { // Outside a transaction, the member need not read first.
		request, cancel := context.WithTimeout(ctx, o.cluster.RequestTimeout())
		defer cancel()
		_, err := o.redis.do(request, o.cluster.Pick(r), "SADD", key, 1, twin(1))
		if _, ok := bound.now(); err != nil || !ok {
			return
		}
		expired.left = []int{1}
		o.cluster.Reach(RecreatedKey)
	}
	o.sessions = append(o.sessions, expired)
}

// sessionsStayExpired returns an error if an expired set is back after all faults, or has taken a later element along.
func (o *Objects) sessionsStayExpired(ctx context.Context) error {
	machines := o.cluster.Machines()
	for i, s := range o.sessions {
		if err := o.cluster.Retry(ctx, func(ctx context.Context) error {
			members, err := o.redis.do(ctx, machines[i%len(machines)], "SMEMBERS", s.key)
			if err != nil {
				return err
			}
			if got, err := pairs(s.key, members); err != nil || !slices.Equal(got, s.left) {
				return fmt.Errorf("it has %q instead of the elements %v", members, s.left)
			}
			return nil
		}); err != nil {
			return fmt.Errorf("the expired key %s: %w", s.key, err)
		}
	}
	return nil
}

var reclaimedTotal = regexp.MustCompile(`(?m)^althing_objects_reclaimed_total (\d+)$`)

// reclaimed returns how many keys the running members have reclaimed.
func (o *Objects) reclaimed(ctx context.Context) (total int, err error) {
	for _, m := range o.cluster.Machines() {
		page, err := o.cluster.Get(ctx, m.MetricsURL()+"/metrics")
		if err != nil {
			return 0, err
		}
		if match := reclaimedTotal.FindSubmatch(page); match != nil {
			n, _ := strconv.Atoi(string(match[1])) // It has only digits.
			total += n
		}
	}
	return total, nil
}

// awaitReclaim lets keys expire in a healthy cluster. They must be reclaimed without a read, what has expired under
// faults must stay expired, and nothing else may go. Idle minutes are costly, so most runs skip it.
func (o *Objects) awaitReclaim(ctx context.Context, r *rng.Source) error {
	const keys = 50
	if r.Below(4) != 0 {
		return nil
	}
	before, err := o.reclaimed(ctx)
	for i := 0; i < keys && err == nil; i++ {
		err = o.cluster.Retry(ctx, func(ctx context.Context) error {
			_, err := o.redis.do(ctx, o.cluster.Pick(r), "SET", fmt.Sprint("brief", i), "value", "PX", 1)
			return err
		})
	}
	if err != nil {
		return err
	}
	patience := context.WithoutCancel(ctx) // The grace period is longer than the time for a check.
	for began, n := time.Now(), before; n < before+keys; {
		if time.Since(began) > 3*objects.ReclaimGrace {
			return fmt.Errorf("only %d of %d expired keys are reclaimed after %v", n-before, keys, time.Since(began))
		}
		rig.Sleep(patience, 5*time.Second)
		if n, err = o.reclaimed(patience); err != nil {
			return err
		}
	}
	o.cluster.Reach(ReclaimedKeys)
	patience, cancel := context.WithTimeout(patience, o.cluster.Patience)
	defer cancel()
	live := slices.DeleteFunc(slices.Clone(o.documents), func(d *document) bool { return !d.timed })
	return errors.Join(o.stillExpired(patience), o.sessionsStayExpired(patience), o.verify(patience, live))
}
