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

// Knobs are the query of a request. The first ones are quorums.
type knobs struct {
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

// parseKnobs reads a query. Parameters that it does not know are ignored, as clients add some of their own.
func parseKnobs(query string) (k knobs, err error) {
	if query == "" {
		return k, nil
	}
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if value, err = url.QueryUnescape(value); err != nil {
			return k, &problem{http.StatusBadRequest, "query: " + err.Error()}
		}
		if err = k.set(name, value); err != nil {
			return k, err
		}
	}
	return k, nil
}

func (k *knobs) set(name, value string) (err error) {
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
		return quorum(&k.R)
	case "w":
		return quorum(&k.W)
	case "pr":
		return quorum(&k.PR)
	case "pw":
		return quorum(&k.PW)
	case "dw":
		return quorum(&k.DW)
	case "rw":
		return quorum(&k.RW)
	case "node_confirms":
		return quorum(&k.confirms)
	case "notfound_ok":
		return truth(&k.strict, "false")
	case "basic_quorum":
		return truth(&k.basic, "true")
	case "returnbody", "returnvalue":
		return truth(&k.body, "true")
	case "include_context":
		return truth(&k.brief, "false")
	case "who":
		return truth(&k.who, "true")
	case "props":
		return truth(&k.noProps, "false")
	case "keys":
		k.list = value
	case "buckets":
		k.all = value
	case "vtag":
		k.vtag = value
	case "timeout":
		ms, err := strconv.ParseInt(value, 10, 32)
		if k.timeout = time.Duration(ms) * time.Millisecond; err != nil || ms <= 0 {
			return &problem{http.StatusBadRequest, fmt.Sprintf("timeout query parameter must be an integer greater "+
				"than 0, %s is invalid", value)}
		}
	}
	return nil
}

func isQuorum(word string) bool {
	n, err := strconv.ParseUint(word, 10, 16)
	return word == "one" || word == "quorum" || word == "all" || err == nil && strconv.FormatUint(n, 10) == word
}

// count returns how many of n copies a quorum is.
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
func (k *knobs) reads(b *objects.Properties) (string, error) {
	text, err := k.join(b, "r/pr", choice{"r", or(k.R, b.R)}, choice{"pr", or(k.PR, b.PR)})
	if k.strict {
		text = strings.TrimPrefix(text+",notfound_ok=false", ",")
	}
	if k.strict && k.basic {
		text += ",basic_quorum=true"
	}
	return text, err
}

// writes returns the quorums of a write.
func (k *knobs) writes(b *objects.Properties) (string, error) {
	return k.join(b, "w/dw/pw", choice{"w", or(k.W, b.W)}, choice{"pw", or(k.PW, b.PW)}, choice{"dw", or(k.DW, b.DW)})
}

func or(a, b string) string {
	if a != "" {
		return a
	}
	return b
}

// join returns the quorums in the language of package dynamo. The first one is of any nodes.
func (k *knobs) join(b *objects.Properties, names string, all ...choice) (string, error) {
	if k.confirms != "" {
		if all[0].value = or(all[0].value, "quorum"); count(k.confirms, b.Copies) > count(all[0].value, b.Copies) {
			all[0].value = k.confirms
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
