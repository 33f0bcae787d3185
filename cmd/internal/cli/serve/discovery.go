package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/server/discovery"
	"althing/server/member"
)

// discoveryFlags say where the founding members of a cluster are found. Their names are etcd's.
type discoveryFlags struct {
	DiscoverySRV     string `name:"discovery-srv" placeholder:"DOMAIN"`
	DiscoverySRVName string `name:"discovery-srv-name" placeholder:"SUFFIX"`

	DiscoveryToken     string   `placeholder:"TOKEN"`
	DiscoveryEndpoints []string `placeholder:"URL"`

	DiscoveryDialTimeout           time.Duration `default:"2s"`
	DiscoveryRequestTimeout        time.Duration `default:"5s"`
	DiscoveryKeepaliveTime         time.Duration `default:"2s"`
	DiscoveryKeepaliveTimeout      time.Duration `default:"6s"`
	DiscoveryInsecureTransport     bool          `default:"true"`
	DiscoveryInsecureSkipTLSVerify bool          `name:"discovery-insecure-skip-tls-verify"`
	DiscoveryCert                  string        `placeholder:"FILE"`
	DiscoveryKey                   string        `placeholder:"FILE"`
	DiscoveryCACert                string        `name:"discovery-cacert" placeholder:"FILE"`
	DiscoveryUser                  string        `placeholder:"NAME:PASSWORD"`
	DiscoveryPassword              string

	Discovery      string `placeholder:"URL"`
	DiscoveryProxy string `placeholder:"URL"`
}

// FlagHelp implements terminal.FlagHelper.
func (discoveryFlags) FlagHelp() map[string]string {
	return map[string]string{
		"discovery-srv": "Domain whose SRV records _etcd-server._tcp and _etcd-server-ssl._tcp list the founding " +
			"members.",
		"discovery-srv-name": "Suffix of the names of these records, after a dash.",
		"discovery-token":    "Name of the new cluster in the store at --discovery-endpoints.",
		"discovery-endpoints": "Client URLs of a running cluster in whose store the founding members " +
			"find each other.",
		"discovery-dial-timeout":             "Time limit for connecting to --discovery-endpoints.",
		"discovery-request-timeout":          "Time limit for a request to --discovery-endpoints.",
		"discovery-keepalive-time":           "Idle time after which --discovery-endpoints are pinged.",
		"discovery-keepalive-timeout":        "Time that --discovery-endpoints have to answer a ping.",
		"discovery-insecure-transport":       "Connect to --discovery-endpoints without TLS.",
		"discovery-insecure-skip-tls-verify": "Do not check the certificates of --discovery-endpoints.",
		"discovery-cert":                     "Certificate of this client of --discovery-endpoints.",
		"discovery-key":                      "Private key of --discovery-cert.",
		"discovery-cacert":                   "CA that signs the certificates of --discovery-endpoints.",
		"discovery-user":                     "User of --discovery-endpoints, with its password or without.",
		"discovery-password":                 "Password of --discovery-user.",
		"discovery":                          "Not supported: etcd's discovery service of version 2.",
		"discovery-proxy":                    "Not supported, like --discovery.",
	}
}

// configureDiscovery chooses how the founding members are found.
func (s *Command) configureDiscovery(cfg *instance.Config) error {
	switch {
	case s.DiscoveryProxy != "":
		return terminal.Wrong("discovery-proxy", s.DiscoveryProxy, "works only with --discovery, which is gone: "+
			"leave it out")
	case s.Discovery != "":
		return terminal.Wrong("discovery", s.Discovery, "etcd's discovery service of version 2 is gone: use "+
			"--discovery-srv, --discovery-endpoints or --initial-cluster")
	case (s.DiscoveryToken == "") != (len(s.DiscoveryEndpoints) == 0):
		return terminal.Wrong("discovery-token", s.DiscoveryToken, "expected together with --discovery-endpoints")
	case s.DiscoverySRV == "" && s.DiscoveryToken == "":
		return nil
	case s.DiscoverySRV != "" && s.DiscoveryToken != "" || len(s.InitialCluster) > 0 || len(s.Join) > 0:
		return terminal.Wrong("discovery-srv", s.DiscoverySRV, "expected only one of --discovery-srv, "+
			"--discovery-endpoints, --initial-cluster and --join")
	case s.DiscoverySRV != "":
		cfg.Member.Discover = s.lookUp
	default:
		cfg.Member.Token = s.DiscoveryToken
		cfg.Member.Discover = s.register
	}
	return nil
}

// registryClient returns the settings for connecting to the cluster that stores the registry.
func (s *Command) registryClient() *clientv3.ConfigSpec {
	user, password, _ := strings.Cut(s.DiscoveryUser, ":")
	return &clientv3.ConfigSpec{
		Endpoints: s.DiscoveryEndpoints, DialTimeout: s.DiscoveryDialTimeout, RequestTimeout: s.DiscoveryRequestTimeout,
		KeepAliveTime: s.DiscoveryKeepaliveTime, KeepAliveTimeout: s.DiscoveryKeepaliveTimeout,
		Secure: &clientv3.SecureConfig{
			Cert: s.DiscoveryCert, Key: s.DiscoveryKey, Cacert: s.DiscoveryCACert,
			InsecureTransport: s.DiscoveryInsecureTransport, InsecureSkipVerify: s.DiscoveryInsecureSkipTLSVerify,
		},
		Auth: &clientv3.AuthConfig{Username: user, Password: cmp.Or(s.DiscoveryPassword, password)},
	}
}

func (s *Command) srv() discovery.SRV {
	return discovery.SRV{Domain: s.DiscoverySRV, Suffix: s.DiscoverySRVName}
}

// lookUp finds the founding members, or those of the cluster to join, in DNS.
func (s *Command) lookUp(ctx context.Context, c *member.Config) error {
	members, own, err := s.srv().Lookup(ctx, c.PeerURLs)
	switch {
	case err != nil:
		return fmt.Errorf("--discovery-srv=%s: %w", s.DiscoverySRV, err)
	case s.InitialClusterState == "existing":
		delete(members, own)
		for _, urls := range members {
			c.Others = append(c.Others, urls...)
		}
		return nil
	case own == "":
		return fmt.Errorf("--discovery-srv=%s: none of the members found is at %s: set "+
			"--initial-advertise-peer-urls to one of %s", s.DiscoverySRV, strings.Join(c.PeerURLs, ","),
			strings.Join(slices.Sorted(maps.Keys(members)), ", "))
	}
	c.Founders, c.Founder, c.PeerURLs = members, own, members[own]
	return nil
}

// register finds the founding members in the registry that another cluster stores.
func (s *Command) register(ctx context.Context, c *member.Config) error {
	registry := discovery.Registry{Client: s.registryClient(), Token: s.DiscoveryToken}
	founders, err := registry.Register(ctx, c.Name, c.PeerURLs)
	switch {
	case errors.As(err, new(discovery.SizeError)):
		return fmt.Errorf("--discovery-token=%s: %w", s.DiscoveryToken, err)
	case err != nil:
		return fmt.Errorf("--discovery-endpoints: %w", err)
	}
	c.Founders, err = instance.Bootstrap{InitialCluster: founders}.Members()
	if err == nil && c.Founders[c.Name] == nil {
		return fmt.Errorf("--discovery-token=%s: the cluster already has its %d members, %s: use a new token, or add "+
			"this member with etcdctl member add", s.DiscoveryToken, len(c.Founders), strings.Join(founders, ","))
	}
	return err
}
