package objects

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"althing/clock"
	"althing/partition"
	"althing/process"
	"althing/protocol/dynamo"
)

// Stores other than dynamo understand the commands that process.Store has, as text. They can get, put and set values,
// and nothing more: a deleted key holds the empty value.

// nothing is the token of a client that has seen nothing, in their form.
var nothing = clock.Version{}.String()

// asText returns a command as text.
func asText(c *dynamo.Command) (string, error) {
	refuse := func(what string) error {
		return &Refusal{Why: Invalid, Text: what + " works only with --protocol=dynamo"}
	}
	if c.Quorums != "" {
		return "", refuse("to choose how many nodes a request waits for")
	}
	if c.Deadline != 0 {
		return "", refuse("expiry")
	}
	key, token := url.QueryEscape(c.Key), c.Token
	if token == dynamo.Unseen(c.Key) {
		token = nothing
	}
	if strings.Contains(token, " ") {
		return "", &Refusal{Why: Invalid, Text: "this is no token of an answer"}
	}
	switch {
	case c.Verb == "get" && token == "":
		return "get " + key, nil
	case c.Verb == "get":
		return "get " + key + " " + token, nil
	case strings.HasPrefix(c.Key, "@"), c.Verb != "put" && c.Verb != "del":
		return "", refuse("this kind of key, or this request,")
	case token == "":
		return "put " + key + " " + string(c.Value), nil
	}
	return "set " + key + " " + token + " " + string(c.Value), nil
}

// parseText reads an answer in their form: a token, and each value behind a space, quoted as in Go.
func parseText(text string) (*dynamo.Answer, error) {
	token, rest, _ := strings.Cut(text, " ")
	a := &dynamo.Answer{Token: token}
	for rest != "" {
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return nil, fmt.Errorf("read an answer of the store: %w", err)
		}
		value, err := strconv.Unquote(quoted)
		if err != nil {
			return nil, fmt.Errorf("read an answer of the store: %w", err)
		}
		if rest = strings.TrimPrefix(rest[len(quoted):], " "); value == "" {
			continue // deleted
		}
		// The names of writes are not told: a hash tells siblings apart.
		dot := clock.Dot{Actor: uint64(partition.HashString(value)), Seq: 1}
		a.Values = append(a.Values, dynamo.Shown{Value: []byte(value), Dot: dot})
	}
	return a, nil
}

// doText is Do for a store that understands text.
func (l *Local) doText(ctx context.Context, c *dynamo.Command) (*dynamo.Answer, error) {
	cmd, err := asText(c)
	if err != nil {
		return nil, err
	}
	b, err := l.data.Do(ctx, process.Command, []byte(cmd))
	if err != nil {
		return nil, explain(err)
	}
	return parseText(string(b))
}
