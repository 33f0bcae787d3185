package kube

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"althing/internal/kubeapi"
)

// twoWrites returns a workload whose only kind had two writes acknowledged, out of order.
func twoWrites(client *kubeapi.Client) *Workload {
	k := &kind{plural: "secrets", written: []metadata{{Name: "a", Version: 2}, {Name: "a", Version: 1}}}
	return &Workload{client: client, kinds: []*kind{k}}
}

func TestCheckWatches(t *testing.T) {
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	for versions, correct := range map[string]bool{"1 2": true, "": false, "2": false, "2 1": false, "1 1": false,
		"1 2 2": false} {
		var stream strings.Builder
		for _, v := range strings.Fields(versions) {
			fmt.Fprintf(&stream, `{"type":"MODIFIED","object":{"metadata":{"name":"a","resourceVersion":%q}}}`, v)
		}
		w := twoWrites(nil)
		if err := w.record(strings.NewReader(stream.String()), w.kinds[0], new(uint64)); err != io.EOF {
			t.Fatal(err)
		}
		if _, err := w.CheckWatches(expired); (err == nil) != correct {
			t.Errorf("events %q: got error %v, want correct=%v", versions, err, correct)
		}
	}
}

func TestListMustBeCurrent(t *testing.T) {
	for items, correct := range map[string]bool{
		`{"metadata":{"name":"a","resourceVersion":"2"}}`: true,
		`{"metadata":{"name":"a","resourceVersion":"1"}}`: false,
		``: false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"items":[%s]}`, items)
		}))
		err := twoWrites(&kubeapi.Client{URL: server.URL, HTTP: server.Client()}).List(t.Context(), 0)
		if server.Close(); (err == nil) != correct {
			t.Errorf("items %s: got error %v, want correct=%v", items, err, correct)
		}
	}
}
