package serve

import (
	"crypto/tls"
	"net/url"
	"slices"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/tlsutil"

	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/server/member"
)

// tlsFlags configure TLS and client certificates. Their names are etcd's.
type tlsFlags struct {
	CertFile                  string `placeholder:"FILE"`
	KeyFile                   string `placeholder:"FILE"`
	TrustedCAFile             string `name:"trusted-ca-file" placeholder:"FILE"`
	ClientCertAuth            bool
	ClientCertFile            string   `placeholder:"FILE"`
	ClientKeyFile             string   `placeholder:"FILE"`
	ClientCRLFile             string   `name:"client-crl-file" placeholder:"FILE"`
	ClientCertAllowedCN       []string `name:"client-cert-allowed-cn" placeholder:"NAME"`
	ClientCertAllowedHostname []string `placeholder:"HOST"`
	AutoTLS                   bool     `name:"auto-tls"`

	PeerCertFile            string `placeholder:"FILE"`
	PeerKeyFile             string `placeholder:"FILE"`
	PeerTrustedCAFile       string `name:"peer-trusted-ca-file" placeholder:"FILE"`
	PeerClientCertAuth      bool
	PeerClientCertFile      string   `placeholder:"FILE"`
	PeerClientKeyFile       string   `placeholder:"FILE"`
	PeerCRLFile             string   `name:"peer-crl-file" placeholder:"FILE"`
	PeerCertAllowedCN       []string `name:"peer-cert-allowed-cn" placeholder:"NAME"`
	PeerCertAllowedHostname []string `placeholder:"HOST"`
	PeerAutoTLS             bool     `name:"peer-auto-tls"`
	PeerSkipClientSANCheck  bool     `name:"peer-skip-client-san-verification" default:"true"`

	SelfSignedCertValidity int      `default:"1" placeholder:"YEARS"`
	CipherSuites           []string `placeholder:"NAME"`
	TLSMinVersion          string   `name:"tls-min-version" enum:"TLS1.2,TLS1.3" default:"TLS1.2"`
	TLSMaxVersion          string   `name:"tls-max-version" enum:",TLS1.2,TLS1.3" default:""`
}

// FlagHelp implements terminal.FlagHelper.
func (tlsFlags) FlagHelp() map[string]string {
	return map[string]string{
		"cert-file":        "TLS certificate that clients see.",
		"key-file":         "Private key of --cert-file.",
		"trusted-ca-file":  "CA that signs client certificates. With it, every client needs a certificate.",
		"client-cert-auth": "Require client certificates; --trusted-ca-file alone does so too.",
		"client-cert-file": "Certificate that this member presents at other members' client URLs (default: " +
			"--cert-file).",
		"client-key-file": "Private key of --client-cert-file.",
		"client-crl-file": "Certificate revocation list (CRL) for clients, PEM or DER. It is read again for each " +
			"connection.",
		"client-cert-allowed-cn":       "Common names of the client certificates that are accepted (default: all).",
		"client-cert-allowed-hostname": "Host names, one of which a client's certificate must match (default: any).",
		"auto-tls":                     "TLS for clients, with a self-signed certificate.",
		"peer-cert-file":               "TLS certificate that the other members see.",
		"peer-key-file":                "Private key of --peer-cert-file.",
		"peer-trusted-ca-file": "CA that signs members' certificates. With it, every member needs a " +
			"certificate.",
		"peer-client-cert-auth": "Require certificates of members; --peer-trusted-ca-file alone does so too.",
		"peer-client-cert-file": "Certificate that this member presents when it connects to a peer (default: " +
			"--peer-cert-file).",
		"peer-client-key-file": "Private key of --peer-client-cert-file.",
		"peer-crl-file": "Certificate revocation list (CRL) for members, PEM or DER. It is read again for each " +
			"connection.",
		"peer-cert-allowed-cn":       "Common names of the members' certificates that are accepted (default: all).",
		"peer-cert-allowed-hostname": "Host names, one of which a member's certificate must match (default: any).",
		"peer-auto-tls": "TLS between members, with self-signed certificates. It encrypts the traffic, but does not " +
			"authenticate members.",
		"peer-skip-client-san-verification": "Accept a member's certificate from an address that its subject " +
			"alternative names (SANs) do not list (default: true; in etcd: false).",
		"self-signed-cert-validity": "Years for which the certificates of --auto-tls and --peer-auto-tls are valid.",
		"cipher-suites":             "Cipher suites for TLS 1.2, under Go's names (default: Go's choice).",
		"tls-min-version":           "Lowest version of TLS: TLS1.2 or TLS1.3.",
		"tls-max-version":           "Highest version of TLS: TLS1.2 or TLS1.3 (default: the newest).",
	}
}

// A tlsSide is the TLS configuration toward either clients or peers, with the names of its flags.
type tlsSide struct {
	prefix  string // of its flags
	crl     string // flag of its revocation list
	allowed string // prefix of the flags that name certificates
	urlFlag string
	urls    []*url.URL
	tls     *member.TLS
}

// configureTLS reads the settings of TLS for clients and for members.
func (s *Command) configureTLS(cfg *instance.Config) error {
	suites, err := cipherSuites(s.CipherSuites)
	if err != nil {
		return err
	}
	low, high := tlsVersions[s.TLSMinVersion], tlsVersions[s.TLSMaxVersion]
	switch {
	case high != 0 && low > high:
		return terminal.Wrong("tls-max-version", s.TLSMaxVersion, "expected at least "+
			"--tls-min-version=%s", s.TLSMinVersion)
	case low == tls.VersionTLS13 && len(suites) > 0:
		return terminal.Wrong("cipher-suites", strings.Join(s.CipherSuites, ","), "the cipher suites of TLS 1.3 "+
			"cannot be chosen: leave the flag out with --tls-min-version=TLS1.3")
	case s.SelfSignedCertValidity < 1 || s.SelfSignedCertValidity > 100:
		return terminal.Wrong("self-signed-cert-validity", s.SelfSignedCertValidity, "expected from 1 to 100 years")
	}
	c := &cfg.Member
	c.ClientTLS = member.TLS{
		Cert: s.CertFile, Key: s.KeyFile, CA: s.TrustedCAFile, ClientAuth: s.ClientCertAuth,
		ClientCert: s.ClientCertFile, ClientKey: s.ClientKeyFile, Revoked: s.ClientCRLFile,
		Names: s.ClientCertAllowedCN, Hosts: s.ClientCertAllowedHostname, SelfSigned: s.AutoTLS && s.CertFile == "",
	}
	c.PeerTLS = member.TLS{
		Cert: s.PeerCertFile, Key: s.PeerKeyFile, CA: s.PeerTrustedCAFile, ClientAuth: s.PeerClientCertAuth,
		ClientCert: s.PeerClientCertFile, ClientKey: s.PeerClientKeyFile, Revoked: s.PeerCRLFile,
		Names: s.PeerCertAllowedCN, Hosts: s.PeerCertAllowedHostname, SelfSigned: s.PeerAutoTLS && s.PeerCertFile == "",
		AtHome: !s.PeerSkipClientSANCheck,
	}
	cfg.CertYears = uint(s.SelfSignedCertValidity)
	clients := slices.Concat(cfg.ClientURLs, cfg.HTTPURLs)
	for _, d := range []tlsSide{
		{"", "client-crl-file", "client-cert-allowed-", "listen-client-urls", clients, &c.ClientTLS},
		{"peer-", "peer-crl-file", "peer-cert-allowed-", "listen-peer-urls", cfg.PeerURLs, &c.PeerTLS},
	} {
		d.tls.Ciphers, d.tls.Min, d.tls.Max = suites, low, high
		if err := d.check(); err != nil {
			return err
		}
		if open := slices.DeleteFunc(slices.Clone(d.urls), flagutil.IsSecure); len(open) > 0 && d.tls.On() {
			cfg.Warnings = append(cfg.Warnings, "these URLs have no TLS, and clients need no certificate there: "+
				strings.Join(flagutil.URLStrings(open), ", "))
		}
	}
	secureRedis(cfg)
	for _, u := range cfg.MetricsURLs {
		if flagutil.IsSecure(u) && c.ClientTLS.Cert == "" && !c.ClientTLS.SelfSigned {
			return terminal.Wrong("listen-metrics-urls", u, "client TLS key/cert (--cert-file, --key-file) "+
				"must be provided for metrics secure url") // the words of etcd, which programs look for
		}
	}
	return nil
}

// secureRedis keeps the default Redis URL, which has no TLS, from bypassing client certificates. Any other plain Redis
// URL beside TLS gets a warning, as a plain client URL does.
func secureRedis(cfg *instance.Config) {
	const advice = "for Redis over TLS, set --listen-redis-urls=rediss://HOST:PORT"
	var plain []string
	for _, u := range cfg.RedisURLs {
		if !flagutil.IsSecure(u) {
			plain = append(plain, "redis://"+u.Host)
		}
	}
	switch t := &cfg.Member.ClientTLS; {
	case len(plain) == 0 || !t.On():
	case cfg.DefaultRedis && t.CA != "": // A trusted CA requires certificates even without --client-cert-auth.
		cfg.RedisURLs = nil
		cfg.Warnings = append(cfg.Warnings, "the default Redis port is closed, because it has no TLS and clients "+
			"need a certificate: "+advice)
	default:
		cfg.Warnings = append(cfg.Warnings, "these Redis URLs have no TLS, and clients need no certificate there: "+
			strings.Join(plain, ", ")+"; "+advice)
	}
}

// check compares the flags of one side with each other, and with its URLs.
func (d *tlsSide) check() error {
	t := d.tls
	if (t.Cert == "") != (t.Key == "") {
		return terminal.Wrong(d.prefix+"cert-file", t.Cert, "expected together with --%skey-file", d.prefix)
	}
	if (t.ClientCert == "") != (t.ClientKey == "") {
		return terminal.Wrong(d.prefix+"client-cert-file", t.ClientCert, "expected together with "+
			"--%sclient-key-file", d.prefix)
	}
	if t.ClientAuth && t.CA == "" {
		return terminal.Wrong(d.prefix+"client-cert-auth", true, "expected with --%strusted-ca-file", d.prefix)
	}
	for _, limit := range []struct{ flag, value string }{
		{d.crl, t.Revoked}, {d.allowed + "cn", strings.Join(t.Names, ",")},
		{d.allowed + "hostname", strings.Join(t.Hosts, ",")},
	} {
		if limit.value != "" && t.CA == "" {
			return terminal.Wrong(limit.flag, limit.value, "expected with --%strusted-ca-file: without it nobody "+
				"needs a certificate", d.prefix)
		}
	}
	if len(t.Names) > 0 && len(t.Hosts) > 0 {
		return terminal.Wrong(d.allowed+"cn", strings.Join(t.Names, ","), "expected without --%shostname", d.allowed)
	}
	return d.schemes()
}

// schemes compares the schemes of the URLs with the flags. Client URLs may mix TLS and plain text, but peer URLs must
// not.
func (d *tlsSide) schemes() error {
	t, plain := d.tls, 0
	for _, u := range d.urls {
		switch {
		case flagutil.IsSecure(u) && t.Cert == "" && !t.SelfSigned:
			return terminal.Wrong(d.urlFlag, u, "expected --%[1]scert-file and --%[1]skey-file with "+
				"%[2]s", d.prefix, u.Scheme)
		case !flagutil.IsSecure(u):
			plain++
		}
	}
	if t.On() && (plain == len(d.urls) || plain > 0 && d.prefix != "") {
		return terminal.Wrong(d.urlFlag, strings.Join(flagutil.URLStrings(d.urls), ","),
			"expected https, because the TLS flags are set")
	}
	return nil
}

// tlsVersions are the values of --tls-min-version and --tls-max-version.
var tlsVersions = map[string]uint16{"TLS1.2": tls.VersionTLS12, "TLS1.3": tls.VersionTLS13}

// cipherSuites returns the numbers of cipher suites.
func cipherSuites(names []string) ([]uint16, error) {
	if len(names) == 0 {
		return nil, nil
	}
	ids, err := tlsutil.GetCipherSuites(names)
	if err != nil {
		return nil, terminal.Wrong("cipher-suites", strings.Join(names, ","), "%v: expected names such as %s", err,
			tls.CipherSuites()[len(tls.CipherSuites())-1].Name)
	}
	return ids, nil
}
