// Package emit turns a plan into what starts it: command lines, a Docker Compose file,
// or Kubernetes manifests, all of "althing serve". What they say beyond the numbers of
// the plan is in the templates beside this file, to be read there.
//
// A plan can be emitted only if such a cluster is all that it recommends
// (plan.Plan.Served). Manifests are checked by their structure alone: no test here
// runs Docker or Kubernetes.
package emit

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"althing/plan"
)

// Forms are what a plan can be written as.
var Forms = []string{"serve", "compose", "kubernetes"}

// ErrNotServed says that a plan recommends what "althing serve" is not.
var ErrNotServed = errors.New(`"althing serve" does not run it`)

// Options are what a plan does not say.
type Options struct {
	Image string   // that runs althing, for containers; DefaultImage, if empty
	Hosts []string // where the nodes are, HOST or HOST:PORT of the port for clients; n1, n2, …, if empty
}

// DefaultImage is what the Dockerfile at the top of the repository is built as.
const DefaultImage = "althing:latest"

// The ports of a member: for clients; the next two for the others, and for probes and
// metrics.
const clientPort = 2379

//go:embed template
var templates embed.FS

var parsed = template.Must(template.New("").Funcs(template.FuncMap{"join": strings.Join}).
	ParseFS(templates, "template/*"))

// A node is one member, as the templates see it.
type node struct {
	Name, Host, Region    string
	Client, Peer, Metrics int
	Site                  *site
}

// A cluster is what the templates are given.
type cluster struct {
	Plan     *plan.Plan
	Image    string
	Nodes    []node
	Options  []string // flags that all members have alike
	Founders string   // of --initial-cluster
	Lost     int      // members that may be away
	Others   int      // hosts that need no member
	Sites    []*site
	Leader   string // the region whose members have a higher leader priority, if any
	Signs    bool   // members sign, and need keys
	Bucket   string // where a store has the properties of a bucket; "": it is no store
	Props    string // what the plan says of them
}

// Published is the port of the machine by which clients reach node i of a Compose file.
func (c *cluster) Published(i int) int { return clientPort + 10*i }

// Local reports whether the image is the one that the Dockerfile builds, which is in no registry.
func (c *cluster) Local() bool { return c.Image == DefaultImage }

// ReadySeconds is what a probe of readiness may take: it asks a quorum.
func (c *cluster) ReadySeconds() int { return max(5, (c.Plan.Configuration.RequestMS+999)/1000) }

// Write writes what starts a plan, in one of the Forms. Errors: ErrNotServed, a form,
// image or host that is none, as many hosts as there are not nodes, more than 100 nodes,
// and those of the writer.
func Write(to io.Writer, p *plan.Plan, form string, o Options) error {
	if !slices.Contains(Forms, form) {
		return fmt.Errorf("emit: unknown form %q: expected one of %s", form, strings.Join(Forms, ", "))
	}
	if !p.Served() {
		return fmt.Errorf("emit: %s: %w", p.Protocol.Name, ErrNotServed)
	}
	c, err := clusterOf(p, form, o)
	if err != nil {
		return err
	}
	if c.Signs = p.FaultTolerance.Liars > 0; c.Signs && form != "serve" {
		return fmt.Errorf("emit: members of %s need keys that only they can read, which no manifest should contain: "+
			"use the form serve, and mount a signing.key for each member", p.Protocol.Name)
	}
	var b bytes.Buffer // all or nothing
	if err := parsed.ExecuteTemplate(&b, form, c); err != nil {
		return fmt.Errorf("emit: %w", err)
	}
	_, err = to.Write(b.Bytes())
	return err
}

var (
	images = regexp.MustCompile(`^[a-z0-9][A-Za-z0-9._/:@-]{0,255}$`)
	hosts  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]{0,252}$`)
)

func clusterOf(p *plan.Plan, form string, o Options) (*cluster, error) {
	n := p.Configuration.Voters
	if d := p.Division(); d != nil {
		n = d.Members
	}
	c := &cluster{Plan: p, Image: o.Image, Options: options(p), Lost: p.FaultTolerance.Crashes}
	if c.Image == "" {
		c.Image = DefaultImage
	}
	switch {
	case n > plan.MaxMembers:
		return nil, fmt.Errorf("emit: %d nodes: no more than %d can be emitted", n, plan.MaxMembers)
	case !images.MatchString(c.Image):
		return nil, fmt.Errorf("emit: %q is not a valid image name", c.Image)
	case len(o.Hosts) > 0 && form != "serve":
		return nil, fmt.Errorf("emit: %s takes no hosts: it chooses their names itself", form)
	case len(o.Hosts) > n && len(o.Hosts) == p.Configuration.Nodes:
		c.Others, o.Hosts = len(o.Hosts)-n, o.Hosts[:n]
	case len(o.Hosts) > 0 && len(o.Hosts) != n:
		return nil, fmt.Errorf("emit: %d hosts for %d nodes", len(o.Hosts), n)
	}
	c.Sites = sitesOf(p, n)
	if i := slices.IndexFunc(c.Sites, func(s *site) bool { return s.Leads }); i >= 0 {
		c.Leader = c.Sites[i].Region
	}
	c.Bucket, c.Props = p.Bucket()
	var founders []string
	for i := range n {
		m, err := c.member(i, form, o)
		if err != nil {
			return nil, err
		}
		c.Nodes = append(c.Nodes, m)
		founders = append(founders, fmt.Sprintf("%s=http://%s", m.Name, address(m.Host, m.Peer)))
	}
	c.Founders = strings.Join(founders, ",")
	return c, nil
}

func (c *cluster) member(i int, form string, o Options) (node, error) {
	m := node{Name: fmt.Sprint("n", i+1), Region: c.Plan.Region(i), Site: c.Sites[i%len(c.Sites)]}
	m.Host = m.Name
	if form == "kubernetes" { // as its StatefulSet calls it
		m.Name = fmt.Sprint(m.Site.Name, "-", i/len(c.Sites))
		m.Host = m.Name + ".althing"
	}
	m.Client = clientPort
	if len(o.Hosts) > 0 {
		host, port, err := net.SplitHostPort(o.Hosts[i])
		if err != nil {
			host, port = o.Hosts[i], strconv.Itoa(clientPort)
		}
		m.Host = host
		m.Client, err = strconv.Atoi(port)
		if err != nil || m.Client < 1 || m.Client > 65533 ||
			!hosts.MatchString(host) && net.ParseIP(host) == nil {
			return m, fmt.Errorf("emit: expected a host, or a host and a port up to 65533, not %q", o.Hosts[i])
		}
	}
	m.Peer, m.Metrics = m.Client+1, m.Client+2
	return m, nil
}

func address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// ClientURL, PeerURL and MetricsURL are where others reach a node.
func (m node) ClientURL() string  { return "http://" + address(m.Host, m.Client) }
func (m node) PeerURL() string    { return "http://" + address(m.Host, m.Peer) }
func (m node) MetricsURL() string { return "http://" + address(m.Host, m.Metrics) }

// options are the flags of "althing serve" that say what the plan says.
func options(p *plan.Plan) []string {
	c := &p.Configuration
	all := []string{
		"--protocol=" + p.Row,
		fmt.Sprint("--heartbeat-interval=", c.HeartbeatMS),
		fmt.Sprint("--election-timeout=", c.TimeoutMS),
	}
	if c.Election > 0 && p.Row == "multipaxos" {
		all = append(all, fmt.Sprintf("--quorums=%d,%d", c.Election, c.Quorum))
	}
	if c.Acknowledged > 0 {
		all = append(all, fmt.Sprint("--acks=", c.Acknowledged))
	}
	if d := p.Division(); d != nil {
		all = append(all, fmt.Sprint("--ranges=", d.Ranges), fmt.Sprint("--range-copies=", d.Copies))
		if d.Clock {
			all = append(all, "--range-order=clock")
		}
		if d.Clock && d.Promised { // otherwise the kernel is asked
			all = append(all, fmt.Sprintf("--clock-uncertainty=%dus", d.Uncertainty.Microseconds()))
		}
	}
	return all
}
