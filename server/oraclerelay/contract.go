package oraclerelay

import (
	"context"
	"fmt"

	"althing/oracle/evm"
	"althing/server/ethrpc"
)

// View calls a function of a contract, and decodes its result.
func View[T any](ctx context.Context, node *ethrpc.Client, contract evm.Address, call []byte, at ethrpc.Tag,
	decode func([]byte) (T, error)) (result T, err error) {
	data, err := node.Call(ctx, contract, call, at)
	if err != nil {
		return result, Explain(err)
	}
	if result, err = decode(data); err != nil {
		err = fmt.Errorf("read %v: %w; althing oracle deploy creates one", contract, err)
	}
	return result, err
}

// advice has the way out of the contract's errors that honest reports can meet.
var advice = map[string]string{
	"StaleReport":    "the contract has a newer report, or this one exceeds its maximum age: see althing oracle status",
	"FutureReport":   "the report is ahead of the chain's time: check the clocks, and that the node is synchronized",
	"ReplayedReport": "another transaction delivers this report",
	"WrongEpoch":     "the contract and the operators are in different epochs: a relay submits the rotation",
	"UnknownSigner":  "the contract has other operators: check the target's address in the configuration",
}

// Explain replaces the error of a reverted call by the name of the contract's error, and a way out.
func Explain(err error) error {
	switch name := evm.ErrorName(ethrpc.Revert(err)); {
	case name == "":
		return err
	case advice[name] == "":
		return fmt.Errorf("the contract reverts with %s", name)
	default:
		return fmt.Errorf("the contract reverts with %s: %s", name, advice[name])
	}
}
