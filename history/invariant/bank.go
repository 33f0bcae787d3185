package invariant

import (
	"fmt"
	"maps"
	"slices"

	"althing/history"
)

// Banks checks a history of the model Bank for Conservation, NoOverdraft or Durable.
//
// The total is that of the acknowledged init, and only reads that follow the init are checked: a read of no accounts
// at all is a snapshot from before it. Without an init, as in Jepsen's histories, the total is that of the first read.
//
// Durable needs an init. It bounds each account separately, so many transfers of unknown outcome can hide a lost one.
func Banks(ops []Op, g Guarantee) Report {
	var unbalanced, overdrawn violations
	undecided, reads := Report{Verdict: history.OK}, 0
	for _, object := range byKey(ops) {
		first, r := reference(ops, object)
		if r.Verdict == history.OK && g == Durable {
			r = finalBalances(ops, object, first)
		}
		if r.Verdict == history.Illegal {
			return r
		}
		if r.Verdict == history.Unknown {
			undecided = r
		}
		if r.Verdict == history.Unknown || g == Durable {
			continue
		}
		want := total(&ops[first])
		for _, i := range object {
			o := &ops[i]
			beforeInit := ops[first].F == "init" && (o.Call <= ops[first].Return || len(o.Balances) == 0)
			if o.F != "read" || o.Outcome != history.Done || beforeInit {
				continue
			}
			if reads++; total(o) != want {
				unbalanced.add(i, []int32{first, i}, "the total is %d, and was %d", total(o), want)
			}
			if g == NoOverdraft && slices.ContainsFunc(slices.Collect(maps.Values(o.Balances)), negative) {
				overdrawn.add(i, []int32{i}, "a balance is negative")
			}
		}
	}
	switch {
	case unbalanced.Verdict == history.Illegal:
		return unbalanced.report(reads, "reads saw a wrong total of all accounts")
	case overdrawn.Verdict == history.Illegal:
		return overdrawn.report(reads, "reads saw a negative balance")
	case g != Durable && undecided.Verdict == history.OK && reads == 0 && len(ops) > 0:
		return unknown("no read succeeded after the init")
	}
	return undecided
}

func negative(n int64) bool { return n < 0 }

func total(o *Op) (sum int64) {
	for _, balance := range o.Balances {
		sum += balance
	}
	return sum
}

// reference returns the operation that defines a bank's total.
func reference(ops []Op, object []int32) (int32, Report) {
	key := ops[object[0]].Key
	inits := slices.DeleteFunc(slices.Clone(object), func(i int32) bool { return ops[i].F != "init" })
	if slices.ContainsFunc(inits, func(i int32) bool { return !maps.Equal(ops[i].Balances, ops[inits[0]].Balances) }) {
		return 0, unknown("bank %q is initialized with different balances", key)
	}
	candidates, f := inits, "init"
	if len(inits) == 0 {
		candidates, f = object, "read"
	}
	for _, i := range candidates {
		if ops[i].F == f && ops[i].Outcome == history.Done {
			return i, Report{Verdict: history.OK}
		}
	}
	return 0, unknown("bank %q has no successful %s", key, f)
}

// finalBalances checks each account as a counter.
func finalBalances(ops []Op, object []int32, init int32) Report {
	key, accounts := ops[init].Key, map[string]*bounds{}
	add := func(account string, o *Op, amount int64) {
		if accounts[account] == nil {
			accounts[account] = new(bounds)
		}
		accounts[account].add(o, amount)
	}
	if ops[init].F != "init" {
		return unknown("bank %q has no init, so its first balances are unknown", key)
	}
	for account, balance := range ops[init].Balances {
		add(account, &ops[init], balance)
	}
	for _, i := range object {
		switch o := &ops[i]; {
		case o.F == "init" && i != init:
			return unknown("bank %q has a second init, which may have undone transfers", key)
		case o.F == "transfer":
			add(o.From, o, -o.Amount)
			add(o.To, o, o.Amount)
		}
	}
	read, final := finalRead(ops, object)
	if !final {
		return noFinalRead(key)
	}
	for account := range ops[read].Balances {
		add(account, &ops[init], 0)
	}
	for _, account := range slices.Sorted(maps.Keys(accounts)) {
		accounts[account].sum()
		balance := ops[read].Balances[account]
		if low, high := accounts[account].during(&ops[read]); balance < low || balance > high {
			return wrongFinalValue(read, fmt.Sprintf("account %s", account), balance, low, high)
		}
	}
	return Report{Verdict: history.OK}
}
