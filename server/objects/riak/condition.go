package riak

import (
	"encoding/base64"
	"hash/fnv"
	"net/http"
	"strconv"
	"strings"
	"time"

	"althing/clock"
	"althing/protocol/dynamo"
)

// Headers of Riak.
const (
	vclockHeader  = "X-Riak-Vclock"
	currentHeader = "X-Riak-If-Not-Modified"
)

// noLockHeader is in each answer to a conditional request.
const noLockHeader = "X-Althing-Condition"

const noLock = "compared with what this node sees, which is no lock: a concurrent write becomes a sibling, or is " +
	"lost where the last writer wins"

// conditions are the headers that make a request conditional.
var conditions = []string{"If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since", currentHeader}

// conditional reports whether the request has a condition, and says in the answer what that is worth.
func (q *request) conditional() bool {
	for _, name := range conditions {
		if len(q.r.Header[name]) > 0 {
			q.w.Header().Set(noLockHeader, noLock)
			return true
		}
	}
	return false
}

// vtag names a value among its siblings.
func vtag(v *dynamo.Shown) string { return v.Dot.String() }

// etag names what a key holds. It is vtag if there are no siblings.
func etag(values []dynamo.Shown) string {
	if len(values) == 1 {
		return `"` + vtag(&values[0]) + `"`
	}
	h := fnv.New64a()
	for i := range values {
		_, _ = h.Write([]byte(vtag(&values[i]) + " ")) // it never fails
	}
	return `"` + strconv.FormatUint(h.Sum64(), 36) + `"`
}

// modified returns when the latest of the values was written.
func modified(values []dynamo.Shown) time.Time {
	at := clock.Hybrid(0)
	for i := range values {
		at = max(at, values[i].At)
	}
	return at.Time().UTC()
}

// lastModified returns the header Last-Modified, which must not be in the future (RFC 9110, section 8.8.2.1). A client
// that kept a future date would be told that nothing has changed until then.
func (q *request) lastModified(values []dynamo.Shown) string {
	at := modified(values)
	if now := q.Store.Now(); at.After(now) {
		at = now.UTC()
	}
	return at.Format(http.TimeFormat)
}

// judge returns the status with which a conditional request ends, or 0 if it goes on. The order of the conditions is
// that of RFC 9110, section 13.2.2.
func (q *request) judge(a *dynamo.Answer) int {
	h, exists, tag := q.r.Header, len(a.Values) > 0, ""
	if exists {
		tag = etag(a.Values)
	}
	since := func(name string) (at time.Time, ok bool) {
		at, err := http.ParseTime(h.Get(name))
		return at, err == nil && exists
	}
	if match := h["If-Match"]; len(match) > 0 {
		if !matches(match, tag) {
			return http.StatusPreconditionFailed
		}
	} else if at, ok := since("If-Unmodified-Since"); ok && modified(a.Values).Truncate(time.Second).After(at) {
		return http.StatusPreconditionFailed
	}
	if none := h["If-None-Match"]; len(none) > 0 {
		if matches(none, tag) && q.reading() {
			return http.StatusNotModified
		} else if matches(none, tag) {
			return http.StatusPreconditionFailed
		}
	} else if at, ok := since("If-Modified-Since"); ok && q.reading() && !at.After(q.Store.Now()) &&
		!modified(a.Values).Truncate(time.Second).After(at) {
		return http.StatusNotModified
	}
	if known := h.Get(currentHeader); known != "" && !q.reading() {
		token, err := decodeToken(known)
		if err != nil || !dynamo.Current(token, q.name(), a) {
			return http.StatusConflict
		}
	}
	return 0
}

// matches reports whether a list of tags has this one; empty: there is nothing to match.
func matches(lines []string, tag string) bool {
	for _, line := range lines {
		for word := range strings.SplitSeq(line, ",") {
			word = strings.TrimPrefix(strings.TrimSpace(word), "W/")
			if tag != "" && (word == "*" || word == tag) {
				return true
			}
		}
	}
	return false
}

// encodeToken returns a token as clients of Riak know it.
func encodeToken(token string) string { return base64.StdEncoding.EncodeToString([]byte(token)) }

func decodeToken(text string) (string, error) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return "", &problem{http.StatusBadRequest, "this is no vector clock of an answer about this key"}
	}
	return string(b), nil
}

// token returns the vector clock that the client sent; empty: none.
func (q *request) token() (string, error) {
	text := q.r.Header.Get(vclockHeader)
	if text == "" {
		return "", nil
	}
	return decodeToken(text)
}
