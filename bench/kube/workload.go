package kube

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"althing/internal/kubeapi"
)

const (
	namespaces = 4
	// selector leaves out the objects that kube-apiserver creates for itself.
	selector = "labelSelector=load"
	pageSize = 500
)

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

// A kind is a type of object, and what is known of its objects.
type kind struct {
	group, plural string

	// Workload.mu guards the rest.
	written []metadata // acknowledged writes
	watched []metadata // delivered events
	ended   error      // why the watch ended
}

// An object is one that the workload creates.
type object struct {
	kind            *kind
	namespace, name string
	body            []byte
}

func (o *object) collection() string {
	return o.kind.group + "/namespaces/" + o.namespace + "/" + o.kind.plural
}

// A Workload is a fixed set of objects, with a watch on each kind. Its methods may be called concurrently, except that
// List and CheckWatches expect no write in flight.
type Workload struct {
	client  *kubeapi.Client
	kinds   []*kind
	objects []object
	cancel  func()
	watches sync.WaitGroup
	mu      sync.Mutex
}

// NewWorkload prepares n objects, creates their namespaces and starts the watches.
func NewWorkload(ctx context.Context, client *kubeapi.Client, n int) (*Workload, error) {
	ctx, cancel := context.WithCancel(ctx)
	w := &Workload{client: client, cancel: cancel}
	w.prepare(n)
	if err := w.start(ctx); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// prepare generates the objects. For 15 config maps of 2 KB there are 5 secrets of 1 KB, 5 events and 3 leases. Every
// 300th config map has 800 KB. The data is random hexadecimal text.
func (w *Workload) prepare(n int) {
	configMaps, secrets := &kind{group: "/api/v1", plural: "configmaps"}, &kind{group: "/api/v1", plural: "secrets"}
	events := &kind{group: "/api/v1", plural: "events"}
	leases := &kind{group: "/apis/coordination.k8s.io/v1", plural: "leases"}
	w.kinds = []*kind{configMaps, secrets, events, leases}
	random := func(size int) []byte {
		b := make([]byte, size/2)
		rand.Read(b)
		return b
	}
	for i := 0; len(w.objects) < n; i++ {
		namespace, name := fmt.Sprint("t", i%namespaces), fmt.Sprint("o", i)
		add := func(k *kind, fields string) {
			body := fmt.Appendf(nil, `{"metadata":{"name":%q,"labels":{"load":"y"}},%s}`, name, fields)
			w.objects = append(w.objects, object{k, namespace, name, body})
		}
		size := 2000
		if i%300 == 0 {
			size = 800_000
		}
		add(configMaps, fmt.Sprintf(`"data":{"k":"%x"}`, random(size)))
		switch i % 3 {
		case 0:
			add(secrets, fmt.Sprintf(`"stringData":{"k":"%x"}`, random(1000)))
		case 1:
			add(events, fmt.Sprintf(`"involvedObject":{"namespace":%q,"kind":"Pod","name":"p"}`, namespace))
		}
		if i%5 == 0 {
			add(leases, `"spec":{"holderIdentity":"bench"}`)
		}
	}
	w.objects = w.objects[:n]
}

func (w *Workload) start(ctx context.Context) error {
	for i := range namespaces {
		body := fmt.Appendf(nil, `{"metadata":{"name":"t%d"}}`, i)
		if err := w.client.Call(ctx, http.MethodPost, "/api/v1/namespaces", body, nil); err != nil {
			return err
		}
	}
	for _, k := range w.kinds {
		var list resource
		if err := w.client.Call(ctx, http.MethodGet, k.group+"/"+k.plural+"?"+selector, nil, &list); err != nil {
			return err
		}
		w.watches.Go(func() {
			err := w.watch(ctx, k, list.Metadata.Version)
			w.mu.Lock()
			defer w.mu.Unlock()
			k.ended = err
		})
	}
	return nil
}

// Close ends the watches.
func (w *Workload) Close() {
	w.cancel()
	w.watches.Wait()
}

// Create creates object i.
func (w *Workload) Create(ctx context.Context, i int) error {
	o := &w.objects[i]
	return w.write(ctx, o.kind, http.MethodPost, o.collection(), o.body)
}

// Update adds an annotation to object i.
func (w *Workload) Update(ctx context.Context, i int) error {
	o := &w.objects[i]
	body := fmt.Appendf(nil, `{"metadata":{"annotations":{"update":%q}}}`, rand.Text())
	return w.write(ctx, o.kind, http.MethodPatch, o.collection()+"/"+o.name, body)
}

func (w *Workload) write(ctx context.Context, k *kind, method, path string, body []byte) error {
	var reply resource
	if err := w.client.Call(ctx, method, path, body, &reply); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	k.written = append(k.written, reply.Metadata)
	return nil
}

// List reads all objects of a kind, which i selects in rotation, and checks that each has its latest version.
func (w *Workload) List(ctx context.Context, i int) error {
	k, listed := w.kinds[i%len(w.kinds)], make(map[string]uint64)
	for token, more := "", true; more; more = token != "" {
		var page resource
		path := fmt.Sprintf("%s/%s?%s&limit=%d&continue=%s", k.group, k.plural, selector, pageSize,
			url.QueryEscape(token))
		if err := w.client.Call(ctx, http.MethodGet, path, nil, &page); err != nil {
			return err
		}
		for _, item := range page.Items {
			listed[item.Metadata.Name] = item.Metadata.Version
		}
		token = page.Metadata.Continue
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	latest := make(map[string]uint64)
	for _, m := range k.written {
		latest[m.Name] = max(latest[m.Name], m.Version)
	}
	if !maps.Equal(listed, latest) {
		return fmt.Errorf("the %d listed %s are not the latest versions of the %d written", len(listed), k.plural,
			len(latest))
	}
	return nil
}

// watch records the events after a version until it fails. Like any Kubernetes client, it resumes if the server closes
// the stream.
func (w *Workload) watch(ctx context.Context, k *kind, version uint64) error {
	for {
		path := fmt.Sprintf("%s/%s?watch=1&%s&resourceVersion=%d", k.group, k.plural, selector, version)
		stream, err := w.client.Open(ctx, http.MethodGet, path, nil)
		if err != nil {
			return err
		}
		err = w.record(stream, k, &version)
		if stream.Close(); !errors.Is(err, io.EOF) {
			return err
		}
		time.Sleep(poll)
	}
}

func (w *Workload) record(stream io.Reader, k *kind, version *uint64) error {
	for events := json.NewDecoder(stream); ; {
		var event struct {
			Type   string   `json:"type"`
			Object resource `json:"object"`
		}
		if err := events.Decode(&event); err != nil {
			return err
		}
		if event.Type != "ADDED" && event.Type != "MODIFIED" {
			return fmt.Errorf("unexpected event %s %s", event.Type, event.Object.Message)
		}
		*version = event.Object.Metadata.Version
		w.mu.Lock()
		k.watched = append(k.watched, event.Object.Metadata)
		w.mu.Unlock()
	}
}

// CheckWatches waits until the watches have delivered every acknowledged write, once and in order, and returns the
// number of writes. It fails if that has not happened when ctx ends.
func (w *Workload) CheckWatches(ctx context.Context) (writes int, err error) {
	for _, k := range w.kinds {
		for {
			w.mu.Lock()
			written, watched, ended := slices.Clone(k.written), slices.Clone(k.watched), k.ended
			w.mu.Unlock()
			if ended != nil {
				return 0, fmt.Errorf("watch %s: %w", k.plural, ended)
			}
			if len(watched) < len(written) && ctx.Err() == nil {
				time.Sleep(poll)
				continue
			}
			slices.SortFunc(written, func(a, b metadata) int { return cmp.Compare(a.Version, b.Version) })
			if !slices.Equal(watched, written) {
				return 0, fmt.Errorf("watch %s: its %d events are not the %d writes in order", k.plural, len(watched),
					len(written))
			}
			writes += len(written)
			break
		}
	}
	return writes, nil
}
