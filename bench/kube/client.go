package kube

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"
)

// callTimeout bounds a request other than a watch.
const callTimeout = 30 * time.Second

// A Client calls the Kubernetes API in JSON.
type Client struct {
	url, token string
	http       *http.Client
}

// metadata has the fields that the workload reads of an object or a list.
type metadata struct {
	Name     string `json:"name"`
	Version  uint64 `json:"resourceVersion,string"` // the revision in etcd
	Continue string `json:"continue"`
}

// A resource is an object, a list, or the status that ends a watch.
type resource struct {
	Metadata metadata   `json:"metadata"`
	Items    []resource `json:"items"`
	Message  string     `json:"message"`
}

// call sends a request with an optional body, and decodes the response into reply unless that is nil.
func (c *Client) call(ctx context.Context, method, path string, body []byte, reply *resource) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	response, err := c.open(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer response.Close()
	text, err := io.ReadAll(response)
	if err == nil && reply != nil {
		err = json.Unmarshal(text, reply)
	}
	if err != nil {
		return fmt.Errorf("read the response to %s %s: %w", method, path, err)
	}
	return nil
}

// open sends a request, and returns the body of its response if it succeeded.
func (c *Client) open(ctx context.Context, method, path string, body []byte) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := c.http.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode/100 != 2 {
		defer response.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(response.Body, quotedBytes)) // The status is the error.
		return nil, fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return response.Body, nil
}
