package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"althing/internal/connect"
	"althing/internal/migrate"
	"althing/internal/terminal"
	"althing/server/member"
)

// migrateCommand copies a running cluster to another one.
type migrateCommand struct {
	From []string `required:"" placeholder:"URL"`
	To   []string `default:"http://localhost:2379" placeholder:"URL"`
	Once bool

	FromUser   string `env:"ALTHING_FROM_USER" placeholder:"NAME:PASSWORD"`
	FromCACert string `name:"from-cacert" placeholder:"FILE"`
	FromCert   string `placeholder:"FILE"`
	FromKey    string `placeholder:"FILE"`
	ToUser     string `env:"ALTHING_TO_USER" placeholder:"NAME:PASSWORD"`
	ToCACert   string `name:"to-cacert" placeholder:"FILE"`
	ToCert     string `placeholder:"FILE"`
	ToKey      string `placeholder:"FILE"`

	Output string `short:"o" enum:"text,json" default:"text"`
}

// Run copies until the first signal, and then what is left.
func (m *migrateCommand) Run(to *terminal.Output) (err error) {
	from, err := connect.To("from", "from-user", m.From, m.FromUser,
		member.TLS{CA: m.FromCACert, Cert: m.FromCert, Key: m.FromKey})
	if err != nil {
		return err
	}
	defer from.Close()
	into, err := connect.To("to", "to-user", m.To, m.ToUser, member.TLS{CA: m.ToCACert, Cert: m.ToCert, Key: m.ToKey})
	if err != nil {
		return err
	}
	defer into.Close()
	scratch, err := os.MkdirTemp("", "althing-*")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	signalled, stop := terminal.Interrupted()
	defer stop()
	o := migrate.Options{From: from, To: into, Scratch: scratch, Switch: signalled.Done(), Told: m.tell(to)}
	if m.Once {
		now := make(chan struct{})
		close(now)
		o.Switch = now
	}
	r, err := migrate.Run(context.Background(), o)
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	if r.Users > 0 {
		fmt.Fprintf(to.Err, "The %d users of the old cluster were not copied: add them with etcdctl user add, or copy "+
			"the cluster with althing restore.\n", r.Users)
	}
	if m.Output == "json" {
		return to.JSON(struct {
			Keys     int   `json:"keys"`
			Revision int64 `json:"revision"`
		}{r.Keys, r.Revision})
	}
	_, err = fmt.Fprintf(to.Out, "The copy is complete and equal: %d keys, up to revision %d of the old cluster. Let "+
		"the clients use the new one.\n", r.Keys, r.Revision)
	return err
}

// tell returns what prints the progress, once a second at most.
func (m *migrateCommand) tell(to *terminal.Output) func(migrate.Progress) {
	var last time.Time
	var following bool
	return func(p migrate.Progress) {
		if p.Following && !following && !m.Once {
			fmt.Fprintln(to.Err, "Everything is copied, and what changes is copied as well. Once no client writes to "+
				"the old cluster any more, press Ctrl-C: the copy is then completed and compared.")
		}
		if time.Since(last) < time.Second && p.Following == following {
			return
		}
		last, following = time.Now(), p.Following
		fmt.Fprintf(to.Err, "copied up to revision %d of %d\n", p.Revision, p.Newest)
	}
}
