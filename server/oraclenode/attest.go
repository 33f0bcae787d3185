package oraclenode

import (
	"net/http"
	"slices"
	"strconv"
	"sync"

	"althing/oracle"
	"althing/oracle/evm"
	"althing/oracle/rotation"
	"althing/server/oraclenode/client"
)

// maxAttestations bounds the signatures that are cached, at 200 bytes each.
const maxAttestations = 4096

// An attester signs reports for contracts. Anybody may ask, so it signs one at a time, and each only once.
type attester struct {
	*operator
	queue func(handler) handler

	mu     sync.Mutex
	signed map[attestationKey]client.Attestation
}

type attestationKey struct {
	target evm.Target
	round  uint64
}

// get signs a report for a contract. It signs only reports that a quorum has certified, and only for the
// configured targets, so the signature needs no state: there is nothing else that it could be asked to sign.
func (a *attester) get(r *http.Request) (any, error) {
	c := a.config()
	var address evm.Address
	chain, badChain := strconv.ParseUint(r.PathValue("chain"), 10, 64)
	round, badRound := strconv.ParseUint(r.PathValue("round"), 10, 63)
	if badChain != nil || badRound != nil || address.UnmarshalText([]byte(r.PathValue("address"))) != nil {
		return nil, refuse(http.StatusBadRequest, "expected /v1/evm/CHAIN_ID/CONTRACT_ADDRESS/ROUND")
	}
	i := slices.IndexFunc(c.Targets, func(t evm.Target) bool { return t.ChainID == chain && t.Address == address })
	if i < 0 {
		return nil, refuse(http.StatusNotFound, "the contract %s on chain %d is not among this operator's targets: "+
			"add it to the configuration, and reload that", address, chain)
	}
	key := attestationKey{c.Targets[i], round}
	if signed, ok := a.find(key); ok {
		return signed, nil
	}
	return a.queue(func(*http.Request) (any, error) {
		report, err := a.report(round)
		if err != nil {
			return nil, err
		}
		epoch := c.Set().Epoch
		digest := key.target.ReportDigest(epoch, round, evm.NewTree(report.Entries).Root())
		signed := client.Attestation{Epoch: epoch, Signature: evm.OperatorKey(a.Key).Sign(digest)}
		a.remember(key, signed)
		return signed, nil
	})(r)
}

func (a *attester) find(key attestationKey) (client.Attestation, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	signed, ok := a.signed[key]
	return signed, ok
}

func (a *attester) remember(key attestationKey, signed client.Attestation) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.signed == nil || len(a.signed) >= maxAttestations {
		a.signed = map[attestationKey]client.Attestation{}
	}
	a.signed[key] = signed
}

// report returns the report of a round. The latest one of a feed may not be in the history yet, or any more.
func (o *operator) report(round uint64) (*oracle.Report, error) {
	for _, r := range o.reports.all() {
		if r != nil && r.Round == round {
			return r, nil
		}
	}
	reports, err := o.history.before(round+1, "", 1)
	if err != nil {
		return nil, err
	}
	if len(reports) == 0 || reports[0].Round != round {
		return nil, refuse(http.StatusNotFound, "this operator has no report of round %d", round)
	}
	return reports[0], nil
}

func (o *operator) getRotations(*http.Request) (any, error) {
	return append([]*rotation.Rotation{}, o.config().Rotations...), nil
}
