package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"althing/sim/wholecluster/rig"
)

const (
	vclockHeader  = "X-Riak-Vclock"
	strictQuorums = "pr=quorum&pw=quorum"
)

// A riakClient speaks Riak's HTTP API.
type riakClient struct{ cluster *rig.Cluster }

type riakRequest struct {
	method, path, body string
	header             map[string]string // Empty values are not sent.
}

type riakResponse struct {
	status int
	header http.Header
	body   string
}

// expect sends a request, and returns an error unless the response has one of some statuses.
func (c riakClient) expect(ctx context.Context, m *rig.Machine, q riakRequest, statuses ...int) (riakResponse, error) {
	request, err := http.NewRequestWithContext(ctx, q.method, m.ClientURL()+q.path, strings.NewReader(q.body))
	if err != nil {
		return riakResponse{}, err
	}
	request.SetBasicAuth(rig.RootUser, rig.RootPassword)
	request.Header.Set("Content-Type", "application/json")
	for name, value := range q.header {
		if value != "" {
			request.Header.Set(name, value)
		}
	}
	response, err := c.cluster.HTTP().Do(request)
	if err != nil {
		return riakResponse{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && !slices.Contains(statuses, response.StatusCode) {
		err = fmt.Errorf("%s %s: %s: %.200q", q.method, q.path, response.Status, body)
	}
	return riakResponse{response.StatusCode, response.Header, string(body)}, err
}

// A riakBucket is a bucket with the quorums that its clients use. See encoding for the last three fields.
type riakBucket struct {
	riakClient
	name, quorums string
	strict        bool
	disks, copies int
}

func (b riakBucket) encoding(name string, capacity int, bucketType string) *encoding {
	return &encoding{name: "riak " + name + " in " + b.name, capacity: capacity, strict: b.strict, disks: b.disks,
		copies: b.copies, replicas: "/types/" + bucketType + "/buckets/" + b.name + "/keys/"}
}

// get returns the siblings of a key, and its causal context.
func (b riakBucket) get(ctx context.Context, m *rig.Machine, d *document) (values []string, vclock string, err error) {
	r, err := b.expect(ctx, m, riakRequest{http.MethodGet, d.replicas + d.key + "?" + b.quorums, "",
		map[string]string{"Accept": "multipart/mixed"}}, 200, 300, 404)
	vclock = r.header.Get(vclockHeader)
	switch {
	case err != nil || r.status == http.StatusNotFound:
		return nil, vclock, err
	case r.status == http.StatusOK:
		return []string{r.body}, vclock, nil
	}
	_, params, _ := mime.ParseMediaType(r.header.Get("Content-Type")) // Without a boundary, the reader fails.
	for parts := multipart.NewReader(strings.NewReader(r.body), params["boundary"]); ; {
		var value []byte
		part, err := parts.NextPart()
		if err == nil {
			value, err = io.ReadAll(part)
		}
		if err == io.EOF {
			return values, vclock, nil
		} else if err != nil {
			return nil, "", fmt.Errorf("%w: %w", errCorrupt, err)
		}
		values = append(values, string(value))
	}
}

// write sends a PUT or a DELETE, and returns the new causal context.
func (b riakBucket) write(ctx context.Context, m *rig.Machine, d *document, method, value, vclock string) (
	string, error,
) {
	r, err := b.expect(ctx, m, riakRequest{method, d.replicas + d.key + "?" + b.quorums, value,
		map[string]string{vclockHeader: vclock}}, 204)
	return r.header.Get(vclockHeader), err
}

// payloadOf returns the value of a key that is written once. Some values are large, so that caches overflow.
func payloadOf(key string) string {
	return strings.Repeat(key, 1<<(crc32.ChecksumIEEE([]byte(key))%13))
}

// payloads returns element 0 for each of the values of a key that is written once.
func payloads(key string, values []string) ([]int, error) {
	for _, value := range values {
		if value != payloadOf(key) {
			return nil, fmt.Errorf("%w: the value %.40q of %d bytes was never written", errCorrupt, value, len(value))
		}
	}
	return make([]int, len(values)), nil
}

func parseElements(words []string) (elements []int, err error) {
	for _, word := range words {
		e, err := strconv.Atoi(word)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errCorrupt, err)
		}
		elements = append(elements, e)
	}
	return elements, nil
}

// counterDigits is how many elements a counter holds. Each has a digit in base 4, which shows how often it was applied.
const counterDigits = 12

func counterWeight(e int) int64 { return 1 << (2 * e) }

func counterElements(sum int64) (elements []int) {
	for e, rest := 0, uint64(sum); rest > 0; e, rest = e+1, rest/4 {
		elements = append(elements, slices.Repeat([]int{e}, int(rest%4))...)
	}
	return elements
}

// value writes a key once, and deletes it with the causal context of a read.
func (b riakBucket) value() *encoding {
	e := b.encoding("value", 1, "default")
	e.add = func(ctx context.Context, m *rig.Machine, d *document, _ int) error {
		_, err := b.write(ctx, m, d, http.MethodPut, payloadOf(d.key), "")
		return err
	}
	e.remove = func(ctx context.Context, m *rig.Machine, d *document, _ int) error {
		values, vclock, err := b.get(ctx, m, d)
		if err != nil || len(values) == 0 {
			return errNoEffect
		}
		_, err = b.write(ctx, m, d, http.MethodDelete, "", vclock)
		return err
	}
	e.read = func(ctx context.Context, m *rig.Machine, d *document) ([]int, error) {
		values, _, err := b.get(ctx, m, d)
		if err != nil {
			return nil, err
		}
		return payloads(d.key, values)
	}
	return e
}

// register overwrites a key with the causal context of the previous write, so no clock decides between them.
func (b riakBucket) register() *encoding {
	e := b.encoding("register", 4, "default")
	e.ordered = true
	e.add = func(ctx context.Context, m *rig.Machine, d *document, e int) (err error) {
		d.vclock, err = b.write(ctx, m, d, http.MethodPut, strconv.Itoa(e), d.vclock)
		return err
	}
	e.read = func(ctx context.Context, m *rig.Machine, d *document) ([]int, error) {
		values, _, err := b.get(ctx, m, d)
		if err != nil {
			return nil, err
		}
		return parseElements(values)
	}
	return e
}

// siblings is Dynamo's shopping cart. Every third write is blind and makes a sibling, and the others merge what they
// have read.
func (b riakBucket) siblings() *encoding {
	union := func(values []string) []string {
		return slices.Compact(slices.Sorted(strings.FieldsSeq(strings.Join(values, " "))))
	}
	e := b.encoding("siblings", 10, "default")
	e.add = func(ctx context.Context, m *rig.Machine, d *document, e int) (err error) {
		var values []string
		var vclock string
		if e%3 != 1 {
			if values, vclock, err = b.get(ctx, m, d); err != nil {
				return fmt.Errorf("%w: %w", errNoEffect, err)
			}
		}
		_, err = b.write(ctx, m, d, http.MethodPut, strings.Join(union(append(values, strconv.Itoa(e))), " "), vclock)
		return err
	}
	e.read = func(ctx context.Context, m *rig.Machine, d *document) ([]int, error) {
		values, _, err := b.get(ctx, m, d)
		if err != nil {
			return nil, err
		}
		return parseElements(union(values))
	}
	return e
}

func (b riakBucket) datatypePath(d *document) string {
	return strings.TrimSuffix(d.replicas, "keys/") + "datatypes/" + d.key + "?" + b.quorums
}

func (b riakBucket) update(ctx context.Context, m *rig.Machine, d *document, format string, args ...any) error {
	_, err := b.expect(ctx, m, riakRequest{http.MethodPost, b.datatypePath(d), fmt.Sprintf(format, args...), nil}, 204)
	return err
}

// fetch decodes a data type into value, which stays unchanged if the key does not exist, and returns its context.
func (b riakBucket) fetch(ctx context.Context, m *rig.Machine, d *document, value any) (string, error) {
	r, err := b.expect(ctx, m, riakRequest{method: http.MethodGet, path: b.datatypePath(d)}, 200, 404)
	if err != nil {
		return "", err
	}
	state := struct {
		Value   any
		Context string
	}{Value: value}
	if err := json.Unmarshal([]byte(r.body), &state); err != nil {
		return "", fmt.Errorf("%w: %w", errCorrupt, err)
	}
	return state.Context, nil
}

func (b riakBucket) counter() *encoding {
	e := b.encoding("counter", counterDigits, "counters")
	e.add = func(ctx context.Context, m *rig.Machine, d *document, e int) error {
		return b.update(ctx, m, d, []string{`%d`, `{"increment":%d}`, `{"decrement":-%d}`}[e%3], counterWeight(e))
	}
	e.read = func(ctx context.Context, m *rig.Machine, d *document) ([]int, error) {
		var sum int64
		_, err := b.fetch(ctx, m, d, &sum)
		return counterElements(sum), err
	}
	return e
}

// set removes an element with the context of a read that has shown it.
func (b riakBucket) set() *encoding {
	e := b.encoding("set", 10, "sets")
	e.add = func(ctx context.Context, m *rig.Machine, d *document, e int) error {
		return b.update(ctx, m, d, []string{`{"add":"%d"}`, `{"add_all":["%d"]}`}[e%2], e)
	}
	e.remove = func(ctx context.Context, m *rig.Machine, d *document, e int) error {
		var members []string
		seen, err := b.fetch(ctx, m, d, &members)
		if err != nil || !slices.Contains(members, strconv.Itoa(e)) {
			return errNoEffect
		}
		return b.update(ctx, m, d, `{"remove":"%d","context":%q}`, e, seen)
	}
	e.read = func(ctx context.Context, m *rig.Machine, d *document) ([]int, error) {
		var members []string
		if _, err := b.fetch(ctx, m, d, &members); err != nil {
			return nil, err
		}
		return parseElements(members)
	}
	return e
}

// nestedMap adds each element to a counter and to a nested set in one request, which must be atomic.
func (b riakBucket) nestedMap() *encoding {
	e := b.encoding("map", counterDigits, "maps")
	e.add = func(ctx context.Context, m *rig.Machine, d *document, e int) error {
		return b.update(ctx, m, d, `{"update":{"sum_counter":%d,"inner_map":{"update":{"all_set":{"add":"%d"}}}}}`,
			counterWeight(e), e)
	}
	e.read = func(ctx context.Context, m *rig.Machine, d *document) ([]int, error) {
		var fields struct {
			Sum   int64 `json:"sum_counter"`
			Inner struct {
				All []string `json:"all_set"`
			} `json:"inner_map"`
		}
		if _, err := b.fetch(ctx, m, d, &fields); err != nil {
			return nil, err
		}
		got, err := parseElements(fields.Inner.All)
		if slices.Sort(got); err == nil && !slices.Equal(got, counterElements(fields.Sum)) {
			err = fmt.Errorf("%w: the set has %v, but the counter has %v", errCorrupt, got, counterElements(fields.Sum))
		}
		return got, err
	}
	return e
}
