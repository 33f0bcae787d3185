package riak

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"althing/protocol/dynamo"
	"althing/server/objects"
)

const (
	// ttlHeader has the time to live of a value, in seconds: in a write, from now on, and in a response, what remains.
	ttlHeader = "X-Riak-Ttl"
	// ttlMetaHeader replaces ttlHeader for client libraries that can send only user metadata. It is stored like other
	// metadata, so a client that writes back what it has read renews the TTL.
	ttlMetaHeader = metaPrefix + "Althing-Ttl"
	// ttlProperty is the name of objects.Properties.TTL.
	ttlProperty = "ttl"
	// maxTTL is 50 years. It keeps deadlines from overflowing, and catches a Unix time that is sent as a TTL.
	maxTTL = 50 * 365 * 24 * 60 * 60
)

var (
	errTTL         = fmt.Errorf("expected a whole number of seconds up to %d, or 0 for no expiry", maxTTL)
	errDatatypeTTL = errors.New("counters, sets and maps of this API do not expire: use a bucket of the type " +
		"default, or the Redis API")
	errRedisTTL = errors.New("keys of the Redis API have no default TTL: use SET with EX, or EXPIRE")
)

func parseTTL(text string) (seconds int64, err error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > maxTTL {
		return 0, errTTL
	}
	return int64(n), nil
}

// ttl returns the TTL of a write, in seconds: that of the request, or else that of the bucket. 0 means none.
func (q *request) ttl() (seconds int64, err error) {
	for _, name := range []string{ttlHeader, ttlMetaHeader} {
		values := q.r.Header[name]
		if len(values) == 0 {
			continue
		}
		switch seconds, err = parseTTL(values[0]); {
		case len(values) > 1:
			err = errTTL
		case seconds > 0 && q.kind.data():
			err = errDatatypeTTL
		}
		if err != nil {
			return 0, &problem{http.StatusBadRequest, name + ": " + err.Error()}
		}
		return seconds, nil
	}
	return q.bucket.TTL, nil
}

// now returns the time by which the store hides expired values.
func (q *request) now() dynamo.Instant { return dynamo.InstantOf(q.Store.Now()) }

// showTTL adds what remains of a value's TTL to its headers. It rounds up, because 0 means no expiry in a write.
func (q *request) showTTL(h http.Header, v *dynamo.Shown) {
	if v.Deadline != 0 {
		h[ttlHeader] = []string{strconv.FormatInt(max(1, int64(v.Deadline-q.now()+999)/1000), 10)}
	}
}

// setTTL applies the property ttl, if it was sent. null and 0 remove it.
func (q *request) setTTL(p *objects.Properties, sent map[string]any) (err error) {
	value, ok := sent[ttlProperty]
	if !ok {
		return nil
	}
	if value == nil {
		value = 0
	}
	switch p.TTL, err = parseTTL(encode(value)); {
	case p.TTL > 0 && q.kind.data():
		return errDatatypeTTL
	case p.TTL > 0 && q.id == objects.RedisBucket:
		return errRedisTTL
	}
	return err
}
