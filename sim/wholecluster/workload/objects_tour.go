package workload

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"althing/sim/wholecluster/rig"
)

// The tours compare the replies of a cluster that has recovered with those in the manual. Each attempt replaces @ with
// a new name, so it does not depend on what a failed attempt has written.

// redisTour has a command on each line, and after the arrow a regular expression for its flattened reply.
const redisTour = `PING → PONG
PING hello → hello
ECHO hello → hello
SELECT 0 → OK
SELECT 1 → ERR DB index.*
CLIENT SETNAME tour → OK
CLIENT GETNAME → tour
CLIENT SETINFO LIB-NAME simulation → OK
CLIENT ID → \d+
CLIENT INFO → id=.* name=tour .*lib-name=simulation.*
CLIENT LIST → .*name=tour.*
CLIENT KILL → ERR CLIENT KILL is not supported.*
INFO → # Server.*loading:0.*# Althing.*hints:0.*
INFO replication → # Replication\s+role:master\s+connected_slaves:0\s+
CONFIG GET append* → appendonly yes
CONFIG SET save 1 → ERR CONFIG SET is not supported.*
COMMAND COUNT → \d\d
COMMAND LIST → .* hincrby .*
COMMAND INFO mset → mset -3 write 1 -1 2
COMMAND DOCS get → get summary .* group string
INCR @n → 1
SET @n 10 → OK
INCRBY @n 5 → 15
DECR @n → 14
DECRBY @n 4 → 10
INCRBY @n many → ERR value is not an integer.*
INCRBY @n 9223372036854775807 → ERR .*overflow
MSET @a apple @b banana → OK
MGET @a @missing @b → apple banana
STRLEN @b → 6
INCR @a → ERR value is not an integer.*
SET @a x NX → ERR SET NX is not supported.*
SET @a x EX 50000 → OK
EXPIRE @a 60000 GT → 1
TTL @a → (59\d\d\d|60000)
GETEX @a PERSIST → x
NONSENSE → ERR unknown command.*
GET → ERR wrong number of arguments.*
TTL @a → -1
PTTL @missing → -2
SADD @s apple pear plum → 3
SREM @s pear → 1
SCARD @s → 2
SISMEMBER @s apple → 1
SMISMEMBER @s pear plum → 0 1
SSCAN @s 0 MATCH p* COUNT 10 → 0 plum
GET @s → WRONGTYPE .*
HSET @s field value → WRONGTYPE .*
HSET @h name ann logins 3 → 2
HMSET @h city oslo → OK
HINCRBY @h logins 1 → 4
HGET @h logins → 4
HMGET @h name city → ann oslo
HSTRLEN @h city → 4
HDEL @h city → 1
HEXISTS @h city → 0
HLEN @h → 2
HGETALL @h → logins 4 name ann
HSCAN @h 0 MATCH n?m[a-e] → 0 name ann
TYPE @h → hash
TYPE @s → set
TYPE @n → string
EXISTS @a @b @missing → 2
KEYS @[^abns] → @h
SCAN 0 MATCH @* TYPE set COUNT 10000 → 0 @s
UNLINK @a @b @missing → 2
TYPE @a → none
MULTI → OK
INCR @n → QUEUED
GET @n → QUEUED
EXEC → 11 11
MULTI → OK
INCR @n → QUEUED
DISCARD → OK
GET @n → 11
TOUCH @n @missing → 1
DBSIZE → [1-9]\d*
TIME → \d+ \d+
HELLO 4 → NOPROTO .*
HELLO 3 SETNAME again → server redis .* proto 3 .*
HGETALL @h → logins 4 name ann
SMEMBERS @s → apple plum
GET @missing →
AUTH root wrong → WRONGPASS .*
RESET → RESET
QUIT → OK`

// riakTour has a request on each line: method, path, header and body. After the arrow is a regular expression for the
// status and the body. $VCLOCK and $ETAG stand for the last such header.
const riakTour = `GET|/ping|| → 200 OK
PUT|/buckets/@/keys/ann|X-Riak-Meta-Shop: 7|milk → 204
GET|/riak/@/ann?notfound_ok=false&basic_quorum=true&timeout=3000|| → 200 milk
HEAD|/buckets/@/keys/ann?r=all|| → 200
GET|/buckets/@/keys/ann|If-None-Match: $ETAG| → 304
GET|/buckets/@/keys/ann|If-Modified-Since: Mon, 01 Jan 1990 00:00:00 GMT| → 200 milk
PUT|/buckets/@/keys/ann|If-Unmodified-Since: Mon, 01 Jan 1990 00:00:00 GMT|tea → 412 .*
PUT|/buckets/@/keys/ann|If-None-Match: *|tea → 412 .*
PUT|/buckets/@/keys/ann?w=all|If-Match: $ETAG|tea → 204
PUT|/buckets/@/keys/ann?w=all&dw=1||bread → 204
PUT|/buckets/@/keys/ann|X-Riak-If-Not-Modified: $VCLOCK|jam → 409 .*
GET|/buckets/@/keys/ann|| → 300 Siblings:\n\S+\n\S+
GET|/buckets/@/keys/ann?vtag=1:1000000|| → 404 not found
PUT|/buckets/@/keys/ann?returnbody=true&w=all|X-Riak-Vclock: $VCLOCK|tea and bread → 200 tea and bread
GET|/buckets/@/keys/ann?node_confirms=all|X-Riak-Vclock: $VCLOCK| → 200 tea and bread
GET|/buckets/@/keys/ann|X-Riak-Vclock: ?| → 400 .*
GET|/buckets/@/keys/ann?who=true|Accept: application/json| → 200 .*"answered":true.*
GET|/buckets/@/keys/ann?pr=4|| → 400 Specified r/pr/node_confirms values invalid for bucket n value of 3
GET|/buckets/@/keys/ann?r=most|| → 400 r query parameter must be.*
PATCH|/buckets/@/keys/ann|| → 405 .*
GET|/buckets/@/keys?keys=true|| → 200 \{"keys":\["ann"\]\}
GET|/buckets/@/keys?keys=stream|| → 200 .*\["ann"\].*
GET|/riak/@?keys=true|| → 200 .*"n_val":3.*"keys":\["ann"\].*
GET|/buckets?buckets=true|| → 200 .*"@".*
GET|/buckets?buckets=stream|| → 200 .*"@".*
PUT|/buckets/@/props||{"props":{"n_val":2}} → 409 .*
PUT|/buckets/@/props||{"props":{"search":true}} → 400 .*
PUT|/buckets/@/props||{"props":{"r":1,"young_vclock":20}} → 204
GET|/buckets/@/props|| → 200 .*"r":1.*
DELETE|/buckets/@/props|| → 204
GET|/buckets/@/props|| → 200 .*"r":"quorum".*
POST|/buckets/@/keys||anonymous → 201
DELETE|/buckets/@/keys/ann?rw=all|| → 204
GET|/buckets/@/keys/ann|| → 404 not found
POST|/types/counters/buckets/@/datatypes/c||"increment" → 204
POST|/buckets/@/counters/c?returnvalue=true||4 → 200 5
POST|/types/counters/buckets/@/datatypes/c?returnbody=true||{"decrement":2} → 200 .*"value":3\}
GET|/buckets/@/counters/c|| → 200 3
POST|/types/counters/buckets/@/datatypes/c||{"add":"milk"} → 400 .*
POST|/types/sets/buckets/@/datatypes/s||{"add_all":["milk","bread"]} → 204
POST|/types/sets/buckets/@/datatypes/s?returnbody=true||{"remove_all":["milk"]} → 200 .*"value":\["bread"\]\}
GET|/types/sets/buckets?buckets=true|| → 200 .*"@".*
DELETE|/types/sets/buckets/@/keys/s|| → 204
GET|/types/sets/buckets/@/datatypes/s|| → 404 .*notfound.*
POST|/types/maps/buckets/@/datatypes/m||{"update":{"a_register":"Ann","b_flag":"enable","c_flag":"enable"}} → 204
POST|/types/maps/buckets/@/datatypes/m||{"update":{"b_flag":"disable"}} → 204
GET|/types/maps/buckets/@/datatypes/m?include_context=false|| → 200 .*:\{"a_register":"Ann","c_flag":true\}\}
POST|/types/maps/buckets/@/datatypes/m?returnbody=true||{"remove":["a_register"]} → 200 .*:\{"c_flag":true\}\}
POST|/types/maps/buckets/@/datatypes/m||{"update":{"untyped":1}} → 400 .*
GET|/types/trees/buckets/@/keys/k|| → 404 .*
GET|/ring?with=1|| → 200 .*"to":"\(new\)".*`

// A tourStop is a request with the reply that it must get.
type tourStop struct{ request, want string }

func parseTour(script string, attempt int) (stops []tourStop) {
	for line := range strings.Lines(strings.ReplaceAll(script, "@", fmt.Sprint("tour", attempt, "x"))) {
		request, want, _ := strings.Cut(line, " →")
		stops = append(stops, tourStop{request, strings.TrimSpace(want)})
	}
	return stops
}

func (s tourStop) verify(got string) error {
	if !regexp.MustCompile(`(?s)^(` + s.want + `)$`).MatchString(got) {
		return fmt.Errorf("%s: got %.300q, want %q", s.request, got, s.want)
	}
	return nil
}

// tour sends all of redisTour as one pipeline.
func (p *redisPool) tour(ctx context.Context, m *rig.Machine) error {
	attempt := 0
	return p.cluster.Retry(ctx, func(ctx context.Context) error {
		c, err := p.dial(ctx, m)
		if err != nil {
			return err
		}
		defer c.Close()
		attempt++
		stops, pipeline := parseTour(redisTour, attempt), []byte(nil)
		for _, stop := range stops {
			pipeline = appendRedisCommand(pipeline, strings.Fields(stop.request))
		}
		if err := c.send(ctx, pipeline); err != nil {
			return err
		}
		var mismatches []error
		for _, stop := range stops {
			reply, err := c.receive(nil)
			if errors.As(err, new(redisError)) {
				reply = []string{err.Error()}
			} else if err != nil {
				return fmt.Errorf("%s: %w", stop.request, err)
			}
			mismatches = append(mismatches, stop.verify(strings.Join(reply, " ")))
		}
		return errors.Join(mismatches...)
	})
}

func (c riakClient) tour(ctx context.Context, m *rig.Machine) error {
	attempt := 0
	return c.cluster.Retry(ctx, func(ctx context.Context) error {
		attempt++
		var vclock, etag string
		var mismatches []error
		for _, stop := range parseTour(riakTour, attempt) {
			fields := strings.Split(strings.NewReplacer("$VCLOCK", vclock, "$ETAG", etag).Replace(stop.request), "|")
			name, value, _ := strings.Cut(fields[2], ": ")
			r, err := c.expect(ctx, m, riakRequest{fields[0], fields[1], fields[3], map[string]string{name: value}})
			if r.status == 0 {
				return err
			}
			if seen := r.header.Get(vclockHeader); seen != "" {
				vclock, etag = seen, r.header.Get("Etag")
			}
			mismatches = append(mismatches, stop.verify(strings.TrimSpace(fmt.Sprint(r.status, " ", r.body))))
		}
		return errors.Join(mismatches...)
	})
}
