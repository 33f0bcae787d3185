package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"althing/internal/printable"
	"althing/server/consortium/api"
)

const (
	exportPath  = "/tx/export"
	historyPath = "/tx/history"
)

func (c *Client) httpClient() *http.Client { return cmp.Or(c.HTTP, http.DefaultClient) }

// A reply is a response with its whole body.
type reply struct {
	status int
	header http.Header
	body   []byte
}

// limitOf returns how many bytes the response for a path may have.
func limitOf(path string) int64 {
	switch {
	case strings.HasPrefix(path, exportPath):
		return api.MaxExportBytes
	case path == historyPath || strings.HasSuffix(path, "/receipt"):
		return api.MaxReceiptBytes
	}
	return maxResponseBytes
}

// do sends a request.
func (c *Client) do(ctx context.Context, method, path, body string) (reply, error) {
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.URL, "/")+path, strings.NewReader(body))
	if err != nil {
		return reply{}, RequestError{err}
	}
	if c.User != "" {
		r.SetBasicAuth(c.User, c.Password)
	}
	response, err := c.httpClient().Do(r)
	if err != nil {
		return reply{}, err
	}
	defer response.Body.Close()
	limit := limitOf(path)
	b, err := io.ReadAll(io.LimitReader(response.Body, limit+1))
	if err == nil && int64(len(b)) > limit {
		return reply{}, fmt.Errorf("the answer of %s is longer than %d bytes: ask another member", c.URL, limit)
	}
	if err == nil && response.StatusCode == http.StatusNotFound && bytes.HasPrefix(b, []byte("404")) {
		err = fmt.Errorf("%s has no transactions: its cluster needs --protocol=pnyx", c.URL)
	}
	return reply{response.StatusCode, response.Header, b}, err
}

// fetch returns the body of a GET that must succeed.
func (c *Client) fetch(ctx context.Context, path string) ([]byte, error) {
	r, err := c.do(ctx, http.MethodGet, path, "")
	if err == nil && r.status != http.StatusOK {
		err = c.responseError(r)
	}
	return r.body, err
}

// answer sends a request whose response describes a transaction, whatever its HTTP status.
func (c *Client) answer(ctx context.Context, method, path, body string) (a api.Answer, err error) {
	r, err := c.do(ctx, method, path, body)
	if err != nil {
		return a, err
	}
	if c.needsLogin(r.status) || json.Unmarshal(r.body, &a) != nil || a.Outcome == "" {
		return api.Answer{}, RequestError{c.responseError(r)}
	}
	sanitize(&a)
	return a, nil
}

func (c *Client) needsLogin(status int) bool {
	return status == http.StatusUnauthorized && c.User == ""
}

func (c *Client) responseError(r reply) error {
	if c.needsLogin(r.status) {
		return ErrLoginRequired
	}
	return errors.New(printable.String(strings.TrimSpace(string(r.body))))
}

func sanitize(a *api.Answer) {
	for _, s := range []*string{&a.ID, &a.Outcome, &a.Text, &a.Operations} {
		*s = printable.String(*s)
	}
}
