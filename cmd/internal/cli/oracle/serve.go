package oracle

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"slices"

	"althing/internal/fdlimit"
	"althing/internal/signing"
	"althing/internal/terminal"
	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/process"
	"althing/server/oraclenode"
	"althing/server/oraclenode/fetch"
	"althing/server/telemetry"
	"althing/sim/oraclesim"
)

const keyName = "signing.key"

type serveCommand struct {
	networkFlags
	DataDir     string `default:"oracle-data" placeholder:"DIR" help:"Directory for this operator's votes and reports."`
	SigningKey  string `placeholder:"FILE"`
	ListenPeer  string `placeholder:"HOST:PORT"`
	ListenAPI   string `name:"listen-api" placeholder:"HOST:PORT"`
	HistorySize int64  `default:"256MiB" placeholder:"BYTES" help:"Size of the earlier reports that are kept."`
	LogLevel    string `enum:"debug,info,warn,error" default:"info" help:"debug, info, warn or error."`
	LogFormat   string `enum:"text,json" default:"text" help:"text or json."`
	Lie         bool   `help:"Act as a Byzantine operator, to rehearse how the others and their alerts react."`
}

// FlagHelp implements terminal.FlagHelper.
func (serveCommand) FlagHelp() map[string]string {
	return map[string]string{
		"signing-key": "Private key, which says which operator this is (default: signing.key in the data directory).",
		"listen-peer": "Address to listen on for other operators (default: its peer in the configuration).",
		"listen-api":  "Address to listen on for readers (default: its api in the configuration).",
	}
}

// Run serves until SIGINT or SIGTERM, and reloads the file on SIGHUP.
func (s *serveCommand) Run(to *terminal.Output) error {
	c, err := s.network()
	if err != nil {
		return err
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	reload := hangups(ctx)
	o, err := s.options(c, to)
	if err != nil {
		return err
	}
	o.Reload = reload
	return oraclenode.Run(ctx, o)
}

// options finds the operator by its key, and opens its ports.
func (s *serveCommand) options(c *feeds.Config, to *terminal.Output) (o oraclenode.Options, err error) {
	o = oraclenode.Options{Config: c, Dir: s.DataDir, HistoryBytes: s.HistorySize}
	if err := s.check(c); err != nil {
		return o, err
	}
	keyFlags := operatorKeyFlags{s.DataDir, s.SigningKey}
	if o.Key, err = keyFlags.key(); err != nil {
		return o, err
	}
	public := signing.Of(o.Key)
	number := c.Network.Number(public[:])
	if number == 0 {
		return o, badFile(s.Config, "no operator has the key %s, which is that of %s: add it, or name another with "+
			"--signing-key", public, keyFlags.file())
	}
	if s.Lie {
		o.Wrap = func(p process.Process) process.Process { return oraclesim.Liar(p, process.ID(number)) }
	}
	if o.Fetcher, err = fetch.New(c, os.Getenv); err != nil {
		return o, badFile(s.Config, "%w", err)
	}
	name := c.Network.Operator(number).Name
	signer := evm.OperatorKey(o.Key).Address()
	if err := s.checkSigner(c, name, signer); err != nil {
		return o, err
	}
	o.Load = func() (oraclenode.Update, error) { return s.reload(name, signer, c.Addresses[name]) }
	level, err := telemetry.ParseLevel(s.LogLevel)
	if err != nil {
		return o, err
	}
	o.Log = logger(name, telemetry.Format(s.LogFormat), level, to)
	if o.Peers, o.API, err = s.listen(c.Addresses[name]); err != nil {
		return o, err
	}
	o.API = fdlimit.Clients(o.API, o.Log)
	return o, nil
}

func (s *serveCommand) check(c *feeds.Config) error {
	if s.HistorySize <= 0 {
		return terminal.Wrong("history-size", s.HistorySize, "expected more than 0, such as 1GB")
	}
	if len(c.Feeds) == 0 {
		return badFile(s.Config, "it has no feeds")
	}
	owners := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(c.Addresses)) {
		peer := c.Addresses[name].Peer
		if peer == "" {
			return badFile(s.Config, "operator %s has no address: add \"peer: HOST:PORT\"", name)
		} else if other := owners[peer]; other != "" {
			return badFile(s.Config, "operators %s and %s have the same peer, %s", other, name, peer)
		}
		owners[peer] = name
	}
	return nil
}

// checkSigner returns an error if the configuration has another EVM address for this operator than its key gives.
func (s *serveCommand) checkSigner(c *feeds.Config, name string, signer evm.Address) error {
	if listed, ok := c.Signers[name]; ok && listed != signer {
		return badFile(s.Config, "operator %s has \"evm: %s\", but signs as %s: correct that line", name, listed,
			signer)
	}
	return nil
}

func (s *serveCommand) listen(own feeds.Addresses) (peers, api net.Listener, err error) {
	const hint = "listen for %s: %w; --listen-%s takes another address, such as 0.0.0.0:PORT behind NAT"
	address := s.ListenAPI
	if address == "" {
		u, err := url.Parse(own.API)
		if err != nil || u.Scheme != "http" {
			return nil, nil, badFile(s.Config, "this operator has no \"api: http://HOST:PORT\": add it, or, behind a "+
				"proxy for https, give --listen-api")
		}
		address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80"))
	}
	if peers, err = net.Listen("tcp", cmp.Or(s.ListenPeer, own.Peer)); err != nil {
		return nil, nil, fmt.Errorf(hint, "operators", err, "peer")
	}
	if api, err = net.Listen("tcp", address); err != nil {
		return nil, nil, errors.Join(fmt.Errorf(hint, "readers", err, "api"), peers.Close())
	}
	return peers, api, nil
}
