package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"sync"
	"testing"
	"time"

	"althing/internal/kubeapi"
)

// A kubeObject is an object of the Kubernetes API.
type kubeObject struct {
	Metadata struct {
		Namespace, Name, UID string
		Version              int64 `json:"resourceVersion,string"` // the revision in the store
	}
	content string // all fields, in a canonical form
}

func (o *kubeObject) UnmarshalJSON(text []byte) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return err
	}
	delete(fields, "kind") // The items of a list lack these two.
	delete(fields, "apiVersion")
	o.content = string(sure(json.Marshal(fields)))
	return json.Unmarshal(fields["metadata"], &o.Metadata)
}

// kubeObjects has objects by the path of their collection, their namespace and their name.
type kubeObjects map[string]kubeObject

func (o kubeObject) key(collection string) string {
	return path.Join(collection, o.Metadata.Namespace, o.Metadata.Name)
}

// diff describes the first difference, and is "" if there is none.
func (got kubeObjects) diff(want kubeObjects) string {
	if maps.Equal(got, want) {
		return ""
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(got)), maps.Keys(want))
	keys = slices.DeleteFunc(keys, func(key string) bool { return got[key] == want[key] })
	slices.Sort(keys)
	return fmt.Sprintf("%d objects differ; %s is\n%.1000q, want\n%.1000q", len(slices.Compact(keys)), keys[0],
		got[keys[0]].content, want[keys[0]].content)
}

// kubeList reads a collection with a query, in pages. It also returns the resource version of the list.
func kubeList(ctx context.Context, c *kubeapi.Client, collection, query string) (kubeObjects, int64, error) {
	all := make(kubeObjects)
	for {
		var page struct {
			Metadata struct {
				Version  int64 `json:"resourceVersion,string"`
				Continue string
			}
			Items []kubeObject
		}
		if err := c.Call(ctx, http.MethodGet, collection+"?limit=500&"+query, nil, &page); err != nil {
			return nil, 0, err
		}
		for _, o := range page.Items {
			all[o.key(collection)] = o
		}
		if page.Metadata.Continue == "" {
			return all, page.Metadata.Version, nil
		}
		query = "continue=" + page.Metadata.Continue
	}
}

// kubeCollections returns the path of each type of object that the server stores.
func kubeCollections(ctx context.Context, c *kubeapi.Client) (collections []string, err error) {
	var apis struct {
		Groups []struct{ PreferredVersion struct{ GroupVersion string } }
	}
	if err := c.Call(ctx, http.MethodGet, "/apis", nil, &apis); err != nil {
		return nil, err
	}
	groups := []string{"/api/v1"}
	for _, g := range apis.Groups {
		groups = append(groups, "/apis/"+g.PreferredVersion.GroupVersion)
	}
	for _, group := range groups {
		var api struct {
			Resources []struct {
				Name  string
				Verbs []string
			}
		}
		if err := c.Call(ctx, http.MethodGet, group, nil, &api); err != nil {
			return nil, err
		}
		for _, r := range api.Resources {
			if slices.Contains(r.Verbs, "watch") { // The others are computed.
				collections = append(collections, group+"/"+r.Name)
			}
		}
	}
	return collections, nil
}

func hasStatus(err error, code int) bool {
	status, ok := errors.AsType[*kubeapi.StatusError](err)
	return ok && status.Code == code
}

// An informer mirrors a collection as those of client-go do. But it lists again only if it is told that its resource
// version has expired, so that no other error makes up for missed events.
type informer struct {
	client     *kubeapi.Client
	collection string

	mu      sync.Mutex
	objects kubeObjects
}

var errExpired = errors.New("the resource version has expired")

func startInformer(t *testing.T, client *kubeapi.Client, collection string) *informer {
	in := &informer{client: client, collection: collection}
	var running sync.WaitGroup
	running.Go(func() { in.run(t.Context()) })
	t.Cleanup(running.Wait)
	return in
}

func (in *informer) run(ctx context.Context) {
	var version int64
	for ticks := time.Tick(pollPause); ctx.Err() == nil; <-ticks {
		if version == 0 {
			objects, listed, err := kubeList(ctx, in.client, in.collection, "")
			if err != nil {
				continue
			}
			in.mu.Lock()
			in.objects, version = objects, listed
			in.mu.Unlock()
		}
		if err := in.watch(ctx, &version); errors.Is(err, errExpired) || hasStatus(err, http.StatusGone) {
			version = 0
		}
	}
}

func (in *informer) watch(ctx context.Context, version *int64) error {
	stream, err := in.client.Open(ctx, http.MethodGet, fmt.Sprint(in.collection, "?watch=1&resourceVersion=", *version),
		nil)
	if err != nil {
		return err
	}
	defer stream.Close()
	for events := json.NewDecoder(stream); ; {
		var event struct {
			Type   string
			Object kubeObject
		}
		if err := events.Decode(&event); err != nil {
			return err
		}
		if event.Type == "ERROR" {
			var status struct{ Code int }
			if json.Unmarshal([]byte(event.Object.content), &status) == nil && status.Code == http.StatusGone {
				return errExpired
			}
			return errors.New(event.Object.content)
		}
		*version = event.Object.Metadata.Version
		in.mu.Lock()
		if key := event.Object.key(in.collection); event.Type == "DELETED" {
			delete(in.objects, key)
		} else {
			in.objects[key] = event.Object
		}
		in.mu.Unlock()
	}
}

// diff compares the mirror with the server's current objects.
func (in *informer) diff(ctx context.Context) string {
	want, _, err := kubeList(ctx, in.client, in.collection, "")
	if err != nil {
		return err.Error()
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.objects.diff(want)
}
