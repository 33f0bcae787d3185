package connect

import (
	"crypto/tls"
	"errors"
	"net/http"
	"os"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/internal/tlsconfig"
)

// Flags are the login and TLS flags of every command that talks to a cluster. They have the names of etcdctl's.
type Flags struct {
	User     string `env:"ALTHING_USER" placeholder:"NAME[:PASSWORD]" help:"User, if authentication is enabled."`
	Password string `env:"ALTHING_PASSWORD" placeholder:"PASSWORD" help:"Password of --user."`
	CACert   string `name:"cacert" env:"ALTHING_CACERT" placeholder:"FILE" help:"CA of the members' certificates."`
	Cert     string `env:"ALTHING_CERT" placeholder:"FILE" help:"Client certificate."`
	Key      string `env:"ALTHING_KEY" placeholder:"FILE" help:"Private key of --cert."`

	prefix    string // of the flag names in messages
	keepAlive bool
}

// WithKeepAlive returns the flags for clients that ping a silent member during a call, and leave it if it hangs.
func (f Flags) WithKeepAlive() *Flags {
	f.keepAlive = true
	return &f
}

// WithPrefix returns the flags for a command that talks to two clusters, and names them as in --from-user.
func (f Flags) WithPrefix(prefix string) *Flags {
	f.prefix = prefix
	return &f
}

// Login returns the user name and the password, both empty without --user. As with etcdctl, --password takes
// all of --user as the name, so that a name may contain a colon.
func (f *Flags) Login() (name, password string, err error) {
	user, pass := "--"+f.prefix+"user", "--"+f.prefix+"password"
	name, password, both := strings.Cut(f.User, ":")
	switch {
	case f.User == "" && f.Password == "":
		return "", "", nil
	case name == "":
		return "", "", terminal.Usage(errors.New(user + ": expected a user name, as in " + user + "=NAME:PASSWORD"))
	case f.Password != "" && (!both || f.Password != os.Getenv("ALTHING_PASSWORD")):
		return f.User, f.Password, nil
	case password == "":
		return "", "", terminal.Usage(errors.New(user + ": expected NAME:PASSWORD, or a name and " + pass))
	}
	return name, password, nil
}

// TLS returns the client's TLS configuration, or nil if no TLS flag is set.
func (f *Flags) TLS() (*tls.Config, error) {
	files := tlsconfig.Files{Cert: f.Cert, Key: f.Key, CA: f.CACert}
	config, err := files.Client()
	if err != nil {
		return nil, terminal.Usage(err)
	}
	return config, nil
}

// Scheme returns the scheme for an address that has none, with "://".
func (f *Flags) Scheme() string {
	if f.CACert != "" || f.Cert != "" {
		return "https://"
	}
	return "http://"
}

// HTTP returns a client for the members' HTTP routes. It sends no password: the diagnostic routes need none, and
// their answers name further URLs, which must not receive it.
func (f *Flags) HTTP(timeout time.Duration) (*http.Client, error) {
	if _, _, err := f.Login(); err != nil {
		return nil, err
	}
	config, err := f.TLS()
	return &http.Client{Timeout: timeout, Transport: &http.Transport{TLSClientConfig: config}}, err
}

// Args returns the flags for a recommended command of althing or etcdctl, each preceded by a space. The password
// is replaced by the placeholder PASSWORD.
func (f *Flags) Args() string {
	var args string
	if name, _, _ := f.Login(); name != "" {
		args = " --user=" + quote(name) + ":PASSWORD"
	}
	for _, file := range [][2]string{{"cacert", f.CACert}, {"cert", f.Cert}, {"key", f.Key}} {
		if file[1] != "" {
			args += " --" + file[0] + "=" + quote(file[1])
		}
	}
	return args
}

// quote makes a string one word for a POSIX shell.
func quote(s string) string {
	if !strings.ContainsAny(s, " \t\n\"'\\$&;|<>()*?[]#~`!{}") {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
