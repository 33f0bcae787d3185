package webui

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func ask(h http.Handler, method, url string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, url, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// TestGuard sends what browsers send for pages of this server, for pages of others, and for none.
func TestGuard(t *testing.T) {
	h := Guard(func() []string { return []string{"n1.example"} }, http.HandlerFunc(func(http.ResponseWriter,
		*http.Request) {
	}))
	for _, c := range []struct {
		url     string
		headers []string
		want    int
	}{
		{"http://127.0.0.1:2381/x", nil, http.StatusOK},
		{"http://[::1]:2381/x", nil, http.StatusOK},
		{"http://localhost/x", []string{"Sec-Fetch-Site", "none"}, http.StatusOK},
		{"http://n1.example:2381/x", []string{"Origin", "http://n1.example:2381"}, http.StatusOK},
		{"http://n1.example:2381/x", []string{"Sec-Fetch-Site", "same-origin"}, http.StatusOK},
		{"http://evil.example:2381/x", nil, http.StatusMisdirectedRequest}, // a name that leads here
		{"http://evil.example:2381/x", []string{"Origin", "http://evil.example:2381"}, http.StatusMisdirectedRequest},
		{"http://127.0.0.1:2381/x", []string{"Origin", "https://evil.example"}, http.StatusForbidden},
		{"http://127.0.0.1:2381/x", []string{"Origin", "http://127.0.0.1:8080"}, http.StatusForbidden},
		{"http://127.0.0.1:2381/x", []string{"Origin", "null"}, http.StatusForbidden},
		{"http://127.0.0.1:2381/x", []string{"Sec-Fetch-Site", "cross-site"}, http.StatusForbidden},
		{"http://127.0.0.1:2381/x", []string{"Sec-Fetch-Site", "same-site"}, http.StatusForbidden},
	} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			if w := ask(h, method, c.url, c.headers...); w.Code != c.want {
				t.Errorf("%s %s %q: status %d, want %d", method, c.url, c.headers, w.Code, c.want)
			}
		}
	}
}

// TestFiles requires that no page has a script or a style in itself, for the policy refuses them, and that no file
// names anything elsewhere.
func TestFiles(t *testing.T) {
	h := Handler("cluster.html")
	if w := ask(h, http.MethodGet, "/page/"); !strings.HasPrefix(w.Header().Get("Content-Type"), "text/html") ||
		!strings.Contains(w.Header().Get("Content-Security-Policy"), "default-src 'none'") {
		t.Errorf("the page came with %v", w.Header())
	}
	if w := ask(h, http.MethodGet, "/page/none.js"); w.Code != http.StatusNotFound {
		t.Errorf("a missing file: status %d", w.Code)
	}
	all, err := fs.ReadDir(Files, ".")
	if err != nil || len(all) == 0 {
		t.Fatal("there are no files: ", err)
	}
	for _, f := range all {
		b, err := fs.ReadFile(Files, f.Name())
		if err != nil {
			t.Fatal(err)
		}
		w := ask(h, http.MethodGet, "/page/"+f.Name())
		if kind := w.Header().Get("Content-Type"); w.Code != http.StatusOK || kind == "" || strings.HasPrefix(kind,
			"text/plain") {
			t.Errorf("%s came with status %d and type %q", f.Name(), w.Code, kind)
		}
		for line := range strings.Lines(string(b)) {
			n := len(strings.ReplaceAll(strings.TrimSuffix(line, "\n"), "\t", "    "))
			if n > 120 && f.Name() != "icon.svg" {
				t.Errorf("%s has a line of %d columns, of 120 at most: %s", f.Name(), n, line)
			}
		}
		for _, bad := range []string{"innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "style=\"",
			"<style", "<script>", "src=\"http", "href=\"http", "from \"http", "url(http"} {
			if strings.Contains(string(b), bad) {
				t.Errorf("%s has %s", f.Name(), bad)
			}
		}
	}
}
