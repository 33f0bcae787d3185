package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"althing/internal/connect"
	"althing/internal/terminal"
	"althing/protocol/pnyx"
	"althing/server/consortium/api"
)

type txCommands struct {
	Submit  txSubmitCommand  `cmd:"" help:"Submit a transaction, and wait until it is done or refused."`
	Wait    txWaitCommand    `cmd:"" help:"Wait until a transaction is done or dropped."`
	Get     txGetCommand     `cmd:"" help:"Print the value of a key."`
	Explain txExplainCommand `cmd:"" help:"Say who endorsed a transaction, who did not and why, and what it waits for."`
	Receipt txReceiptCommand `cmd:"" help:"Print or check the proof of what became of a transaction."`
	Export  txExportCommand  `cmd:"" help:"Print all data, as a backup or to found a cluster with other members."`
}

const helpKnownKeys = "Public keys that you know to be those of the members: NAME=KEY, with commas between them, as " +
	"for serve."

// txHelp returns the help for txFlags, and for more flags: a name, then its text.
func txHelp(more ...string) map[string]string {
	all := map[string]string{"url": "Client URL of a member.", "timeout": "Time limit."}
	for i := 0; i < len(more); i += 2 {
		all[more[i]] = more[i+1]
	}
	return all
}

// txFlags say which member is asked.
type txFlags struct {
	URL     string        `default:"http://localhost:2379" placeholder:"URL"`
	Timeout time.Duration `default:"30s"`
	connect.Flags
}

const (
	exportPath = "/tx/export"
	// maxTxAnswer bounds other answers, in bytes: a receipt has the operations, which may have 4 MiB.
	maxTxAnswer = 32 << 20
)

// ask sends a request to the member, and returns its answer: the status, and the body.
func (c *txFlags) ask(method, path, body string) (int, []byte, error) {
	if c.Timeout <= 0 {
		return 0, nil, terminal.Wrong("timeout", c.Timeout, "expected more than 0")
	}
	if !strings.Contains(c.URL, "://") {
		c.URL = c.Scheme() + c.URL
	}
	if _, err := parseURLs("url", []string{c.URL}); err != nil {
		return 0, nil, err
	}
	client, err := c.HTTP(c.Timeout)
	if err != nil {
		return 0, nil, err
	}
	defer client.CloseIdleConnections()
	ctx, stop := terminal.Interrupted()
	defer stop()
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.URL, "/")+path, strings.NewReader(body))
	if err != nil {
		return 0, nil, terminal.Usage(err)
	}
	if name, password, _ := c.Login(); name != "" { // HTTP has checked the flags.
		r.SetBasicAuth(name, password)
	}
	answer, err := client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	limit := int64(maxTxAnswer)
	if path == exportPath {
		limit = api.MaxExportBytes
	}
	b, err := io.ReadAll(io.LimitReader(answer.Body, limit))
	if answer.StatusCode == http.StatusUnauthorized && c.User == "" {
		b = []byte("the cluster has users: add --user=NAME:PASSWORD")
	}
	if err == nil && answer.StatusCode == http.StatusNotFound && bytes.HasPrefix(b, []byte("404")) {
		err = fmt.Errorf("%s has no transactions: its cluster needs --protocol=pnyx", c.URL)
	}
	return answer.StatusCode, b, err
}

// fetch is ask for a GET that has to succeed.
func (c *txFlags) fetch(path string) ([]byte, error) {
	status, b, err := c.ask(http.MethodGet, path, "")
	if err == nil && status != http.StatusOK {
		err = errors.New(printable(strings.TrimSpace(string(b))))
	}
	return b, err
}

// answer is ask for an answer about a transaction.
func (c *txFlags) answer(method, path, body string) (a api.Answer, err error) {
	_, b, err := c.ask(method, path, body)
	if err != nil {
		return a, err
	}
	if json.Unmarshal(b, &a) != nil || a.Outcome == "" {
		return a, terminal.Usage(errors.New(printable(strings.TrimSpace(string(b)))))
	}
	a.ID, a.Outcome, a.Text = printable(a.ID), printable(a.Outcome), printable(a.Text)
	return a, nil
}

// failed returns an error if the transaction is not done.
func failed(a *api.Answer) error {
	if a.Outcome == "done" {
		return nil
	}
	return errors.New(strings.TrimSuffix("the transaction is "+a.Outcome+": "+a.Text, ": "))
}

type txSubmitCommand struct {
	txFlags
	Operations []string   `arg:"" placeholder:"OPERATION"`
	MemberKeys memberKeys `placeholder:"NAME=KEY,..."`
}

// Help shows operations.
func (txSubmitCommand) Help() string {
	return `Operations are done together, or none is. Each is a word, a key and a value; a semicolon stands between two:

  althing tx submit "equal asset/7 north ; set asset/7 south ; add south/assets 1"

  set, append          replace the value, or put text behind it
  add, multiply        with exact decimal numbers
  insert, remove       an element of a set
  equal                requires that the value is this one
  at                   requires that the key was written so many times; 0: never

Keys and values with spaces are quoted: set name "a b". With --member-keys, the proof that the transaction is done is
checked, and the member that is asked need not be trusted.`
}

// Run prints the ID of the transaction.
func (c *txSubmitCommand) Run(to *terminal.Output) error {
	text := strings.Join(c.Operations, " ")
	if _, err := pnyx.ParseCommand(text); err != nil {
		return terminal.Usage(err)
	}
	a, err := c.submit(text, c.MemberKeys)
	if err != nil {
		return err
	}
	fmt.Fprintf(to.Out, "transaction %s is done\n", a.ID)
	return nil
}

// submit returns an error unless the operations are done. With keys, the member has to prove that. A nonce among the
// operations keeps it from showing the receipt of an earlier transaction with the same ones.
func (c *txFlags) submit(text string, known memberKeys) (api.Answer, error) {
	if len(known) > 0 {
		text += " ; at " + api.NoncePrefix + rand.Text() + " 0"
	}
	a, err := c.answer(http.MethodPost, "/tx", text)
	if errors.Is(err, context.DeadlineExceeded) {
		return a, fmt.Errorf("no answer after %v, and the transaction may still be done: althing tx explain shows "+
			"its ID and what it waits for", c.Timeout)
	}
	if err == nil {
		err = failed(&a)
	}
	if err == nil && len(known) > 0 {
		if err = c.prove(a.ID, text, known); err != nil {
			err = fmt.Errorf("the member says that transaction %s is done, but has not proved it: %w", a.ID, err)
		}
	}
	return a, err
}

// prove fetches the receipt of a transaction, and checks that it is for these operations.
func (c *txFlags) prove(id, text string, known memberKeys) error {
	b, err := c.fetch("/tx/" + url.PathEscape(id) + "/receipt")
	if err != nil {
		return err
	}
	p, err := proven(b, known)
	if err != nil {
		return err
	}
	ops, err := pnyx.ParseCommand(text)
	if want := (&pnyx.Transaction{Ops: ops}).Text(); err != nil || p.Outcome != "done" || p.Operations != want {
		return fmt.Errorf("the receipt is of another transaction: %s", p.String())
	}
	return nil
}

type txWaitCommand struct {
	txFlags
	ID string `arg:""`
}

// Run asks again and again.
func (c *txWaitCommand) Run(to *terminal.Output) error {
	ctx, stop := terminal.Interrupted()
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	for {
		a, err := c.answer(http.MethodGet, "/tx/"+url.PathEscape(c.ID), "")
		if err != nil {
			return err
		}
		if a.Outcome != "open" && a.Outcome != "unknown" {
			fmt.Fprintf(to.Out, "transaction %s is %s\n", a.ID, a.Outcome)
			return failed(&a)
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("after %v, %w", c.Timeout, failed(&a))
		}
	}
}

type txGetCommand struct {
	txFlags
	Name       string     `arg:"" name:"key-name" placeholder:"KEY"`
	MemberKeys memberKeys `placeholder:"NAME=KEY,..."`
}

// Help says whom the command trusts.
func (txGetCommand) Help() string {
	return `Without --member-keys you trust the member that you ask, and its value may be a moment old. With them, a
quorum has to sign that the key has this value now, which takes as long as a transaction.`
}

// readTries is how often a value is read that has changed before a quorum could sign it.
const readTries = 4

// Run prints the value as it is.
func (c *txGetCommand) Run(to *terminal.Output) error {
	x, err := c.read()
	if err != nil {
		return err
	}
	if x.Version == 0 {
		return fmt.Errorf("%s has no value", c.Name)
	}
	fmt.Fprintf(to.Out, "%s\n", x.Value)
	return nil
}

// read asks for the value. With keys it then submits a transaction that requires this value, and changes nothing.
func (c *txGetCommand) read() (x pnyx.Item, err error) {
	for try := 1; ; try++ {
		b, err := c.fetch("/tx?key=" + url.QueryEscape(c.Name))
		if err != nil {
			return x, err
		}
		var v api.Value
		if err := json.Unmarshal(b, &v); err != nil {
			return x, fmt.Errorf("read the answer of %s: %w", c.URL, err)
		}
		if x = v.Item(); len(c.MemberKeys) == 0 {
			return x, nil
		}
		text := fmt.Sprintf("equal %q %q", c.Name, x.Value)
		if x.Version == 0 {
			text = fmt.Sprintf("at %q 0", c.Name)
		}
		a, err := c.submit(text, c.MemberKeys)
		if err == nil {
			return x, nil
		}
		if a.Outcome != "refused" || try == readTries {
			return x, fmt.Errorf("no quorum has confirmed the value of %s at %s; try again, or another --url: %w",
				c.Name, c.URL, err)
		}
	}
}

type txExplainCommand struct {
	txFlags
	ID string `arg:"" optional:""`
}

// Run prints what the member knows.
func (c *txExplainCommand) Run(to *terminal.Output) error {
	all, err := c.answers()
	if err != nil {
		return err
	}
	if len(all) == 0 {
		fmt.Fprintln(to.Out, "No transaction is open at this member, and none has failed since it was started.")
	}
	for _, a := range all {
		fmt.Fprintln(to.Out, printable(cmp.Or(a.Text, "transaction "+a.ID+" is "+a.Outcome)))
		if a.Operations != "" {
			fmt.Fprintln(to.Out, " ", printable(a.Operations))
		}
	}
	return nil
}

func (c *txExplainCommand) answers() (all []api.Answer, err error) {
	if c.ID != "" {
		a, err := c.answer(http.MethodGet, "/tx/"+url.PathEscape(c.ID), "")
		return append(all, a), err
	}
	b, err := c.fetch("/tx/troubled")
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	return all, err
}

type txExportCommand struct{ txFlags }

// Help shows the way to a new cluster.
func (txExportCommand) Help() string {
	return `etcdctl snapshot save lacks these data. A new cluster, with any members and policies, begins with them:

  althing tx export > data.jsonl
  althing up --protocol=pnyx --nodes=7 --data=new --initial-data=data.jsonl

You trust the member that you ask. While nothing is written, all honest members print the same bytes.`
}

// Run prints the data, if they have come whole.
func (c *txExportCommand) Run(to *terminal.Output) error {
	b, err := c.fetch(exportPath)
	if err == nil {
		_, err = api.ParseExport(b)
	}
	if err == nil {
		_, err = to.Out.Write(b)
	}
	return err
}

type txReceiptCommand struct {
	txFlags
	ID         string     `arg:"" name:"id-or-file"`
	MemberKeys memberKeys `placeholder:"NAME=KEY,..."`
}

// Help says what a receipt is worth.
func (txReceiptCommand) Help() string {
	return `With the ID of a transaction, the receipt is fetched from a member and printed. With a file, it is checked,
and no member is asked:

  althing tx receipt 2.17 > receipt.json
  althing tx receipt receipt.json --member-keys n1=KEY,n2=KEY,n3=KEY,n4=KEY

The file has the public keys, too. Without --member-keys you trust whoever gave you the file that they are those of the
members. It exits with 1 if the receipt proves nothing.`
}

// Run prints a receipt, or what it proves.
func (c *txReceiptCommand) Run(to *terminal.Output) error {
	if text, err := os.ReadFile(c.ID); err == nil {
		p, err := proven(text, c.MemberKeys)
		if err != nil {
			return err
		}
		for line := range strings.Lines(p.String()) {
			fmt.Fprintln(to.Out, printable(line))
		}
		return nil
	} else if _, bad := pnyx.ParseID(c.ID); bad != nil {
		return terminal.Usage(fmt.Errorf("%w; and there is no such file", bad))
	}
	b, err := c.fetch("/tx/" + url.PathEscape(c.ID) + "/receipt")
	if err != nil {
		return err
	}
	if _, err := proven(b, c.MemberKeys); err != nil {
		return err
	}
	_, err = to.Out.Write(b)
	return err
}

// proven returns what a receipt proves. If keys are known, those in the receipt have to be the same.
func proven(text []byte, known memberKeys) (api.Proven, error) {
	r, err := api.Parse(text)
	if err != nil {
		return api.Proven{}, err
	}
	if len(known) > 0 && len(known) != len(r.Members) {
		return api.Proven{}, fmt.Errorf("the receipt is of %d members, and --member-keys has %d",
			len(r.Members), len(known))
	}
	for _, m := range r.Members {
		if k, ok := known[m.Name]; len(known) > 0 && (!ok || k != m.Key) {
			return api.Proven{}, fmt.Errorf("the receipt has the key %s for %s, which is not that in "+
				"--member-keys", m.Key, m.Name)
		}
	}
	return r.Check()
}
