// Package tx implements "althing tx", the command line of the consortium client in server/consortium/client.
package tx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"althing/cmd/internal/flagutil"
	"althing/internal/connect"
	"althing/internal/printable"
	"althing/internal/terminal"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
	"althing/server/consortium/client"
)

// Commands are the subcommands of "althing tx".
type Commands struct {
	Submit  submitCommand  `cmd:"" help:"Submit a transaction, and wait until it is done or refused."`
	Wait    waitCommand    `cmd:"" help:"Wait until a transaction is done or dropped."`
	Get     getCommand     `cmd:"" help:"Print the value of a key."`
	Explain explainCommand `cmd:"" help:"Say who endorsed a transaction, who did not and why, and what it waits for."`
	Receipt receiptCommand `cmd:"" help:"Print or check the proof of what became of a transaction."`
	Export  exportCommand  `cmd:"" help:"Print all data, as a backup or to found another cluster."`
	Config  configCommand  `cmd:"" help:"Show the members, the policies and the pending changes."`
	Change  changeCommands `cmd:"" help:"Approve a change of the members or the policies."`
	History historyCommand `cmd:"" help:"Print the proofs of all changes, which link old receipts to today's keys."`
}

// clientFlags say which member is asked, and how.
type clientFlags struct {
	URL     string        `default:"http://localhost:2379" placeholder:"URL" help:"Client URL of a member."`
	Timeout time.Duration `default:"30s" help:"Time limit."`
	connect.Flags
}

// run is connectTo for one member, with the keys to trust.
func (c *clientFlags) run(keys flagutil.MemberKeys, use func(context.Context, *client.Client) error) error {
	return connectTo([]string{c.URL}, c.Timeout, &c.Flags, func(ctx context.Context, all []*client.Client) error {
		all[0].MemberKeys = keys
		return use(ctx, all[0])
	})
}

// connectTo validates the flags, and calls use with a client for each URL and a context that ends with a signal.
func connectTo(
	urls []string, timeout time.Duration, flags *connect.Flags, use func(context.Context, []*client.Client) error,
) error {
	if timeout <= 0 {
		return terminal.Wrong("timeout", timeout, "expected more than 0")
	}
	if len(urls) == 0 {
		return terminal.Wrong("url", "", "expected a client URL of a member")
	}
	transport, err := flags.HTTP(timeout)
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	user, password, _ := flags.Login() // HTTP has checked the flags.
	var members []*client.Client
	for _, u := range urls {
		if !strings.Contains(u, "://") {
			u = flags.Scheme() + u
		}
		if _, err := flagutil.ParseURLs("url", []string{u}); err != nil {
			return err
		}
		members = append(members, &client.Client{URL: u, HTTP: transport, User: user, Password: password})
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	return advise(use(ctx, members))
}

// maxFileBytes bounds a receipt, a history or policies that are read from a file.
const maxFileBytes = api.MaxReceiptBytes

// readFile returns the exact bytes of a file.
func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err == nil && len(b) > maxFileBytes {
		err = fmt.Errorf("the file is longer than %d bytes", maxFileBytes)
	}
	return b, err
}

// readFlags say how fresh an answer must be.
type readFlags struct {
	Local bool `xor:"read" help:"Answer at once from the member's own copy, which may be stale."`
	Fresh bool `xor:"read" help:"Fail instead of printing what may be stale."`
}

func (f *readFlags) mode() api.ReadMode {
	switch {
	case f.Local:
		return api.ReadLocal
	case f.Fresh:
		return api.ReadFresh
	}
	return api.ReadDefault
}

func warnIfStale(to *terminal.Output, reason string) {
	if reason != "" {
		fmt.Fprintln(to.Err, "althing: warning:", api.StalePrefix+reason)
	}
}

// advise adds the way out on the command line to an error of the client, and marks rejected requests as usage errors.
func advise(err error) error {
	switch {
	case errors.Is(err, client.ErrLoginRequired):
		err = fmt.Errorf("%w: add --user=NAME:PASSWORD", err)
	case errors.Is(err, client.ErrOutcomeUnknown):
		err = fmt.Errorf("%w: althing tx explain shows its ID and what it waits for", err)
	case errors.Is(err, client.ErrKeyMismatch):
		err = fmt.Errorf("%w (--member-keys), which must have all members of one time. If the members have changed "+
			"since a receipt was saved, add --history", err)
	}
	if errors.As(err, new(client.RequestError)) {
		return terminal.Usage(err)
	}
	return err
}

type submitCommand struct {
	clientFlags
	Operations []string            `arg:"" placeholder:"OPERATION"`
	MemberKeys flagutil.MemberKeys `placeholder:"NAME=KEY,..."`
}

// FlagHelp implements terminal.FlagHelper.
func (submitCommand) FlagHelp() map[string]string {
	return map[string]string{
		"operations":  "Operations of the transaction, as described above.",
		"member-keys": "Trusted public keys of the members: NAME=KEY,NAME=KEY, as for serve.",
	}
}

// Help shows operations.
func (submitCommand) Help() string {
	return `A transaction is atomic. Each operation is a verb, a key and a value; semicolons separate operations:

  althing tx submit "equal asset/7 north ; set asset/7 south ; add south/assets 1"

  set, append          replace the value, or append text to it
  add, multiply        with exact decimal numbers
  insert, remove       an element of a set
  equal                requires that the value is this one
  at                   requires that the key was written this many times; 0: never

Keys and values with spaces are quoted: set name "a b". With --member-keys, the proof that the transaction is done is
checked, and the member that is asked need not be trusted.`
}

// Run prints the ID of the transaction.
func (c *submitCommand) Run(to *terminal.Output) error {
	operations := strings.Join(c.Operations, " ")
	if _, err := pnyx.ParseCommand(operations); err != nil {
		return terminal.Usage(err)
	}
	return c.run(c.MemberKeys, func(ctx context.Context, member *client.Client) error {
		a, err := member.Submit(ctx, operations)
		if err == nil {
			fmt.Fprintf(to.Out, "transaction %s is done\n", a.ID)
		}
		return err
	})
}

type waitCommand struct {
	clientFlags
	ID string `arg:"" help:"Transaction, as submit or explain printed it."`
}

// Run prints the outcome of the transaction once it is final.
func (c *waitCommand) Run(to *terminal.Output) error {
	return c.run(nil, func(ctx context.Context, member *client.Client) error {
		ctx, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		a, err := member.Wait(ctx, c.ID)
		switch {
		case err == nil:
			fmt.Fprintf(to.Out, "transaction %s is %s\n", a.ID, a.Outcome)
			return client.OutcomeError(a)
		case ctx.Err() != nil && a.Outcome != "":
			return fmt.Errorf("after %v, %w", c.Timeout, client.OutcomeError(a))
		}
		return err
	})
}

type getCommand struct {
	clientFlags
	readFlags
	Name       string              `arg:"" name:"key-name" placeholder:"KEY"`
	MemberKeys flagutil.MemberKeys `placeholder:"NAME=KEY,..."`
}

// FlagHelp implements terminal.FlagHelper.
func (getCommand) FlagHelp() map[string]string {
	return map[string]string{
		"key-name":    "Key.",
		"member-keys": "Trusted public keys of the members: NAME=KEY,NAME=KEY, as for serve.",
	}
}

// Help says whom the command trusts.
func (getCommand) Help() string {
	return `The member first catches up with a quorum, so the value has every transaction that was acknowledged before.
If it cannot, it still answers, and a warning on standard error says why the value may be stale.

Without --member-keys you trust the member that you ask. With them, a quorum has to sign that the key has this value
now, which takes as long as a transaction.`
}

// Run prints the value unchanged.
func (c *getCommand) Run(to *terminal.Output) error {
	return c.run(c.MemberKeys, func(ctx context.Context, member *client.Client) error {
		item, stale, err := member.Read(ctx, c.Name, c.mode())
		if err != nil {
			return err
		}
		if warnIfStale(to, stale); item.Version == 0 {
			return fmt.Errorf("%s has no value", c.Name)
		}
		fmt.Fprintf(to.Out, "%s\n", item.Value)
		return nil
	})
}

type explainCommand struct {
	clientFlags
	ID string `arg:"" optional:"" help:"Transaction (default: those that are open, and the last that failed)."`
}

// Run prints what the member knows.
func (c *explainCommand) Run(to *terminal.Output) error {
	return c.run(nil, func(ctx context.Context, member *client.Client) error {
		all, err := c.answers(ctx, member)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			fmt.Fprintln(to.Out, "No transaction is open at this member, and none has failed since it was started.")
		}
		for _, a := range all {
			fmt.Fprintln(to.Out, cmp.Or(a.Text, "transaction "+a.ID+" is "+a.Outcome))
			if a.Operations != "" {
				fmt.Fprintln(to.Out, " ", a.Operations)
			}
		}
		return nil
	})
}

func (c *explainCommand) answers(ctx context.Context, member *client.Client) ([]api.Answer, error) {
	if c.ID == "" {
		return member.Troubled(ctx)
	}
	a, err := member.Status(ctx, c.ID)
	return []api.Answer{a}, err
}

type exportCommand struct {
	clientFlags
	readFlags
}

// Help shows how to start a new cluster from an export.
func (exportCommand) Help() string {
	return `A new cluster, with any members and policies, can begin with these data:

  althing tx export > data.jsonl
  althing up --protocol=pnyx --nodes=7 --data=new --initial-data=data.jsonl

You trust the member that you ask. While nothing is written, all honest members print the same bytes. As with tx get, a
warning says if they may be stale.`
}

// Run prints the export, and nothing if it is incomplete.
func (c *exportCommand) Run(to *terminal.Output) error {
	return c.run(nil, func(ctx context.Context, member *client.Client) error {
		b, stale, err := member.ReadAll(ctx, c.mode())
		if err == nil {
			warnIfStale(to, stale)
			_, err = to.Out.Write(b)
		}
		return err
	})
}

type receiptCommand struct {
	clientFlags
	ID         string              `arg:"" name:"id-or-file"`
	History    string              `placeholder:"FILE|URL"`
	MemberKeys flagutil.MemberKeys `placeholder:"NAME=KEY,..."`
}

// FlagHelp implements terminal.FlagHelper.
func (receiptCommand) FlagHelp() map[string]string {
	return map[string]string{
		"id-or-file": "Transaction, as submit printed it; or a file with a receipt.",
		"history": "For a receipt that is older than --member-keys: a file from althing tx history, a later receipt, " +
			"or the client URL of a member to fetch the history from.",
		"member-keys": "Trusted public keys of the members: NAME=KEY,NAME=KEY, as for serve.",
	}
}

// Help explains what a receipt proves.
func (receiptCommand) Help() string {
	return `With the ID of a transaction, the receipt is fetched from a member and printed. With a file, it is checked,
and no member is asked:

  althing tx receipt 2.17 > receipt.json
  althing tx receipt receipt.json --member-keys n1=KEY,n2=KEY,n3=KEY,n4=KEY

The file has the public keys, too. Without --member-keys you trust whoever gave you the file that they are those of the
members. --member-keys may have the keys of any one time, such as the founders' or today's: a receipt has the changes up
to the time when it was fetched, and --history has later ones. It exits with 1 if the receipt proves nothing.`
}

// Run prints a receipt, or what it proves.
func (c *receiptCommand) Run(to *terminal.Output) error {
	if text, err := readFile(c.ID); err == nil {
		return c.verify(to, text)
	} else if _, bad := pnyx.ParseID(c.ID); bad != nil {
		if !errors.Is(err, os.ErrNotExist) {
			return terminal.Usage(err)
		}
		return terminal.Usage(fmt.Errorf("%w; and there is no such file", bad))
	}
	return c.run(c.MemberKeys, func(ctx context.Context, member *client.Client) error {
		b, err := member.Receipt(ctx, c.ID)
		if err != nil {
			return err
		}
		if p, err := client.VerifyReceipt(b, c.MemberKeys); err == nil && p.Predates {
			fmt.Fprintln(to.Err, "althing: warning:", printable.String(p.Caveat()))
		}
		_, err = to.Out.Write(b)
		return err
	})
}

// verify prints what a receipt proves.
func (c *receiptCommand) verify(to *terminal.Output, receipt []byte) error {
	p, err := client.VerifyReceipt(receipt, c.MemberKeys)
	if c.History != "" {
		history, unread := c.history()
		if unread != nil {
			return unread
		}
		p, err = client.VerifyReceiptWithHistory(receipt, history, c.MemberKeys)
	}
	if err != nil {
		return advise(err)
	}
	for line := range strings.Lines(p.String()) {
		fmt.Fprintln(to.Out, printable.String(line))
	}
	return nil
}

// history returns what --history names.
func (c *receiptCommand) history() (text []byte, err error) {
	if !strings.Contains(c.History, "://") {
		if text, err = readFile(c.History); err != nil {
			return nil, terminal.Wrong("history", c.History, "%v", err)
		}
		return text, nil
	}
	c.URL = c.History
	err = c.run(nil, func(ctx context.Context, member *client.Client) (err error) {
		text, err = member.History(ctx)
		return err
	})
	return text, err
}
