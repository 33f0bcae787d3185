package up

import (
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"althing/cmd/internal/cli/serve"
	"althing/cmd/internal/localcluster"
	"althing/confirm"
	"althing/internal/terminal"
	"althing/protocol/pnyx"
	"althing/server/mode/pow"
)

// printUsage prints the addresses, the files and how to try the cluster.
func (u *Command) printUsage(c *localcluster.Layout, link string, to *terminal.Output) {
	dir := u.Data
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	var endpoints []string
	var b strings.Builder
	for _, m := range c.Members {
		endpoints = append(endpoints, m.Client)
		fmt.Fprintf(&b, "  %-4s http://%s   metrics http://%s/metrics   log %s\n", m.Name, m.Client, m.Metrics,
			filepath.Join(dir, m.Name, "log.jsonl"))
	}
	all := strings.Join(endpoints, ",")
	try := fmt.Sprintf("  althing status --endpoints %s\n  althing put greeting hello --endpoints %[1]s\n"+
		"  althing get greeting --endpoints %[1]s\n  # or, with etcd's client:\n"+
		"  etcdctl --endpoints %[1]s put greeting hello\n", all)
	switch p, _ := serve.FindProtocol(c.ProtocolName()); {
	case u.Ranges > 0:
		try += fmt.Sprintf("  althing ranges --endpoints %s\n", all)
	case p.Facts.Seals:
		try = chainExamples(c, all)
	case p.Name == pnyx.Protocol.Name:
		try = fmt.Sprintf("  althing tx submit --url http://%s set greeting hello\n"+
			"  althing tx get --url http://%s greeting\n"+
			"  althing tx config --url http://%[1]s\n"+
			"  # The operator's key approves a change at all members; see althing tx change --help:\n"+
			"  althing tx change policies FILE --signing-key %[3]s --url %[4]s\n",
			c.Members[0].Client, c.Members[1%len(c.Members)].Client,
			filepath.Join(dir, localcluster.OperatorKeyFile), all)
	case p.Facts.Stores:
		first, last := c.Members[0], c.Members[len(c.Members)-1]
		try = fmt.Sprintf("  curl -X PUT http://%s/buckets/fruit/keys/apple -H 'Content-Type: text/plain' -d green\n"+
			"  curl http://%s/buckets/fruit/keys/apple\n", first.Client, last.Client)
		if _, port, err := net.SplitHostPort(first.Redis); err == nil {
			try += "  redis-cli -p " + port + " incr visits\n"
		}
	}
	fmt.Fprintf(to.Out, "\nA cluster of %d, with its data in %s:\n\n%s\nLook at it, and break it: %s\n\n"+
		"Try it:\n\n%s\nCtrl-C stops it.\n\n", len(c.Members), dir, b.String(), link, try)
}

// chainExamples returns example commands for a proof-of-work cluster.
func chainExamples(c *localcluster.Layout, endpoints string) string {
	risk := ""
	if r, err := confirm.Rosenfeld.Risk(0.1, c.Confirmations); err == nil {
		risk = fmt.Sprintf("; a member with 10%% of all power undoes one in %.0f", 1/r)
	}
	var b strings.Builder
	wait := time.Duration(c.Confirmations) * c.BlockTime
	fmt.Fprintf(&b, "  # Answered after %d blocks, about %v%s:\n", c.Confirmations, wait, risk)
	fmt.Fprintf(&b, "  etcdctl --command-timeout=%v --endpoints %s put greeting hello\n", 5*wait, endpoints)
	fmt.Fprintf(&b, "  # Answered immediately, with what has as many confirmations:\n")
	fmt.Fprintf(&b, "  etcdctl --endpoints %s get greeting --consistency=s\n", endpoints)
	fmt.Fprintf(&b, "  # Writes in newer blocks:\n  curl -s http://%s%s\n", c.Members[0].Client, pow.UnconfirmedPath)
	fmt.Fprintf(&b, "  # The headers of the chain:\n")
	fmt.Fprintf(&b, "  curl -s http://%s%s -o headers.bin && althing check headers headers.bin\n", c.Members[0].Metrics,
		pow.HeadersPath)
	if c.Open {
		b.WriteString(joinExample(c))
	}
	return b.String()
}

// joinExample returns the command that adds a miner to an open network, at the ports that a further member would have.
func joinExample(c *localcluster.Layout) string {
	host, text, _ := net.SplitHostPort(c.Members[len(c.Members)-1].Client) // The layout has valid addresses.
	port, _ := strconv.Atoi(text)
	url := func(offset int) string {
		return "http://" + net.JoinHostPort(host, strconv.Itoa(port+localcluster.PortStep+offset))
	}
	return fmt.Sprintf("  # Another miner, which leaves with Ctrl-C:\n"+
		"  althing serve --protocol nakamoto --join http://%s --name miner --confirmations %d \\\n"+
		"    --listen-client-urls %s --listen-peer-urls %s --listen-metrics-urls %s\n",
		c.Members[0].Client, c.Confirmations, url(0), url(1), url(2))
}
