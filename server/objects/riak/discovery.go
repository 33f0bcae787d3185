package riak

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// riakVersion is the release of Riak that /stats reports. Clients enable features by it: 2.0 has bucket types and data
// types, and lacks the preflists and write-once buckets of 2.1.
const riakVersion = "2.0.0"

// resources are the first path segments of what is served, under the names by which Riak's clients look for them.
var resources = map[string]string{
	"riak_kv_wm_bucket_type": "/types",
	"riak_kv_wm_buckets":     "/buckets",
	"riak_kv_wm_counter":     "/buckets",
	"riak_kv_wm_crdt":        "/types",
	"riak_kv_wm_keylist":     "/buckets",
	"riak_kv_wm_object":      "/buckets",
	"riak_kv_wm_ping":        "/ping",
	"riak_kv_wm_props":       "/buckets",
	"riak_kv_wm_stats":       "/stats",
}

// roots are the first path segments that this API serves.
var roots = []string{"buckets", "types", "riak", "ping", "stats", "settings"}

// missing are the features of Riak that have first path segments of their own, and do not exist here.
var missing = map[string]string{"mapred": "MapReduce", "search": "search", "solr": "search"}

// Serves reports whether a path belongs to this API.
func Serves(path string) bool {
	root, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return path == "/" || slices.Contains(roots, root) || missing[root] != ""
}

// unsupported refuses a feature of Riak. A 404 could be mistaken for an empty result.
func unsupported(feature string) error {
	return &problem{http.StatusNotImplemented, "this store does not support " + feature + ": read objects by key, " +
		"or list them at /buckets/BUCKET/keys?keys=stream"}
}

// listResources answers GET /, with links in the header, and as HTML or JSON in the body.
func (q *request) listResources() {
	var links []string
	items := ""
	for _, name := range slices.Sorted(maps.Keys(resources)) {
		links = append(links, fmt.Sprintf("<%s>; rel=%q", resources[name], name))
		items += fmt.Sprintf("<li><a href=%q>%s</a></li>", resources[name], name)
	}
	q.w.Header().Set("Link", strings.Join(links, ","))
	q.w.Header().Set("Vary", "Accept")
	if prefer(q.r.Header["Accept"], "text/html", "application/json") == "application/json" {
		q.json(http.StatusOK, resources)
		return
	}
	q.send(http.StatusOK, "text/html", "<html><body><ul>"+items+"</ul></body></html>")
}
