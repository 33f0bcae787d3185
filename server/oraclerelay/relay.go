// Package oraclerelay submits an oracle network's reports to its contract on an EVM chain.
//
// A relay stores nothing. In each step it compares the chain with the operators, and sends what the chain lacks, so a
// restart, a dropped transaction and a reorganization all look alike: the chain is behind. Function plan decides.
package oraclerelay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"althing/oracle/evm"
	"althing/server/ethrpc"
)

// A Job is a part of the contract's state that has ascending versions: a feed with its rounds, or the operator set
// with its epochs.
type Job struct {
	Name       string
	Have, Want uint64 // the versions of the contract, and of the operators
}

// A Source says what the contract lacks.
type Source interface {
	// Jobs returns the state of all jobs at a block. It may return some jobs together with an error.
	Jobs(ctx context.Context, head ethrpc.Block) ([]Job, error)
	// Data returns the call that advances a job, and the version that it delivers.
	Data(ctx context.Context, job string) (data []byte, version uint64, err error)
}

// A Chain is the part of an ethrpc.Client that a relay uses.
type Chain interface {
	Head(context.Context) (ethrpc.Block, error)
	Fees(context.Context, ethrpc.Block) (ethrpc.Fees, error)
	Nonce(context.Context, evm.Address, ethrpc.Tag) (uint64, error)
	Estimate(context.Context, evm.Address, ethrpc.Transaction, ethrpc.Tag) (uint64, error)
	Send(context.Context, ethrpc.Account, ethrpc.Transaction) (ethrpc.Bytes, error)
	Receipt(context.Context, ethrpc.Bytes) (*ethrpc.Receipt, error)
}

// A Relay keeps one contract up to date, and pays from one account.
type Relay struct {
	Chain   Chain
	Source  Source
	Target  evm.Target
	Account ethrpc.Account
	Policy  Policy // its BumpAfter must be positive
	Log     *slog.Logger

	slots map[uint64]*slot
	jobs  map[string]progress
}

// An attempt is a transaction that may have reached the node.
type attempt struct {
	hash    ethrpc.Bytes
	job     string
	version uint64
}

const (
	// maxAttempts bounds the transactions remembered for one nonce. Forgetting one only affects the log and who leads.
	maxAttempts = 32
	// retryTime is the pause of a job whose transaction could not be prepared, so that it does not starve the others.
	retryTime = 2 * time.Second
)

// Step looks at the chain once, and sends what is due. After an error, the next step continues.
func (r *Relay) Step(ctx context.Context, now time.Time) error {
	if r.slots == nil {
		r.slots, r.jobs = map[uint64]*slot{}, map[string]progress{}
	}
	// The nonce is read before the contract, so a transaction that counts as mined has also taken effect.
	nonce, err := r.settle(ctx, now)
	if err != nil {
		return err
	}
	head, err := r.Chain.Head(ctx)
	if err != nil {
		return err
	}
	jobs, failure := r.Source.Jobs(ctx, head)
	if len(jobs) == 0 && failure != nil {
		return failure
	}
	r.observe(jobs, failure == nil, now)
	if err := r.act(ctx, view{now: now, nonce: nonce, slots: r.slots, jobs: r.jobs}, head); err != nil {
		return err
	}
	for _, j := range jobs {
		failure = cmp.Or(failure, r.jobs[j.Name].failure)
	}
	return failure
}

// act plans anew after each transaction, because a job that cannot be prepared leaves its nonce to the next one.
func (r *Relay) act(ctx context.Context, v view, head ethrpc.Block) (err error) {
	if len(plan(v, r.Policy)) == 0 {
		return nil
	}
	if v.market, err = r.Chain.Fees(ctx, head); err != nil {
		return err
	}
	for steps := plan(v, r.Policy); len(steps) > 0; steps = plan(v, r.Policy) {
		tx, a, err := r.prepare(ctx, steps[0], head)
		if p, ok := r.jobs[steps[0].job]; ok {
			if p.failure = nil; err != nil {
				p.retry, p.failure = v.now.Add(retryTime), fmt.Errorf("%s: %w", steps[0].job, Explain(err))
			}
			r.jobs[steps[0].job] = p
		} else if err != nil {
			return err
		}
		if err == nil {
			if sent, err := r.send(ctx, tx, a, v.now); !sent {
				return err
			}
		}
	}
	return nil
}

// CaughtUp reports whether the contract has reached what the operators had when the relay first saw each job.
func (r *Relay) CaughtUp() bool {
	for _, p := range r.jobs {
		if p.have < p.first {
			return false
		}
	}
	return true
}

// observe updates the progress of the jobs. If they are all, it forgets the others.
func (r *Relay) observe(jobs []Job, all bool, now time.Time) {
	before := r.jobs
	if all {
		r.jobs = make(map[string]progress, len(jobs))
	}
	for _, j := range jobs {
		p, known := before[j.Name]
		if !known {
			p.mine, p.first = j.Have, j.Want
		} else if j.Have < p.have {
			r.Log.Warn("a reorganization removed an update", "job", j.Name, "from", p.have, "to", j.Have)
		}
		r.jobs[j.Name] = p.observe(j, now)
	}
}

// settle frees the slots that are mined, adopts the account's unknown transactions, and returns the first open nonce.
func (r *Relay) settle(ctx context.Context, now time.Time) (uint64, error) {
	pending, err := r.Chain.Nonce(ctx, r.Account.Address, ethrpc.Pending)
	if err != nil {
		return 0, err
	}
	mined, err := r.Chain.Nonce(ctx, r.Account.Address, ethrpc.Latest)
	if err != nil {
		return 0, err
	}
	for _, nonce := range slices.Sorted(maps.Keys(r.slots)) {
		if nonce < mined {
			if err := r.conclude(ctx, nonce); err != nil {
				return 0, err
			}
			delete(r.slots, nonce)
		}
	}
	for nonce := mined; nonce < min(pending, mined+maxInFlight); nonce++ {
		if r.slots[nonce] == nil {
			r.Log.Info("the account has a pending transaction: waiting for it", "nonce", nonce)
			r.slots[nonce] = &slot{foreign: true, since: now}
		}
	}
	return mined, nil
}

// conclude finds out which transaction has used a nonce.
func (r *Relay) conclude(ctx context.Context, nonce uint64) error {
	for _, a := range slices.Backward(r.slots[nonce].attempts) {
		receipt, err := r.Chain.Receipt(ctx, a.hash)
		if _, refused := errors.AsType[*ethrpc.Error](err); err != nil && !refused {
			return err
		} else if err != nil || receipt == nil { // A node may refuse a hash that it has not indexed.
			continue
		}
		log := r.Log.With("nonce", nonce, "tx", a.hash.String(), "block", uint64(receipt.BlockNumber),
			"gas", uint64(receipt.GasUsed))
		if p := r.jobs[a.job]; a.job == "" {
			log.Info("cancelled")
		} else if receipt.Status == 1 {
			p.mine = max(p.mine, a.version)
			r.jobs[a.job] = p
			log.Info("delivered", "job", a.job, "version", a.version)
		} else {
			log.Warn("reverted: another relay was first, or the report expired", "job", a.job, "version", a.version)
		}
		return nil
	}
	r.Log.Info("a transaction that this process did not send has used the nonce", "nonce", nonce)
	return nil
}

// prepare returns the transaction of a step. A replacement carries the newest report if it can, or else the old one.
func (r *Relay) prepare(ctx context.Context, s step, head ethrpc.Block) (
	tx ethrpc.Transaction, a attempt, err error) {
	old := r.slots[s.nonce]
	tx = ethrpc.Transaction{ChainID: r.Target.ChainID, Nonce: s.nonce, Fees: s.fees, Legacy: head.BaseFee == nil,
		To: &r.Account.Address}
	// A node that still has the old transaction would refuse another at the same fees. One that dropped it takes it.
	if old != nil && !old.foreign && s.fees == old.tx.Fees {
		r.Log.Warn("the fee has reached its limit: raise --max-fee, or wait for lower prices", "nonce", s.nonce)
		return old.tx, attempt{job: old.job, version: old.version}, nil
	}
	if a.job = s.job; s.job != "" {
		tx.To = &r.Target.Address
		tx.Data, a.version, err = r.Source.Data(ctx, s.job)
	}
	if err == nil {
		tx.Gas, err = r.estimate(ctx, tx, old != nil)
	}
	if err != nil && s.job != "" && old != nil && old.job == s.job {
		tx.Data, tx.Gas = old.tx.Data, old.tx.Gas
		return tx, attempt{job: old.job, version: old.version}, nil
	}
	return tx, a, err
}

// estimate returns a gas limit, or an error if the transaction would revert. The pending state shows what other relays
// have sent. It cannot judge a replacement, because it contains the transaction that is to be replaced.
func (r *Relay) estimate(ctx context.Context, tx ethrpc.Transaction, replacement bool) (uint64, error) {
	gas, err := r.Chain.Estimate(ctx, r.Account.Address, tx, ethrpc.Latest)
	if !replacement {
		pending, refusal := r.Chain.Estimate(ctx, r.Account.Address, tx, ethrpc.Pending)
		if refusal == nil || ethrpc.Says(refusal, "revert") { // Otherwise the node may have no pending state.
			gas, err = max(gas, pending), refusal
		}
	}
	return gas + gas/4, err
}

// send broadcasts a transaction, and reports whether the node has it.
func (r *Relay) send(ctx context.Context, tx ethrpc.Transaction, a attempt, now time.Time) (sent bool, err error) {
	old := r.slots[tx.Nonce]
	s := &slot{job: a.job, version: a.version, tx: tx, since: now}
	if old != nil {
		s.attempts = old.attempts[max(0, len(old.attempts)-maxAttempts+1):]
	}
	a.hash, err = r.Chain.Send(ctx, r.Account, tx)
	_, refused := errors.AsType[*ethrpc.Error](err)
	switch {
	case ethrpc.Says(err, "already known", "alreadyknown", "already imported", "known transaction"):
		err = nil
	case ethrpc.Says(err, "nonce too low", "oldnonce"):
		return false, nil // It was mined since this step began.
	case ethrpc.Says(err, "underpriced", "replacementnotallowed") && old == nil:
		r.slots[tx.Nonce] = &slot{foreign: true, tx: tx, since: now}
		return false, fmt.Errorf("nonce %d is taken, or needs a higher fee: %w", tx.Nonce, err)
	case ethrpc.Says(err, "underpriced", "replacementnotallowed") && tx.Fees != old.tx.Fees:
		old.tx.Fees = tx.Fees // The next step offers more at once.
		return false, nil
	case ethrpc.Says(err, "insufficient funds", "insufficientfunds"):
		return false, fmt.Errorf("the account cannot pay: send ether to %v: %w", r.Account.Address, err)
	case ethrpc.Says(err, "underpriced", "base fee"):
		return false, fmt.Errorf("%w: raise --max-fee, or wait for lower prices", err)
	case refused:
		return false, err
	}
	// After an error of the network the node may have the transaction, so the slot counts as used.
	if a.hash != nil {
		s.attempts = append(s.attempts, a)
	}
	r.slots[tx.Nonce] = s
	if err == nil {
		verb := "sent"
		if old != nil && old.tx.Fees == tx.Fees {
			verb = "sent again"
		} else if old != nil {
			verb = "replaced a transaction that was not mined"
		}
		r.Log.Info(verb, "job", cmp.Or(a.job, "cancellation"), "version", a.version, "nonce", tx.Nonce,
			"tx", a.hash.String(), "max_fee_gwei", float64(tx.Max)/1e9, "tip_gwei", float64(tx.Tip)/1e9)
	}
	return err == nil, err
}
