package riak

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"althing/server/objects"
)

// params are the query parameters of a request. The first ones are quorums.
type params struct {
	R, W, PR, PW, DW, RW string // empty: as the bucket has it
	confirms             string // nodes, of which each copy has its own here
	strict               bool   // notfound_ok=false: a copy without the key is no answer
	basic                bool   // basic_quorum: but so many are
	body                 bool   // returnbody, or returnvalue
	brief                bool   // include_context=false
	who                  bool
	list                 string // keys: true, stream or false
	all                  string // buckets: likewise
	noProps              bool   // props=false, of /riak/BUCKET
	vtag                 string
	timeout              time.Duration
}

// parseParams reads a query. Parameters that it does not know are ignored, as clients add some of their own.
func parseParams(query string) (p params, err error) {
	if query == "" {
		return p, nil
	}
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if value, err = url.QueryUnescape(value); err != nil {
			return p, &problem{http.StatusBadRequest, "query: " + err.Error()}
		}
		if err = p.set(name, value); err != nil {
			return p, err
		}
	}
	return p, nil
}

func (p *params) set(name, value string) (err error) {
	quorum := func(to *string) error {
		if value == "default" {
			value = ""
		}
		*to = value
		if !isQuorum(value) && value != "" {
			return &problem{http.StatusBadRequest, name + " query parameter must be an integer or one of the " +
				"following words: 'one', 'quorum' or 'all'"}
		}
		return nil
	}
	truth := func(to *bool, on string) error {
		word := strings.ToLower(value)
		*to = word == on
		if word != "true" && word != "false" && word != "default" {
			return &problem{http.StatusBadRequest, name + " query parameter must be true or false"}
		}
		return nil
	}
	switch name {
	case "r":
		return quorum(&p.R)
	case "w":
		return quorum(&p.W)
	case "pr":
		return quorum(&p.PR)
	case "pw":
		return quorum(&p.PW)
	case "dw":
		return quorum(&p.DW)
	case "rw":
		return quorum(&p.RW)
	case "node_confirms":
		return quorum(&p.confirms)
	case "notfound_ok":
		return truth(&p.strict, "false")
	case "basic_quorum":
		return truth(&p.basic, "true")
	case "returnbody", "returnvalue":
		return truth(&p.body, "true")
	case "include_context":
		return truth(&p.brief, "false")
	case "who":
		return truth(&p.who, "true")
	case "props":
		return truth(&p.noProps, "false")
	case "keys":
		p.list = value
	case "buckets":
		p.all = value
	case "vtag":
		p.vtag = strings.Trim(value, `"`) // The ETag of a sibling is its vtag in quotes.
	case "timeout":
		ms, err := strconv.ParseInt(value, 10, 32)
		if p.timeout = time.Duration(ms) * time.Millisecond; err != nil || ms <= 0 {
			return &problem{http.StatusBadRequest, fmt.Sprintf("timeout query parameter must be an integer greater "+
				"than 0, %s is invalid", value)}
		}
	}
	return nil
}

func isQuorum(word string) bool {
	n, err := strconv.ParseUint(word, 10, 16)
	return word == "one" || word == "quorum" || word == "all" || word == objects.LocalQuorum ||
		err == nil && strconv.FormatUint(n, 10) == word
}

// count returns how many of n copies a quorum is; 0 for a local one, which only the store can tell.
func count(quorum string, n int) int {
	switch quorum {
	case "one":
		return 1
	case "quorum":
		return n/2 + 1
	case "all":
		return n
	}
	x, _ := strconv.Atoi(quorum)
	return x
}

// A choice is a quorum by the name that package dynamo has for it.
type choice struct{ name, value string }

// reads returns the quorums of a read. An error says that there are not as many copies.
func (p *params) reads(b *objects.Properties) (string, error) {
	text, err := p.join(b, "r/pr", choice{"r", or(p.R, b.R)}, choice{"pr", or(p.PR, b.PR)})
	if p.strict {
		text = strings.TrimPrefix(text+",notfound_ok=false", ",")
	}
	if p.strict && p.basic {
		text += ",basic_quorum=true"
	}
	return text, err
}

// writes returns the quorums of a write.
func (p *params) writes(b *objects.Properties) (string, error) {
	return p.join(b, "w/dw/pw", choice{"w", or(p.W, b.W)}, choice{"pw", or(p.PW, b.PW)}, choice{"dw", or(p.DW, b.DW)})
}

func or(a, b string) string {
	if a != "" {
		return a
	}
	return b
}

// join returns the quorums in the language of package dynamo. The first one is of any nodes.
func (p *params) join(b *objects.Properties, names string, all ...choice) (string, error) {
	if p.confirms != "" {
		all[0].value = or(all[0].value, b.DefaultQuorum())
		switch n := count(p.confirms, b.Copies); {
		case p.confirms == objects.LocalQuorum || all[0].value == objects.LocalQuorum && n > 1:
			return "", &problem{http.StatusBadRequest, "node_confirms cannot be combined with local_quorum: leave it " +
				"out, or set " + all[0].name + " to a number"}
		case n > max(1, count(all[0].value, b.Copies)):
			all[0].value = p.confirms
		}
	}
	text := ""
	for _, c := range all {
		if c.value == "" {
			continue
		}
		if count(c.value, b.Copies) > b.Copies {
			return "", &problem{http.StatusBadRequest, fmt.Sprintf("Specified %s/node_confirms values invalid for "+
				"bucket n value of %d", names, b.Copies)}
		}
		if text != "" {
			text += ","
		}
		text += c.name + "=" + c.value
	}
	return text, nil
}
