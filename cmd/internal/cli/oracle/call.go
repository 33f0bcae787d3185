package oracle

import (
	"context"
	"fmt"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/oracle"
	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/server/ethrpc"
	"althing/server/oraclenode/client"
	"althing/server/oraclerelay"
)

type callCommand struct {
	Feed string `arg:"" help:"Name of a feed."`
	readerFlags
	targetFlags
	Pull bool `help:"Pass the latest report to the contract's read function, and print it as a payload."`
	outputFlag
}

// A callResult is what a contract has returned.
type callResult struct {
	Feed      string       `json:"feed"`
	Contract  evm.Address  `json:"contract"`
	Value     string       `json:"value"`
	Answer    int64        `json:"answer,string"` // the contract's integer
	Decimals  uint8        `json:"decimals"`
	UpdatedAt time.Time    `json:"updated_at"`
	Payload   ethrpc.Bytes `json:"payload,omitempty"`
}

// Run sends no transaction.
func (k *callCommand) Run(to *terminal.Output) error {
	c, reader, err := k.connect()
	if err != nil {
		return err
	}
	ctx := context.Background()
	node, chainID, err := k.dial(ctx)
	if err != nil {
		return err
	}
	target, err := k.choose(c, chainID)
	if err != nil {
		return err
	}
	var r callResult
	if k.Pull {
		r, err = k.pull(ctx, node, target, reader)
	} else {
		r, err = k.stored(ctx, node, target, c, reader)
	}
	if err != nil {
		return err
	} else if k.Output == "json" {
		return to.JSON(r)
	}
	w := table(to)
	fmt.Fprintf(w, "feed\tcontract\tvalue\ttime\tage\n%s\t%v\t%s\t%s\t%v\n", r.Feed, r.Contract, r.Value,
		r.UpdatedAt.Format(time.RFC3339), age(r.UpdatedAt).Round(time.Second))
	if err = w.Flush(); err == nil && k.Pull {
		_, err = fmt.Fprintf(to.Out, "\npayload: %v\n", r.Payload)
	}
	return err
}

func (k *callCommand) result(contract evm.Address, r evm.Reading, decimals uint8) callResult {
	return callResult{Feed: k.Feed, Contract: contract, Answer: r.Value, Decimals: decimals, UpdatedAt: r.UpdatedAt,
		Value: oracle.Value{Units: r.Value, Decimals: decimals}.String()}
}

// pull runs against the pending state, because the latest block of an idle chain can be long before the report.
func (k *callCommand) pull(ctx context.Context, node *ethrpc.Client, target evm.Target, reader *client.Client) (
	callResult, error) {
	u, err := reader.Update(ctx, target, k.Feed)
	if err != nil {
		return callResult{}, err
	}
	reading, err := oraclerelay.View(ctx, node, target.Address, u.Read(), ethrpc.Pending, evm.DecodeRead)
	r := k.result(target.Address, reading, u.Decimals)
	r.Payload = u.Encode()
	return r, err
}

func (k *callCommand) stored(ctx context.Context, node *ethrpc.Client, target evm.Target, c *feeds.Config,
	reader *client.Client) (callResult, error) {
	decimals, err := k.decimals(ctx, c, reader)
	if err != nil {
		return callResult{}, err
	}
	contract, err := oraclerelay.View(ctx, node, target.Address, evm.Aggregator(k.Feed, decimals), ethrpc.Latest,
		evm.DecodeAddress)
	if err != nil {
		return callResult{}, err
	} else if contract == (evm.Address{}) {
		return callResult{}, fmt.Errorf("the contract has no value of %s yet: run althing oracle relay, or use --pull",
			k.Feed)
	}
	reading, err := oraclerelay.View(ctx, node, contract, evm.LatestRoundData(), ethrpc.Latest, evm.DecodeRoundData)
	return k.result(contract, reading, decimals), err
}

// decimals asks the operators only if the configuration, like a reader's, lacks the feed.
func (k *callCommand) decimals(ctx context.Context, c *feeds.Config, reader *client.Client) (uint8, error) {
	for _, f := range c.Feeds {
		if f.Name == k.Feed {
			return f.Decimals, nil
		}
	}
	documents, err := reader.History(ctx, k.Feed, 1)
	if err != nil {
		return 0, err
	} else if len(documents) == 0 {
		return 0, fmt.Errorf("there is no report of %s: althing oracle status lists the feeds", k.Feed)
	}
	_, fraction, _ := strings.Cut(documents[0].Values[0].Value, ".")
	return uint8(len(fraction)), nil
}
