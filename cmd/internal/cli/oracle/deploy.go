package oracle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/server/ethrpc"
	"althing/server/oraclenode/client"
	"althing/server/oraclerelay"
)

type deployCommand struct {
	networkFlags
	chainFlags
	payerFlags
	Name   string         `placeholder:"NAME" help:"Name of the new target (default: chain-ID)."`
	MaxAge *time.Duration `placeholder:"TIME"`
	Write  bool           `help:"Add the target to the configuration. That of althing oracle up always gets it."`
	Wait   time.Duration  `default:"5m" help:"Time to wait for the transaction."`
}

// FlagHelp implements terminal.FlagHelper.
func (deployCommand) FlagHelp() map[string]string {
	return map[string]string{
		"max-age": "The contract refuses older reports (default: the longest heartbeat, f+2 periods and 5 minutes).",
	}
}

// inclusionTime is what the default maximum age allows for a relay to take over and for its transaction to be mined.
const inclusionTime = 5 * time.Minute

// followTimeout bounds the wait for the operators, who need not be running yet.
const followTimeout = 5 * time.Second

// Run creates the contract, and prints or writes its target.
func (d *deployCommand) Run(to *terminal.Output) error {
	c, err := d.network()
	if err != nil {
		return err
	}
	// The file may be of operators who have handed over since, and must not get a contract.
	if reader, err := client.New(c, followTimeout); err == nil {
		c = d.follow(context.Background(), reader).Config()
	}
	if c = c.Follow(); len(c.Signers) != c.Network.Size() {
		return badFile(d.Config, "not every operator has an evm address: add what althing oracle address "+
			"--data-dir DIR prints for each")
	} else if d.Wait <= 0 {
		return terminal.Wrong("wait", d.Wait, "expected more than 0")
	}
	maxAge, err := d.maxAge(c)
	if err != nil {
		return err
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	node, chainID, err := d.dial(ctx)
	if err != nil {
		return err
	}
	target := evm.Target{Name: d.Name, ChainID: chainID}
	if d.Name == "" {
		target.Name = freeName(c.Targets, chainID)
	} else if _, err := d.extended(evm.Target{Name: d.Name, ChainID: chainID, Address: evm.Address{1}}); err != nil {
		return terminal.Wrong("name", d.Name, "%v", err)
	}
	tx := ethrpc.Transaction{ChainID: chainID, Data: evm.Deployment(c.Epoch, c.Set().Signers(), maxAge)}
	if target.Address, err = d.create(ctx, node, tx, to); err != nil {
		return err
	}
	fmt.Fprintf(to.Out, "Deployed the contract at %v on chain %d, for the %d operators of epoch %d, and reports up "+
		"to %v old.\n", target.Address, chainID, len(c.Signers), c.Epoch, maxAge)
	return d.record(c, target, to)
}

func (d *deployCommand) maxAge(c *feeds.Config) (time.Duration, error) {
	if d.MaxAge != nil && *d.MaxAge < time.Second {
		return 0, terminal.Wrong("max-age", *d.MaxAge, "expected at least 1s")
	} else if d.MaxAge != nil {
		return *d.MaxAge, nil
	} else if len(c.Feeds) == 0 {
		return 0, badFile(d.Config, "it has no feeds: set --max-age to more than their longest heartbeat")
	}
	var longest time.Duration
	for _, f := range c.Feeds {
		longest = max(longest, f.Heartbeat)
	}
	return longest + time.Duration(c.Network.Faults()+2)*c.Period + inclusionTime, nil
}

func freeName(targets []evm.Target, chainID uint64) string {
	name := fmt.Sprintf("chain-%d", chainID)
	for i := 2; slices.ContainsFunc(targets, func(t evm.Target) bool { return t.Name == name }); i++ {
		name = fmt.Sprintf("chain-%d-%d", chainID, i)
	}
	return name
}

// create sends the transaction, and waits for the contract's address.
func (d *deployCommand) create(ctx context.Context, node *ethrpc.Client, tx ethrpc.Transaction,
	to *terminal.Output) (contract evm.Address, err error) {
	limit, err := d.feeLimit()
	if err != nil {
		return contract, err
	}
	payer, err := d.account(ctx, node)
	if err != nil {
		return contract, err
	}
	if tx, err = node.Complete(ctx, payer.Address, tx, limit); err != nil {
		return contract, fmt.Errorf("deploy from %v: %w", payer.Address, oraclerelay.Explain(err))
	}
	hash, err := node.Send(ctx, payer, tx)
	if _, refused := errors.AsType[*ethrpc.Error](err); refused || hash == nil {
		return contract, fmt.Errorf("deploy from %v: %w: check its balance, and --max-fee", payer.Address, err)
	}
	fmt.Fprintf(to.Err, "Waiting for transaction %v from %v…\n", hash, payer.Address)
	ctx, cancel := context.WithTimeout(ctx, d.Wait)
	defer cancel()
	receipt, err := node.Await(ctx, hash)
	if err != nil {
		return contract, fmt.Errorf("transaction %v is not mined yet, but may still be: look it up before you deploy "+
			"again: %w", hash, err)
	} else if receipt.Status != 1 || len(receipt.ContractAddress) != len(contract) {
		return contract, fmt.Errorf("transaction %v has failed in block %d", hash, receipt.BlockNumber)
	}
	return evm.Address(receipt.ContractAddress), nil
}

// record adds the target to the configuration, or prints what to add.
func (d *deployCommand) record(c *feeds.Config, target evm.Target, to *terminal.Output) error {
	for _, t := range c.Targets { // A development chain that was reset gives out the same address again.
		if t.ChainID == target.ChainID && t.Address == target.Address {
			_, err := fmt.Fprintf(to.Out, "%s already has it as target %s.\n", d.Config, t.Name)
			return err
		}
	}
	lines := "targets:\n" + targetLines(target, "  ")
	_, err := os.Stat(filepath.Join(filepath.Dir(d.Config), "o1", keyName))
	if ofUp := err == nil && c.Network.Name() == "example"; !d.Write && !ofUp {
		_, err := fmt.Fprintf(to.Out, "Add this to the configuration of each operator and relay:\n\n%s", lines)
		return err
	}
	text, err := d.extended(target)
	if err == nil {
		err = os.WriteFile(d.Config, text, 0o644)
	}
	if err != nil {
		return fmt.Errorf("add the target to %s: %w; add it yourself:\n\n%s", d.Config, err, lines)
	}
	_, err = fmt.Fprintf(to.Out, "Added to %s:\n\n%s\nalthing oracle relay submits the reports.\n", d.Config, lines)
	return err
}

// extended returns the text of the configuration with one more target.
func (d *deployCommand) extended(target evm.Target) ([]byte, error) {
	text, err := textfile.ReadFile(d.Config, feeds.MaxFileBytes)
	if err != nil {
		return nil, err
	}
	text = []byte(withTarget(string(text), target))
	_, err = feeds.Parse(text)
	return text, err
}

// firstTarget matches the key of the targets up to its first item. The group is that item's indentation.
var firstTarget = regexp.MustCompile(`(?m)^targets:(?:[ \t\r]*(?:#.*)?\n)+( *)-`)

// withTarget edits the text instead of encoding it anew, which keeps its comments and its layout.
func withTarget(text string, t evm.Target) string {
	if at := firstTarget.FindStringSubmatchIndex(text); at != nil {
		return text[:at[2]] + targetLines(t, text[at[2]:at[3]]) + text[at[2]:]
	}
	return strings.TrimRight(text, "\n") + "\n\ntargets:\n" + targetLines(t, "  ")
}

func targetLines(t evm.Target, indent string) string {
	return fmt.Sprintf("%[1]s- name: %[2]q\n%[1]s  chain_id: %[3]d\n%[1]s  address: \"%[4]v\"\n", indent, t.Name,
		t.ChainID, t.Address)
}
