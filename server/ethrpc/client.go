// Package ethrpc is a small client of Ethereum's JSON-RPC API: it reads contracts, and signs and sends transactions.
package ethrpc

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// maxResponseBytes bounds a response. The largest that this package asks for is a block's list of transaction hashes.
const maxResponseBytes = 8 << 20

// A Client calls one node over HTTP. Its errors name only the host, because providers put API keys in the URL.
type Client struct {
	url, host string
	secrets   *strings.Replacer // for messages in which the node repeats a part of the URL
	http      http.Client
}

// New returns a client that waits at most timeout for each response.
func New(address string, timeout time.Duration) (*Client, error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, errors.New("expected the http or https URL of a node, such as http://127.0.0.1:8545")
	}
	const shortestKey = 12 // Shorter parts are words such as "mainnet", which messages need.
	var hidden []string
	for _, part := range strings.FieldsFunc(u.User.String()+u.EscapedPath()+"?"+u.RawQuery, func(c rune) bool {
		return strings.ContainsRune("/?&=:", c)
	}) {
		if len(part) >= shortestKey {
			hidden = append(hidden, part, "…")
		}
	}
	return &Client{url: address, host: u.Host, secrets: strings.NewReplacer(hidden...), http: http.Client{
		Timeout:       timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}, nil
}

// An Error is a node's refusal of a request. Any other error leaves open whether the request took effect.
type Error struct {
	Code    int
	Message string
	Data    json.RawMessage
}

// Error returns the node's message, shortened and without control characters.
func (e *Error) Error() string { return strings.Trim(fmt.Sprintf("%.300q", e.Message), `"`) }

// Revert returns the data with which a call reverted, or nil if err is no such error.
func Revert(err error) []byte {
	var data Bytes
	if e, ok := errors.AsType[*Error](err); ok && json.Unmarshal(e.Data, &data) == nil {
		return data
	}
	return nil
}

// Says reports whether err is a refusal that contains one of the lower-case phrases. Nodes share no error codes.
func Says(err error, phrases ...string) bool {
	if e, ok := errors.AsType[*Error](err); ok {
		for _, p := range phrases {
			if strings.Contains(strings.ToLower(e.Message), p) {
				return true
			}
		}
	}
	return false
}

// Do calls a method, and decodes its result into result unless that is nil.
func (c *Client) Do(ctx context.Context, result any, method string, params ...any) error {
	if err := c.do(ctx, result, method, append([]any{}, params...)); err != nil {
		return fmt.Errorf("%s at %s: %w", method, c.host, err)
	}
	return nil
}

func (c *Client) do(ctx context.Context, result any, method string, params []any) error {
	body, err := json.Marshal(map[string]any{"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	r, err := c.http.Do(request)
	if err != nil {
		return errors.Unwrap(err) // A url.Error repeats the whole URL.
	}
	defer r.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(r.Body, maxResponseBytes)); err != nil {
		return err
	} else if len(body) == maxResponseBytes {
		return errors.New("the response is too large")
	}
	var response struct {
		Result json.RawMessage
		Error  *Error
	}
	switch err := json.Unmarshal(body, &response); {
	case err == nil && response.Error != nil:
		response.Error.Message = c.secrets.Replace(response.Error.Message)
		return response.Error
	case r.StatusCode != http.StatusOK:
		return fmt.Errorf("HTTP %d %s", r.StatusCode, http.StatusText(r.StatusCode))
	case err != nil || response.Result == nil:
		return errors.New("the response is not JSON-RPC: check that the URL is that of an Ethereum node")
	case result == nil:
		return nil
	}
	return json.Unmarshal(response.Result, result)
}

// Bytes is a byte string, which JSON-RPC writes in hexadecimal.
type Bytes []byte

// String returns the bytes in hexadecimal, after 0x.
func (b Bytes) String() string { return "0x" + hex.EncodeToString(b) }

// MarshalText implements encoding.TextMarshaler.
func (b Bytes) MarshalText() ([]byte, error) { return []byte(b.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (b *Bytes) UnmarshalText(text []byte) (err error) {
	digits, ok := bytes.CutPrefix(text, []byte("0x"))
	if *b, err = hex.AppendDecode(nil, digits); err != nil || !ok {
		return fmt.Errorf("%.40q is not hexadecimal data", text)
	}
	return nil
}

// A Quantity is a number, which JSON-RPC writes in hexadecimal.
type Quantity uint64

// MarshalText implements encoding.TextMarshaler.
func (q Quantity) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%#x", uint64(q)), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (q *Quantity) UnmarshalText(text []byte) error {
	digits, ok := strings.CutPrefix(string(text), "0x")
	n, err := strconv.ParseUint(digits, 16, 64)
	if err != nil || !ok {
		return fmt.Errorf("%.40q is not a hexadecimal number of at most 64 bits", text)
	}
	*q = Quantity(n)
	return nil
}
