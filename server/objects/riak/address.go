package riak

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"althing/protocol/dynamo"
)

// maxName bounds the name of a bucket and that of a key together, in bytes: package dynamo allows 1,024 with what
// stands before them.
const maxName = 1000

// A kind is a bucket type. Riak has these names in its manual, and operators make them; here they are always there.
type kind struct {
	name     string
	datatype string // Riak's name; empty: any values
	content  dynamo.Content
}

var kinds = []kind{
	{"default", "", dynamo.Siblings},
	{"counters", "counter", dynamo.Counter},
	{"sets", "set", dynamo.Set},
	{"maps", "map", dynamo.Map},
}

// data reports whether its keys hold a data type.
func (k *kind) data() bool { return k.datatype != "" }

// A part is what is below a bucket in a path.
type part string

const (
	buckets   part = "buckets" // no bucket is named
	typeProps part = "type"    // no bucket is named either
	keys      part = "keys"
	props     part = "props"
	datatypes part = "datatypes"
	counters  part = "counters"
)

// An address is what a path names.
type address struct {
	kind   *kind
	old    bool // /riak/BUCKET/KEY
	typed  bool // /types/KIND/buckets/…
	part   part
	in     string // the bucket
	key    string // empty: none is named
	slash  bool   // the path ends where the key belongs
	chosen bool   // the key is by this server
}

const paths = "expected /buckets/BUCKET/keys/KEY, /buckets/BUCKET/props, " +
	"/types/{default|counters|sets|maps}/buckets/…, /ping, /stats or /settings"

// parseAddress reads a path. Each name in it is decoded once, so %2F is a slash in a name, and %2B a plus sign.
func parseAddress(u *url.URL, plusAsSpace bool) (a address, err error) {
	path, escaped := u.Path, u.RawPath != ""
	if escaped {
		path = u.RawPath
	}
	if plusAsSpace { // A path with %2B always has a RawPath, so these plus signs are those that the client sent.
		path = strings.ReplaceAll(path, "+", " ")
	}
	var words [9]string // The longest path of Riak is a range query in a typed bucket, with a slash at its end.
	n := 0
	for word := range strings.SplitSeq(strings.TrimPrefix(path, "/"), "/") {
		if n == len(words) {
			return a, &problem{http.StatusNotFound, "a slash in the name of a key or a bucket is written %2F"}
		}
		if escaped {
			if word, err = url.PathUnescape(word); err != nil {
				return a, &problem{http.StatusBadRequest, err.Error()}
			}
		}
		if !utf8.ValidString(word) {
			return a, &problem{http.StatusBadRequest, "names of buckets and keys are in UTF-8"}
		}
		words[n] = word
		n++
	}
	return a, a.read(words[:n])
}

func (a *address) read(words []string) error {
	a.kind = &kinds[0]
	if words[0] == "types" && len(words) > 2 {
		if a.kind = findKind(words[1]); a.kind == nil {
			return &problem{http.StatusNotFound, fmt.Sprintf("there is no bucket type %q: expected default, "+
				"counters, sets or maps", words[1])}
		}
		a.typed, words = true, words[2:]
	}
	switch {
	case a.typed && words[0] == "props" && (len(words) == 1 || len(words) == 2 && words[1] == ""):
		a.part = typeProps
		return nil
	case missing[words[0]] != "":
		return unsupported(missing[words[0]])
	}
	a.old = words[0] == "riak" && !a.typed
	if words[0] != "buckets" && !a.old {
		return &problem{http.StatusNotFound, "there is nothing at this path: " + paths}
	}
	if a.part = buckets; len(words) == 1 || len(words) == 2 && words[1] == "" {
		return nil
	}
	a.in, words = words[1], words[2:]
	if a.part = keys; !a.old {
		if len(words) == 0 || words[0] == "" {
			return &problem{http.StatusNotFound, "the path ends behind the bucket: " + paths}
		}
		a.part, words = part(words[0]), words[1:]
	}
	switch {
	case a.part == "index":
		return unsupported("secondary index queries")
	case a.part != keys && a.part != props && a.part != datatypes && a.part != counters:
		return &problem{http.StatusNotFound, fmt.Sprintf("there is no %q of a bucket: %s", string(a.part), paths)}
	case len(words) > 1 || a.part == props && len(words) > 0 && words[0] != "":
		return &problem{http.StatusNotFound, "a slash in the name of a key or a bucket is written %2F"}
	case a.in == "":
		return &problem{http.StatusBadRequest, "the name of the bucket is empty"}
	case len(words) == 1:
		a.key, a.slash = words[0], words[0] == "" && !a.old
	}
	if a.part == counters && !a.typed {
		a.kind = findKind("counters")
	}
	if n := len(bucketName.Replace(a.in)) + len(a.key); n > maxName {
		return &problem{http.StatusRequestURITooLong, fmt.Sprintf("the names of bucket and key have %d bytes "+
			"together: at most %d are allowed", n, maxName)}
	}
	return nil
}

func findKind(name string) *kind {
	for i := range kinds {
		if kinds[i].name == name {
			return &kinds[i]
		}
	}
	return nil
}

// bucketName escapes what would end the name of a bucket.
var bucketName = strings.NewReplacer("%", "%25", "/", "%2F")

// bucketID returns the name of the bucket among those of all kinds.
func (a *address) bucketID() string { return a.kind.name + "/" + bucketName.Replace(a.in) }

// path returns that of a key, or without one that of all keys, in the style of the client.
func (a *address) path(p part, key string) string {
	b := make([]byte, 0, 64)
	switch {
	case a.old:
		b = append(b, "/riak/"...)
	case a.typed:
		b = append(append(append(b, "/types/"...), a.kind.name...), "/buckets/"...)
	default:
		b = append(b, "/buckets/"...)
	}
	b = append(b, escape(a.in)...)
	if !a.old && p != buckets {
		b = append(append(b, '/'), p...)
	}
	if key != "" {
		b = append(append(b, '/'), escape(key)...)
	}
	return string(b)
}

// escape returns a name as a path segment that means the same whether or not a plus sign stands for a space.
func escape(name string) string { return strings.ReplaceAll(url.PathEscape(name), "+", "%2B") }

// guarded returns the path of a key, or of props, as roles name it: the same in all styles.
func (a *address) guarded(key string) string {
	prefix := ""
	if a.kind != &kinds[0] {
		prefix = "/types/" + a.kind.name
	}
	if key == "" {
		return prefix + "/buckets/" + bucketName.Replace(a.in) + "/props"
	}
	return prefix + "/buckets/" + bucketName.Replace(a.in) + "/keys/" + key
}

// splitName takes the full name of a key apart; ok is false if it is not of this API.
func splitName(name string) (k *kind, bucket, key string, ok bool) {
	if strings.HasPrefix(name, "@") {
		_, name, _ = strings.Cut(name, "/") // the properties
	}
	word, rest, _ := strings.Cut(name, "/")
	bucket, key, ok = strings.Cut(rest, "/")
	if k = findKind(word); k == nil || !ok {
		return nil, "", "", false
	}
	bucket, err := url.PathUnescape(bucket)
	return k, bucket, key, err == nil
}
