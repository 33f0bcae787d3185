package oraclenode

import (
	"net/http"
	"slices"
	"strconv"

	"althing/oracle"
	"althing/oracle/evm"
	"althing/oracle/rotation"
	"althing/server/oraclenode/client"
)

// getAttestation signs a report for a contract. It signs only reports that a quorum has certified, and only for the
// configured targets, so the signature needs no state: there is nothing else that it could be asked to sign.
func (o *operator) getAttestation(r *http.Request) (any, error) {
	c := o.config()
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
	report, err := o.report(round)
	if err != nil {
		return nil, err
	}
	digest := c.Targets[i].ReportDigest(c.Set().Epoch, round, evm.NewTree(report.Entries).Root())
	return client.Attestation{Epoch: c.Set().Epoch, Signature: evm.OperatorKey(o.Key).Sign(digest)}, nil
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
