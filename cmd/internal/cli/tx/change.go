package tx

import (
	"context"
	"errors"
	"fmt"
	"time"

	"althing/internal/connect"
	"althing/internal/signing"
	"althing/internal/terminal"
	"althing/policy"
	"althing/server/consortium/client"
	"althing/server/consortium/governance"
)

// changeCommands are the subcommands of "althing tx change".
type changeCommands struct {
	Add      addCommand      `cmd:"" help:"Approve the admission of a member."`
	Remove   removeCommand   `cmd:"" help:"Approve the removal of a member."`
	Replace  replaceCommand  `cmd:"" help:"Approve a new key and an empty disk for a member, which keeps its roles."`
	Policies policiesCommand `cmd:"" help:"Approve new endorsement policies."`
	Withdraw withdrawCommand `cmd:"" help:"Withdraw an approval that has not taken effect."`
}

// Help explains the procedure.
func (changeCommands) Help() string {
	return `Each organisation runs the same command against its own member. The change takes effect once a quorum has
approved it, such as three of four, while clients continue:

  althing tx change replace n4 --peer-urls=http://KEY@HOST:2380 --signing-key=n1/signing.key --url=HOST1:2379

A member approves one change at a time; a later approval replaces the earlier one. althing tx config shows them all.`
}

// approvalFlags say who approves, and at which members.
type approvalFlags struct {
	SigningKey string        `required:"" placeholder:"FILE" help:"The member's private key, or an operator's."`
	URL        []string      `default:"http://localhost:2379" placeholder:"URL" help:"Client URLs of your members."`
	Wait       bool          `help:"Wait for the other approvals too, until the change is in effect."`
	Timeout    time.Duration `default:"1m" help:"Time limit."`
	connect.Flags
}

// approve sends a change to the members. policies names a file to add to it, if any.
func (f *approvalFlags) approve(to *terminal.Output, change governance.Change, policies string) (err error) {
	if change.Action == governance.Add || change.Action == governance.Replace {
		if _, change.PeerURLs, err = governance.ParsePeerURLs(change.PeerURLs); err != nil {
			return terminal.Usage(err)
		}
	}
	if policies != "" {
		if change.Policies, err = readPolicies(policies); err != nil {
			return terminal.Usage(fmt.Errorf("%s: %w", policies, err))
		}
	}
	b := &ballot{change: change, to: to, wait: f.Wait}
	if b.key, err = signing.Load(f.SigningKey); err != nil {
		return terminal.Wrong("signing-key", f.SigningKey, "%v", err)
	}
	return connectTo(f.URL, f.Timeout, &f.Flags, func(ctx context.Context, members []*client.Client) error {
		ctx, cancel := context.WithTimeout(ctx, f.Timeout)
		defer cancel()
		return b.run(ctx, members)
	})
}

func readPolicies(file string) ([]byte, error) {
	text, err := readFile(file)
	if err != nil {
		return nil, err
	}
	p, err := policy.Parse(text)
	if err != nil {
		return nil, err
	}
	return text, p.Suspect()
}

// memberFlags are those of a change that concerns one member.
type memberFlags struct {
	Name     string `arg:"" help:"Name of the member."`
	Policies string `placeholder:"FILE" help:"New policies, which take effect together with the change."`
	approvalFlags
}

// newMemberFlags are those of a change that admits a member.
type newMemberFlags struct {
	PeerURLs []string `name:"peer-urls" required:"" placeholder:"URL" help:"Of the new member: SCHEME://KEY@HOST:PORT."`
	memberFlags
}

type addCommand struct{ newMemberFlags }

// Run approves the change, and prints the command that starts the new member.
func (c *addCommand) Run(to *terminal.Output) error {
	return c.approve(to, governance.Change{Action: governance.Add, Name: c.Name, PeerURLs: c.PeerURLs}, c.Policies)
}

type replaceCommand struct{ newMemberFlags }

// Run approves the change, and prints the command that starts the new member.
func (c *replaceCommand) Run(to *terminal.Output) error {
	return c.approve(to, governance.Change{Action: governance.Replace, Name: c.Name, PeerURLs: c.PeerURLs}, c.Policies)
}

type removeCommand struct{ memberFlags }

// Run approves the change.
func (c *removeCommand) Run(to *terminal.Output) error {
	return c.approve(to, governance.Change{Action: governance.Remove, Name: c.Name}, c.Policies)
}

type policiesCommand struct {
	File string `arg:"" help:"File with the policies. All organisations need the same bytes."`
	approvalFlags
}

// Run approves the change.
func (c *policiesCommand) Run(to *terminal.Output) error {
	if c.File == "" {
		return terminal.Usage(errors.New("expected a file with the policies"))
	}
	return c.approve(to, governance.Change{Action: governance.SetPolicies}, c.File)
}

type withdrawCommand struct{ approvalFlags }

// Run withdraws the approval.
func (c *withdrawCommand) Run(to *terminal.Output) error {
	return c.approve(to, governance.Change{Action: governance.Withdraw}, "")
}
