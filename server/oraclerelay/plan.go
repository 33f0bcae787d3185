package oraclerelay

import (
	"cmp"
	"slices"
	"time"

	"althing/server/ethrpc"
)

// maxInFlight bounds the unmined transactions. It is what go-ethereum's pool guarantees to each account.
const maxInFlight = 16

// A Policy says how long a relay waits, and how much it pays.
type Policy struct {
	MaxFee    uint64        // in wei per gas
	BumpAfter time.Duration // an unmined transaction is replaced after this time
	Takeover  time.Duration // a job that another relay served last is left to it for this time
}

// A progress is what a relay remembers of one job.
type progress struct {
	have    uint64    // the version on the chain
	first   uint64    // the operators' version when the relay first saw the job
	mine    uint64    // the last version that this relay delivered, or the one that it found at its start
	behind  time.Time // since when the chain has lacked the version owed; zero if it has the newest
	owed    uint64    // the operators' version at that time
	retry   time.Time // the job's transaction could not be prepared, and is not tried again before this time
	failure error     // why; nil once it is prepared, or no longer needed
}

// observe returns the progress after a look at the chain and the operators.
func (p progress) observe(j Job, now time.Time) progress {
	if j.Want <= j.Have {
		p.behind, p.failure = time.Time{}, nil
	} else if p.behind.IsZero() || j.Have >= p.owed { // Old reports, which anybody can submit, do not count.
		p.behind, p.owed = now, j.Want
	}
	p.have = j.Have
	return p
}

// due reports whether this relay should deliver the job. Of several relays, the one whose transaction succeeded last
// continues, and the others wait for it to fail.
func (p progress) due(policy Policy, now time.Time) bool {
	return !p.behind.IsZero() && !now.Before(p.retry) && (p.have <= p.mine || now.Sub(p.behind) >= policy.Takeover)
}

// A slot is a nonce that is in use but not mined.
type slot struct {
	job      string             // "" for a cancellation
	version  uint64             // that tx delivers
	foreign  bool               // the node has a transaction that this process did not send
	tx       ethrpc.Transaction // the last one offered
	since    time.Time          // of that offer
	attempts []attempt          // any of them may be mined
}

// A step is a transaction to send. Without a job it cancels: it uses up the nonce at the least cost.
type step struct {
	nonce uint64
	job   string
	fees  ethrpc.Fees
}

// A view is everything on which a plan depends.
type view struct {
	now    time.Time
	nonce  uint64 // the account's first nonce that is not mined
	market ethrpc.Fees
	slots  map[uint64]*slot
	jobs   map[string]progress
}

// plan returns the transactions to send, by ascending nonce.
func plan(v view, policy Policy) (steps []step) {
	waiting, end := v.waiting(policy), v.nonce
	next := func() (job string) {
		if len(waiting) > 0 {
			job, waiting = waiting[0], waiting[1:]
		}
		return job
	}
	for nonce := range v.slots {
		end = max(end, nonce+1)
	}
	for nonce := v.nonce; nonce < v.nonce+maxInFlight && (nonce < end || len(waiting) > 0); nonce++ {
		switch s := v.slots[nonce]; {
		case s == nil: // Below end this is a gap, which blocks the later nonces until it is filled.
			steps = append(steps, step{nonce, next(), v.market.Capped(policy.MaxFee)})
		case v.now.Sub(s.since) < policy.BumpAfter:
			if s.foreign {
				return steps // It may deliver what is waiting.
			}
		case !v.jobs[s.job].behind.IsZero():
			steps = append(steps, step{nonce, s.job, bump(s.tx.Fees, v.market, policy.MaxFee)})
		default:
			steps = append(steps, step{nonce, next(), bump(s.tx.Fees, v.market, policy.MaxFee)})
		}
	}
	return steps
}

// waiting returns the due jobs that have no transaction, the one that has waited longest first.
func (v view) waiting(policy Policy) (jobs []string) {
	sent := map[string]bool{}
	for _, s := range v.slots {
		sent[s.job] = true
	}
	for name, p := range v.jobs {
		if !sent[name] && p.due(policy, v.now) {
			jobs = append(jobs, name)
		}
	}
	slices.SortFunc(jobs, func(a, b string) int {
		return cmp.Or(v.jobs[a].behind.Compare(v.jobs[b].behind), cmp.Compare(a, b))
	})
	return jobs
}

// bump returns the fees of a replacement: a quarter more, or the market's if those are higher. Nodes require a tenth
// more of both fees. If the limit does not allow that, bump returns the old fees.
func bump(old, market ethrpc.Fees, limit uint64) ethrpc.Fees {
	f := ethrpc.Fees{Max: max(old.Max+old.Max/4+1, market.Max), Tip: max(old.Tip+old.Tip/4+1, market.Tip)}.Capped(limit)
	if f.Max <= old.Max+old.Max/10 || f.Tip <= old.Tip+old.Tip/10 {
		return old
	}
	return f
}
