package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"althing/cmd/internal/migrate"
	"althing/internal/connect"
	"althing/internal/terminal"
	"althing/server/member"
)

// protocolTimeout bounds the request for the source's protocol.
const protocolTimeout = 3 * time.Second

// MigrateCommand copies a running cluster to another one.
type MigrateCommand struct {
	From []string `required:"" placeholder:"URL"`
	To   []string `default:"http://localhost:2379" placeholder:"URL"`
	Once bool     `help:"Exit as soon as everything is copied. No client may write to the old cluster meanwhile."`

	FromUser     string `env:"ALTHING_FROM_USER" placeholder:"NAME:PASSWORD"`
	FromPassword string `env:"ALTHING_FROM_PASSWORD" placeholder:"PASSWORD" help:"Password of --from-user."`
	FromCACert   string `name:"from-cacert" placeholder:"FILE"`
	FromCert     string `placeholder:"FILE" help:"Client certificate for the old cluster."`
	FromKey      string `placeholder:"FILE" help:"Private key of --from-cert."`
	ToUser       string `env:"ALTHING_TO_USER" placeholder:"NAME:PASSWORD"`
	ToPassword   string `env:"ALTHING_TO_PASSWORD" placeholder:"PASSWORD" help:"Password of --to-user."`
	ToCACert     string `name:"to-cacert" placeholder:"FILE" help:"CA that signs the certificates of the new cluster."`
	ToCert       string `placeholder:"FILE" help:"Client certificate for the new cluster."`
	ToKey        string `placeholder:"FILE" help:"Private key of --to-cert."`

	Output string `short:"o" enum:"text,json" default:"text" help:"text or json."`
}

// FlagHelp implements terminal.FlagHelper.
func (MigrateCommand) FlagHelp() map[string]string {
	return map[string]string{
		"from": "Client URLs of the cluster to copy. Keys and leases are copied; users and the data of dynamo, " +
			"multileader and pnyx are not.",
		"to": "Client URLs of the cluster to copy to. It must have no keys, or be a copy that was " +
			"interrupted.",
		"from-user":   "User of the old cluster who has the role root.",
		"from-cacert": "CA that signs the certificates of the old cluster.",
		"to-user":     "User of the new cluster who has the role root.",
	}
}

// Run copies until the first signal, and then what is left.
func (m *MigrateCommand) Run(to *terminal.Output) (err error) {
	source := connect.Flags{User: m.FromUser, Password: m.FromPassword, CACert: m.FromCACert, Cert: m.FromCert,
		Key: m.FromKey}.WithPrefix("from-")
	from, err := source.Keys(context.Background(), m.From)
	if err != nil {
		return err
	}
	defer from.Close()
	into, err := connect.Flags{User: m.ToUser, Password: m.ToPassword, CACert: m.ToCACert, Cert: m.ToCert,
		Key: m.ToKey}.WithPrefix("to-").Keys(context.Background(), m.To)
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
	o := migrate.Options{From: from, To: into, Scratch: scratch, Switch: signalled.Done(), Told: m.progress(to),
		Protocol: m.protocol(source)}
	if m.Once {
		now := make(chan struct{})
		close(now)
		o.Switch = now
	}
	r, err := migrate.Run(context.Background(), o)
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	return m.report(to, r)
}

// report prints the result. It calls the copy complete and equal only if clients can switch without further care.
func (m *MigrateCommand) report(to *terminal.Output, r *migrate.Result) (err error) {
	if r.Users > 0 {
		fmt.Fprintf(to.Err, "The %d users of the old cluster were not copied: add them with etcdctl user add, or copy "+
			"the cluster with althing restore.\n", r.Users)
	}
	if r.Lower {
		fmt.Fprintf(to.Err, "Warning: the new cluster's revision could not be raised above the old one's (%d). A "+
			"client that resumes a watch, such as a Kubernetes controller, would miss changes without an error. "+
			"Restart every client, and every client of those; or instead restore a snapshot of the old cluster, with "+
			"althing restore or with etcdutl snapshot restore --bump-revision=1000000000 --mark-compacted.\n",
			r.Revision)
	}
	if r.Obstacle != "" {
		fmt.Fprintf(to.Err, "The new cluster said: %s. You can then remove the keys of the copy "+
			"(etcdctl del --from-key '') and migrate again.\n", r.Obstacle)
	}
	complete := !r.Lower && r.Omits == ""
	switch {
	case m.Output == "json":
		err = to.JSON(struct {
			Keys          int    `json:"keys"`
			Revision      int64  `json:"revision"`
			Leases        int    `json:"leases"`
			Complete      bool   `json:"complete"`
			RevisionLower bool   `json:"revisionLower,omitempty"`
			Omits         string `json:"omits,omitempty"`
		}{r.Keys, r.Revision, r.Leases, complete, r.Lower, r.Omits})
	case complete:
		_, err = fmt.Fprintf(to.Out, "The copy is complete and equal: %d keys, up to revision %d of the old cluster, "+
			"in values, leases and order. Revisions continue above the old ones, and versions of keys begin anew. "+
			"Let the clients use the new one.\n", r.Keys, r.Revision)
	default:
		_, err = fmt.Fprintf(to.Out, "Copied and compared %d keys and %d leases of the etcd API, up to revision %d of "+
			"the old cluster.\n", r.Keys, r.Leases, r.Revision)
	}
	if err == nil && r.Omits != "" {
		return errors.New("keep the old cluster: the copy contains " + r.Omits)
	}
	return err
}

// protocol returns the protocol of the source, or "" if no member reports one, as with etcd.
func (m *MigrateCommand) protocol(f *connect.Flags) string {
	client, err := f.HTTP(protocolTimeout)
	if err != nil {
		return ""
	}
	defer client.CloseIdleConnections()
	for _, at := range m.From {
		if !strings.Contains(at, "://") {
			at = f.Scheme() + at
		}
		if w, err := member.AskWhy(context.Background(), client, at); err == nil {
			return w.Protocol
		}
	}
	return ""
}

// progress returns a function that prints the progress, at most once per second.
func (m *MigrateCommand) progress(to *terminal.Output) func(migrate.Progress) {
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
