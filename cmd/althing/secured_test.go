package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"althing/cmd/internal/instance"
	"althing/cmd/internal/localcluster"
	"althing/internal/connect"
	"althing/internal/freeport"
	"althing/internal/signing"
)

// A secured is a cluster whose members sign, with TLS on all connections, and with users. Ann may use the keys that
// begin with /tx/ann/.
type secured struct {
	connect.Flags
	urls       []string
	members    []*program
	memberKeys string // the flag
	http       *http.Client
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startSecured(t *testing.T, n int, flags ...string) *secured {
	cert, key := certificate(t)
	s := &secured{Flags: connect.Flags{CACert: cert, Cert: cert, Key: key}}
	var dirs, peers, founders, public []string
	for i := range n {
		dirs, peers = append(dirs, t.TempDir()), append(peers, "https://"+freeport.Addr(t))
		k, err := signing.Create(filepath.Join(dirs[i], instance.SigningKeyFile))
		noError(t, err)
		s.urls, public = append(s.urls, "https://"+freeport.Addr(t)), append(public, fmt.Sprintf("n%d=%s", i+1, k))
		founders = append(founders, fmt.Sprintf("n%d=%s", i+1, peers[i]))
	}
	s.memberKeys = "--member-keys=" + strings.Join(public, ",")
	for i := range n {
		s.members = append(s.members, launch(t, append([]string{"serve", fmt.Sprintf("--name=n%d", i+1), s.memberKeys,
			"--data-dir=" + dirs[i], "--listen-client-urls=" + s.urls[i], "--listen-peer-urls=" + peers[i],
			"--initial-cluster=" + strings.Join(founders, ","), "--bcrypt-cost=4", "--cert-file=" + cert,
			"--key-file=" + key, "--trusted-ca-file=" + cert, "--peer-cert-file=" + cert, "--peer-key-file=" + key,
			"--peer-trusted-ca-file=" + cert, "--listen-metrics-urls=http://" + freeport.Addr(t)}, flags...)...))
	}
	var err error
	s.http, err = s.HTTP(time.Minute)
	noError(t, err)
	return s
}

func (s *secured) dial(t *testing.T, user string) *clientv3.Client {
	config, err := s.TLS()
	noError(t, err)
	var c *clientv3.Client
	eventually(t, "a client logs in", func() bool {
		c, err = clientv3.New(clientv3.Config{Endpoints: s.urls[:1], TLS: config, Username: user, Password: "pw",
			Logger: zap.NewNop()})
		return err == nil
	})
	t.Cleanup(func() { c.Close() })
	return c
}

// doneBefore matches the errors of a step of addUsers that has timed out, and was done all the same.
var doneBefore = regexp.MustCompile(`already exists|user name|permission denied`)

// addUsers repeats what timed out: blocks come by chance.
func (s *secured) addUsers(t *testing.T) {
	c, ctx := s.dial(t, ""), t.Context()
	both := clientv3.PermissionType(clientv3.PermReadWrite)
	for i, step := range []func() (any, error){
		func() (any, error) { return c.UserAdd(ctx, "root", "pw") },
		func() (any, error) { return c.UserAdd(ctx, "ann", "pw") },
		func() (any, error) { return c.RoleAdd(ctx, "own") },
		func() (any, error) { return c.RoleGrantPermission(ctx, "own", "/tx/ann/", "/tx/ann0", both) },
		func() (any, error) { return c.UserGrantRole(ctx, "ann", "own") },
		func() (any, error) { return c.UserGrantRole(ctx, "root", "root") },
		func() (any, error) { return c.AuthEnable(ctx) },
	} {
		eventually(t, fmt.Sprint("step ", i, " of adding users"), func() bool {
			_, err := step()
			return err == nil || doneBefore.MatchString(err.Error())
		})
	}
}

// tx runs that command at the first member, and returns what it printed. That has to contain want.
func (s *secured) tx(t *testing.T, user, want string, args ...string) string {
	t.Helper()
	return txSays(t, want, append(args, "--url="+s.urls[0], "--cacert="+s.CACert, "--cert="+s.Cert, "--key="+s.Key,
		"--user="+user)...)
}

func txSays(t *testing.T, want string, args ...string) string {
	t.Helper()
	_, out, said := command(append([]string{"tx"}, args...)...)
	if !strings.Contains(out+said, want) {
		t.Fatalf("tx %q: %s%s\nwant %q", args, out, said, want)
	}
	return out
}

// A consortium with TLS and users shows nobody the keys of others, backs up its data, and its export founds a
// cluster of other members.
func TestSecuredConsortium(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	s := startSecured(t, 4, "--protocol=pnyx", "--backup-dir="+backups, "--backup-interval=1s")
	s.addUsers(t)
	const root, ann = "root:pw", "ann:pw"
	id := strings.Fields(s.tx(t, root, "is done", "submit", "set pay secret"))[1]
	s.tx(t, ann, "is done", "submit", `set ann/a "\xff 1"`, s.memberKeys)
	s.tx(t, ann, "\xff 1\n", "get", "ann/a", s.memberKeys)
	s.tx(t, ann, "has no value", "get", "ann/b", s.memberKeys)
	s.tx(t, "", "add --user", "get", "ann/a")
	s.tx(t, "ann:no", "password is wrong", "get", "ann/a")
	s.tx(t, ann, "no right", "get", "pay")
	s.tx(t, ann, "no right", "submit", "equal pay secret")
	s.tx(t, ann, "may not read", "receipt", id)
	s.tx(t, ann, "may not read", "explain", id)
	s.tx(t, ann, "right to read all", "export")
	s.tx(t, root, "is done, and was endorsed by", "explain", id)
	s.tx(t, root, "refused", "submit", "equal pay other")
	s.tx(t, root, "pay is not as required", "explain")
	if out := s.tx(t, ann, "", "explain"); strings.Contains(out, "pay") {
		t.Errorf("ann is told: %s", out)
	}
	s.deceive(t)

	export, file := s.tx(t, root, "secret", "export"), filepath.Join(t.TempDir(), "data.jsonl")
	eventually(t, "a backup has the data", func() bool {
		names, _ := filepath.Glob(filepath.Join(backups, "*.db"))
		if len(names) == 0 {
			return false
		}
		_, status, _ := command("snapshot", "status", names[len(names)-1])
		return strings.Contains(status, fmt.Sprintf("store keys  %d\n", strings.Count(export, "\n")-1))
	})
	for _, m := range s.members[1:] {
		m.stop(t, syscall.SIGKILL)
	}
	s.tx(t, root, "tx explain shows", "submit", "set late 1", "--timeout=300ms")
	noError(t, os.WriteFile(file, []byte(export), 0o600))
	refound(t, file)
}

// deceive puts a server before the first member that answers with an old value, and then also with its old receipt.
func (s *secured) deceive(t *testing.T) {
	s.tx(t, "ann:pw", "is done", "submit", "set ann/c old")
	id := strings.Fields(s.tx(t, "ann:pw", "is done", "submit", "equal ann/c old"))[1]
	s.tx(t, "ann:pw", "is done", "submit", "set ann/c new")
	to, err := url.Parse(s.urls[0])
	noError(t, err)
	honest, mux := httputil.NewSingleHostReverseProxy(to), http.NewServeMux()
	honest.Transport = s.http.Transport
	mux.Handle("/", honest)
	lie := func(pattern, text string) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) })
	}
	liar := httptest.NewServer(mux)
	defer liar.Close()
	args := []string{"get", "ann/c", "--user=ann:pw", "--url=" + liar.URL, s.memberKeys}
	lie("GET /tx", `{"key":"ann/c","value":"old","version":1}`)
	txSays(t, "old\n", args[:4]...)
	txSays(t, "no quorum has confirmed", args...)
	lie("POST /tx", `{"id":"`+id+`","outcome":"done"}`)
	txSays(t, "of another transaction", args...)
}

// refound begins a cluster of five with an export. It removes a member only by approvals, and after a restart
// has what it has written.
func refound(t *testing.T, file string) {
	dir := t.TempDir()
	up := launch(t, "up", "--protocol=pnyx", "--nodes=5", "--data="+dir, "--initial-data="+file,
		fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 60)))
	up.await(t, `Ready after`, 1)
	at, listen := endpoints(t, dir), freeport.Addr(t)
	txSays(t, "is done", "submit", "at pay 1 ; append pay s", "--url="+at[4])
	launch(t, "proxy", "--endpoints="+strings.Join(at, ","), "--listen="+listen,
		"--operator-key="+filepath.Join(dir, localcluster.OperatorKeyFile)).await(t, `Serving the etcd API`, 1)
	c := dial(t, listen)
	eventually(t, "the removal of a member is refused", func() bool {
		list, err := c.MemberList(t.Context())
		if err == nil {
			_, err = c.MemberRemove(t.Context(), list.Members[0].ID)
		}
		if err == nil {
			t.Fatal("a member was removed that the store goes on with")
		}
		return strings.Contains(err.Error(), "cannot do this") && strings.Contains(err.Error(), "tx change remove")
	})
	key := "--signing-key=" + filepath.Join(dir, localcluster.OperatorKeyFile)
	txSays(t, "1 of the 4 needed", "change", "remove", "n1", key, "--url="+at[1])
	txSays(t, "Approved by n2 (1 of 4): remove n1", "config", "--url="+at[1])
	txSays(t, "approves no change", "change", "withdraw", key, "--url="+at[1])
	txSays(t, "No change is pending", "config", "--url="+at[1])
	txSays(t, "in effect: era 2 has 4 members", "change", "remove", "n1", key, "--url="+strings.Join(at, ","))
	up.await(t, `Member n1 was removed`, 1)
	up.stop(t, syscall.SIGTERM)
	launch(t, "up", "--data="+dir).await(t, `Ready after`, 1)
	txSays(t, "secrets\n", "get", "pay", "--url="+at[4])
}

// A chain with TLS and users shows writes before they are confirmed, to those who may read their keys.
func TestSecuredChain(t *testing.T) {
	t.Parallel()
	s := startSecured(t, 1, "--protocol=nakamoto", "--block-time=1s", "--risk=10%", "--seal-cpu=0.5",
		"--initial-hash-rate=100000") // A busy processor without SHA instructions reaches that.
	s.addUsers(t)
	ask := func(user string) (int, string) {
		return get(t, s.http, "GET", s.urls[0]+"/unconfirmed", "",
			"Authorization: Basic "+base64.StdEncoding.EncodeToString([]byte(user)))
	}
	if code, text := ask("ann:no"); code != http.StatusUnauthorized {
		t.Errorf("with a wrong password: %d %s", code, text)
	}
	root := s.dial(t, "root")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for ctx.Err() == nil { // a block may be confirmed before anybody has looked
			_, _ = root.Txn(ctx).Then(clientv3.OpPut("pay", "secret"), clientv3.OpPut("/tx/ann/a", "1")).Commit()
		}
	}()
	eventually(t, "ann sees her key in the newest block", func() bool {
		_, text := ask("ann:pw")
		if strings.Contains(text, "secret") {
			t.Fatalf("ann is told: %s", text)
		}
		return strings.Contains(text, `"confirmations":1,"op":"put","key":"/tx/ann/a","value":"1"`)
	})
}
