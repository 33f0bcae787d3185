package instance

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"

	"althing/server/member"
)

// selfSign makes the certificates of --auto-tls and --peer-auto-tls, unless the directory has them.
func (c *Config) selfSign(mc *member.Config, log *slog.Logger) error {
	for _, side := range []struct {
		name string
		urls []*url.URL
		tls  *member.TLS
	}{{"client", slices.Concat(c.ClientURLs, c.HTTPURLs), &mc.ClientTLS}, {"peer", c.PeerURLs, &mc.PeerTLS}} {
		if !side.tls.SelfSigned {
			continue
		}
		var hosts []string
		for _, u := range side.urls {
			hosts = append(hosts, u.Host)
		}
		dir := filepath.Join(mc.Dir, "fixtures", side.name)
		if err := removeDamagedKeyPair(dir, log); err != nil {
			return err
		}
		info, err := transport.SelfCert(zap.NewNop(), dir, hosts, c.CertYears)
		if err != nil {
			return fmt.Errorf("make a certificate for %s: %w", strings.Join(hosts, ", "), err)
		}
		side.tls.Cert, side.tls.Key = info.CertFile, info.KeyFile
	}
	return nil
}

// removeDamagedKeyPair removes a self-signed certificate that does not parse or does not match its key, so that a new
// pair is made. Files that cannot be read are left to the code that loads them.
func removeDamagedKeyPair(dir string, log *slog.Logger) error {
	cert := filepath.Join(dir, "cert.pem")
	_, err := tls.LoadX509KeyPair(cert, filepath.Join(dir, "key.pem"))
	if unread := new(fs.PathError); err == nil || errors.As(err, &unread) {
		return nil
	}
	log.Warn("a self-signed certificate is damaged, and is replaced; clients that trust it need the new one",
		"file", cert, "error", err)
	return os.Remove(cert)
}
