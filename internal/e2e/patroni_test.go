package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"althing/internal/freeport"
)

// A database is Patroni with its PostgreSQL, both unmodified.
type database struct {
	t          *testing.T
	dir        string
	user       *syscall.SysProcAttr
	api, sql   int // ports
	supervisor *program
}

// patroniFile is the configuration: name, port of the API, members of the cluster, directory, port of PostgreSQL and
// its programs, and how Patroni signs in. The times are the shortest that Patroni takes.
const patroniFile = `
scope: test
name: %[1]s
restapi: {listen: "127.0.0.1:%[2]d", connect_address: "127.0.0.1:%[2]d"}
etcd3: {hosts: "%[3]s"%[7]s}
bootstrap:
  dcs: {ttl: 20, loop_wait: 1, retry_timeout: 3, postgresql: {use_pg_rewind: true, parameters: {wal_log_hints: on}}}
  initdb: [{encoding: UTF8}, {locale: C}, {auth: trust}]
postgresql:
  data_dir: "%[4]s/data"
  bin_dir: "%[6]s"
  pgpass: "%[4]s/pgpass"
  listen: "127.0.0.1:%[5]d"
  connect_address: "127.0.0.1:%[5]d"
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
  parameters: {unix_socket_directories: ""}
  pg_hba: [host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
`

func newDatabase(t *testing.T, name string, members []string, account string) *database {
	t.Helper()
	dir, user := workstation(t)
	port := freeport.Block(t, 2)
	d := &database{t: t, dir: dir, user: user, api: port, sql: port + 1}
	var hosts []string
	for _, m := range members {
		hosts = append(hosts, strings.TrimPrefix(m, "http://"))
	}
	bins, err := filepath.Glob("/usr/lib/postgresql/*/bin") // where Debian has them
	if err != nil || len(bins) == 0 {
		t.Fatalf("there is no PostgreSQL: %v", err)
	}
	text := fmt.Sprintf(patroniFile, name, d.api, strings.Join(hosts, ","), dir, d.sql, bins[len(bins)-1], account)
	if err := os.WriteFile(filepath.Join(dir, "patroni.yml"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	d.start()
	return d
}

// start runs Patroni in a process namespace of its own: whoever kills it kills PostgreSQL, too, as when a machine
// fails.
func (d *database) start() {
	d.t.Helper()
	d.supervisor = runAs(d.t, d.user, "unshare", "--map-current-user", "--pid", "--mount-proc", "--fork",
		"--kill-child", "patroni", filepath.Join(d.dir, "patroni.yml"))
}

// without returns a configuration that does not name one member of the cluster. patronictl signs in at the first
// member of its list, and asks no other if that one is away.
func (d *database) without(member string) string {
	d.t.Helper()
	text, err := os.ReadFile(filepath.Join(d.dir, "patroni.yml"))
	if err != nil {
		d.t.Fatal(err)
	}
	address := strings.TrimPrefix(member, "http://")
	left := strings.NewReplacer(address+",", "", ","+address, "").Replace(string(text))
	name := filepath.Join(d.dir, "patronictl.yml")
	if left == string(text) {
		d.t.Fatalf("%s is not in the configuration", address)
	}
	if err := os.WriteFile(name, []byte(left), 0o644); err != nil {
		d.t.Fatal(err)
	}
	return name
}

// await waits until Patroni says that PostgreSQL is "primary" or "replica".
func (d *database) await(role string) {
	d.t.Helper()
	await(d.t, fmt.Sprintf("%s is %s", d.dir, role), func() bool {
		select {
		case <-d.supervisor.done:
			d.t.Fatalf("Patroni has ended:\n%s", d.supervisor.out.text())
		default:
		}
		return d.is(role)
	})
}

func (d *database) is(role string) bool {
	client := http.Client{Timeout: 5 * time.Second} // A Patroni that is starting may accept a request and never answer.
	r, err := client.Get(fmt.Sprintf("http://127.0.0.1:%d/%s", d.api, role))
	if err != nil {
		return false
	}
	r.Body.Close()
	return r.StatusCode == http.StatusOK
}

// query returns what a statement prints.
func (d *database) query(statement string) (string, error) {
	out, err := exec.Command("psql", "-h", "127.0.0.1", "-p", fmt.Sprint(d.sql), "-U", "postgres", "-Atqc", statement).
		CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// insert writes a row as soon as PostgreSQL takes it: a new primary is read-only for a moment.
func (d *database) insert(row string) {
	d.t.Helper()
	await(d.t, "the database takes "+row, func() bool {
		_, err := d.query("insert into rows values ('" + row + "')")
		return err == nil
	})
}

// has waits until PostgreSQL has these rows.
func (d *database) has(rows string) {
	d.t.Helper()
	await(d.t, "the database has "+rows, func() bool {
		got, err := d.query("select string_agg(name, ' ' order by name) from rows")
		return err == nil && got == rows
	})
}

// await waits for a condition.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !holds(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("it does not come to this: %s", what)
		}
	}
}

// TestProgramPatroni: when the machine of the leading PostgreSQL fails, the other takes over, and the first one follows
// it when it is back. The loss of a member of the cluster stops nothing.
func TestProgramPatroni(t *testing.T) {
	needs(t, "patroni", "patronictl", "psql", "unshare", "etcdctl")
	t.Run("open", func(t *testing.T) { failOver(t, false) })
	t.Run("with users", func(t *testing.T) { failOver(t, true) })
}

func failOver(t *testing.T, users bool) {
	t.Parallel()
	c := newCluster(t, 3)
	leader := c.leader(c.client())
	account := ""
	if users {
		sh := newShell(t, strings.Join(c.clients, ","))
		for _, command := range []string{"user add root:secret", "user grant-role root root", "user add patroni:secret",
			"role add patroni", "role grant-permission patroni --prefix=true readwrite /service/",
			"user grant-role patroni patroni", "auth enable"} {
			sh.run("", strings.Fields(command)...)
		}
		// Otherwise Patroni 3 asks for the members before it signs in, which etcd refuses since 3.6.9, too.
		account = ", username: patroni, password: secret, use_proxies: true"
	}
	a := newDatabase(t, "a", c.clients, account)
	a.await("primary")
	if out, err := a.query("create table rows (name text)"); err != nil {
		t.Fatalf("create: %v: %s", err, out)
	}
	a.insert("1")
	b := newDatabase(t, "b", c.clients, account)
	b.await("replica")
	b.has("1")

	a.supervisor.kill()
	b.await("primary")
	b.insert("2")
	a.start()
	a.await("replica")
	a.has("1 2")

	c.members[leader].kill()
	b.insert("3")
	a.has("1 2 3")
	out, err := exec.Command("patronictl", "-c", a.without(c.clients[leader]), "switchover", "--master=b",
		"--candidate=a", "--force").CombinedOutput()
	if err != nil {
		t.Fatalf("switchover: %v\n%s", err, out)
	}
	a.await("primary")
	a.insert("4")
	b.await("replica")
	b.has("1 2 3 4")
}
