package serve

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// domains has this program ask a server of the test for names, which knows these records.
func domains(t *testing.T, records map[string][]dnsmessage.ResourceBody) {
	t.Helper()
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		b := make([]byte, 4096)
		for {
			n, from, err := server.ReadFrom(b)
			if err != nil {
				return // closed
			}
			if answer, err := answerTo(b[:n], records); err == nil {
				_, _ = server.WriteTo(answer, from) // whoever asks does so again
			}
		}
	}()
	was := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", server.LocalAddr().String())
	}}
	t.Cleanup(func() {
		net.DefaultResolver = was
		server.Close()
	})
}

// answerTo returns the answer to a question about a name.
func answerTo(b []byte, records map[string][]dnsmessage.ResourceBody) ([]byte, error) {
	var m dnsmessage.Message
	if err := m.Unpack(b); err != nil {
		return nil, err
	}
	q := m.Questions[0]
	m.Response, m.RecursionAvailable, m.Additionals = true, true, nil
	found, ok := records[q.Name.String()]
	if !ok {
		m.RCode = dnsmessage.RCodeNameError
	}
	for _, r := range found {
		_, service := r.(*dnsmessage.SRVResource)
		_, address := r.(*dnsmessage.AResource)
		if service && q.Type == dnsmessage.TypeSRV || address && q.Type == dnsmessage.TypeA {
			m.Answers = append(m.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class}, Body: r})
		}
	}
	return m.Pack()
}

// TestDiscoverySRV: the founding members are those that the domain system lists, and so are those to join.
func TestDiscoverySRV(t *testing.T) {
	at := func(host string) dnsmessage.ResourceBody {
		return &dnsmessage.SRVResource{Target: dnsmessage.MustNewName(host), Port: 2380}
	}
	domains(t, map[string][]dnsmessage.ResourceBody{
		"_etcd-server._tcp.x.example.":       {at("a.x.example."), at("b.x.example.")},
		"_etcd-server-ssl-s._tcp.x.example.": {at("a.x.example.")},
		"a.x.example.":                       {&dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}}},
		"b.x.example.":                       {&dnsmessage.AResource{A: [4]byte{127, 0, 0, 2}}},
	})
	both := []string{"a.x.example:2380", "b.x.example:2380"}
	for _, c := range []struct {
		args     string
		founders []string
		own      string
		others   string
		err      string
	}{
		{"--initial-advertise-peer-urls=http://a.x.example:2380", both, both[0], "", ""},
		{"--initial-advertise-peer-urls=http://127.0.0.2:2380", both, both[1], "", ""},
		{"--initial-advertise-peer-urls=http://127.0.0.3:2380", nil, "", "", "b.x.example:2380"},
		{"--initial-advertise-peer-urls=http://a.x.example:2380 --initial-cluster-state=existing", nil, "",
			"http://b.x.example:2380", ""},
		{"--initial-advertise-peer-urls=https://a.x.example:2380 --discovery-srv-name=s", both[:1], both[0], "", ""},
		{"--discovery-srv-name=t", nil, "", "", "found no members"},
	} {
		p, err := configOf(t, true, append(strings.Fields(c.args), "--discovery-srv=x.example")...)
		if err != nil {
			t.Fatal(err)
		}
		m := &p.Member
		m.Founders = nil
		err = m.Discover(t.Context(), m)
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) ||
			!slices.Equal(slices.Sorted(maps.Keys(m.Founders)), c.founders) || m.Founder != c.own ||
			strings.Join(m.Others, ",") != c.others {
			t.Errorf("%s: %v as %q, %v: %v", c.args, m.Founders, m.Founder, m.Others, err)
		}
	}
}
