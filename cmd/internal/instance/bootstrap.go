package instance

import (
	"maps"
	"slices"
	"strings"

	"althing/cmd/internal/flagutil"
	"althing/internal/terminal"
	"althing/server/discovery"
	"althing/server/member"
)

// Bootstrap holds the flags that say how a member without data finds its cluster.
type Bootstrap struct {
	Name           string   // --name
	InitialCluster []string // --initial-cluster, as NAME=URL
	Existing       bool     // --initial-cluster-state=existing
	Join           []string // --join
}

// CheckName validates the name of the member.
func (b Bootstrap) CheckName() error {
	if b.Name == "" || strings.ContainsAny(b.Name, "=,/\\ ") {
		return terminal.Wrong("name", b.Name, "expected a name without spaces, commas, slashes or =")
	}
	return nil
}

// Configure sets the founding members, or the members to join. c.PeerURLs must be set, and must resolve to the member's
// entry in InitialCluster; it is replaced by that entry.
func (b Bootstrap) Configure(c *member.Config) error {
	if b.Existing || len(b.Join) > 0 {
		// A member that has data needs no --join, so its absence is no error here.
		urls, err := flagutil.ParseURLs("join", b.Join)
		if c.Join = flagutil.URLStrings(urls); err != nil || len(c.Join) > 0 {
			return err
		}
		members, err := b.Members()
		for _, name := range slices.Sorted(maps.Keys(members)) {
			if name != b.Name {
				c.Others = append(c.Others, members[name]...)
			}
		}
		return err
	}
	if len(b.InitialCluster) == 0 {
		c.Founders = map[string][]string{b.Name: c.PeerURLs}
		return nil
	}
	var err error
	if c.Founders, err = b.Members(); err != nil {
		return err
	}
	all, mine := strings.Join(b.InitialCluster, ","), c.Founders[b.Name]
	if mine == nil {
		return terminal.Wrong("initial-cluster", all, "this member (--name=%s) is missing from the list", b.Name)
	}
	slices.Sort(mine)
	if !slices.Equal(mine, slices.Sorted(slices.Values(c.PeerURLs))) && discovery.SameHosts(mine, c.PeerURLs) {
		c.PeerURLs = mine // The other members know it by this spelling.
	}
	if !slices.Equal(mine, slices.Sorted(slices.Values(c.PeerURLs))) {
		return terminal.Wrong("initial-cluster", all,
			"%s is listed with %s, but --initial-advertise-peer-urls is %s: they must be "+
				"equal", b.Name, strings.Join(mine, ","), strings.Join(c.PeerURLs, ","))
	}
	return nil
}

// Members parses InitialCluster into peer URLs by member name.
func (b Bootstrap) Members() (map[string][]string, error) {
	members := make(map[string][]string)
	for _, entry := range b.InitialCluster {
		name, raw, ok := strings.Cut(strings.TrimSpace(entry), "=")
		// For an existing cluster, etcdctl prints no name for a member that was added but has not started.
		if !ok || name == "" && !b.Existing {
			return nil, terminal.Wrong("initial-cluster", strings.Join(b.InitialCluster, ","),
				"expected NAME=URL, not %q", entry)
		}
		urls, err := flagutil.ParseURLs("initial-cluster", []string{raw})
		if err != nil {
			return nil, err
		}
		members[name] = append(members[name], urls[0].String())
	}
	return members, nil
}
