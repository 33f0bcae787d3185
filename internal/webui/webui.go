// Package webui contains the static files of the web pages, and the guard that protects the endpoints behind them.
//
// The files are standard HTML, one style sheet and ES modules: there is no framework and no build step. The types are
// in JSDoc, and "make lint" has the TypeScript compiler check them. Text from outside, such as names and keys, becomes
// text nodes (dom.js), never markup.
package webui

import (
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"mime"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
)

//go:embed static
var static embed.FS

// Files has all files of the pages: cluster.html, style.css, dom.js and so on.
var Files, _ = fs.Sub(static, "static") // the folder is there, or this would not compile

// policy is the Content-Security-Policy: same-origin resources only, and no inline scripts.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"worker-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Secure sets the security headers of a page.
func Secure(h http.Header) {
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-cache") // another release may answer at the same address
}

// Handler serves the files. The request for the folder itself gets the file index, such as cluster.html.
func Handler(index string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := path.Base(r.URL.Path)
		if strings.HasSuffix(r.URL.Path, "/") {
			name = index
		}
		b, err := fs.ReadFile(Files, name)
		if err != nil {
			http.NotFound(w, r)
			return
		}
		Secure(w.Header())
		w.Header().Set("Content-Type", mime.TypeByExtension(path.Ext(name)))
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(b))
	})
}

// Guard protects h from cross-site requests (CSRF) and DNS rebinding, by which another site could use it through a
// visitor's browser. names returns the server's host names in addition to localhost and IP addresses; * allows any.
func Guard(names func() []string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		Secure(w.Header())
		if r.TLS == nil && !known(r.Host, names) { // with TLS, a browser has seen a certificate for the name
			http.Error(w, fmt.Sprintf("host %q is not one that this server is known by: use its address, or add the "+
				"name to --host-whitelist", r.Host), http.StatusMisdirectedRequest)
			return
		}
		if !own(r) {
			http.Error(w, "pages of other sites may not use this", http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}

func known(host string, names func() []string) bool {
	name := host
	if h, _, err := net.SplitHostPort(host); err == nil {
		name = h
	}
	name = strings.Trim(name, "[]")
	return name == "localhost" || net.ParseIP(name) != nil || slices.ContainsFunc(names(), func(n string) bool {
		return n == "*" || strings.EqualFold(n, name)
	})
}

// own reports whether a request is from a page of this server, or from no page.
func own(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" { // no page can change it
		return site == "same-origin" || site == "none"
	}
	origin := r.Header.Get("Origin")
	if origin == "" {
		return true
	}
	u, err := url.Parse(origin)
	return err == nil && u.Host == r.Host
}
