package riak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"althing/server/objects"
)

// A problem is an answer that says why nothing was done.
type problem struct {
	status int
	text   string
}

func (p *problem) Error() string { return p.text }

// text answers with a line, or a few.
func (q *request) text(status int, text string) {
	q.send(status, "text/plain", text) // clients of Riak compare the whole word
}

// send answers with a body of a media type.
func (q *request) send(status int, media, text string) {
	h := q.w.Header()
	h.Set("Content-Type", media)
	h.Set("Content-Length", strconv.Itoa(len(text)))
	h["X-Content-Type-Options"] = nosniff
	q.w.WriteHeader(status)
	_, _ = io.WriteString(q.w, text) // a client that has gone needs no answer
}

// done answers without a body. It has a type all the same, as from Riak: there are clients that ask for it.
func (q *request) done(status int) {
	q.w.Header()["Content-Type"] = []string{"text/plain"}
	q.w.WriteHeader(status)
}

func (q *request) fail(status int, text string) { q.text(status, text+"\n") }

func (q *request) failWith(err error) {
	var p *problem
	if !errors.As(err, &p) {
		p = &problem{http.StatusBadRequest, err.Error()}
	}
	q.fail(p.status, p.text)
}

// allows reports whether the method is one of these, and answers the request if not. HEAD is like GET.
func (q *request) allows(methods ...string) bool {
	method := q.r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	if slices.Contains(methods, method) {
		return true
	}
	if slices.Contains(methods, http.MethodGet) {
		methods = append(methods, http.MethodHead)
	}
	allow := strings.Join(methods, ", ")
	q.w.Header().Set("Allow", allow)
	q.fail(http.StatusMethodNotAllowed, "not allowed here: "+q.r.Method+"; expected "+allow)
	return false
}

// refused reports whether an error is a refusal for one of these reasons.
func refused(err error, reasons ...objects.Reason) bool {
	var r *objects.Refusal
	return errors.As(err, &r) && slices.Contains(reasons, r.Why)
}

// refuse answers with an error of the store.
func (q *request) refuse(err error) {
	var r *objects.Refusal
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		text := "request timed out"
		if !q.reading() {
			text += "\nthe write may have been begun, and show later"
		}
		q.fail(http.StatusServiceUnavailable, text)
	case errors.Is(err, objects.ErrUnsure):
		text := err.Error()
		if short := q.unsatisfied(text); short != text {
			text = short + "\nthe write was begun and may show later"
		}
		q.fail(http.StatusServiceUnavailable, text)
	case !errors.As(err, &r):
		q.fail(http.StatusInternalServerError, err.Error())
	case r.Why == objects.Invalid:
		q.fail(http.StatusBadRequest, r.Text)
	case r.Why == objects.Denied:
		q.fail(http.StatusForbidden, r.Text)
	case r.Why == objects.TooFew:
		q.fail(http.StatusServiceUnavailable, q.unsatisfied(r.Text))
	default:
		q.w.Header().Set("Retry-After", "1")
		q.fail(http.StatusServiceUnavailable, r.Text)
	}
}

// unsatisfied returns Riak's words for a quorum that was not met, such as "PR-value unsatisfied: 1/2". The store
// says "pr: 1 of 2", or names the owners of the key if they were too few from the beginning.
func (q *request) unsatisfied(text string) string {
	at := strings.LastIndex(text, ": ")
	var have, want int
	if at < 0 {
		return text
	}
	if _, err := fmt.Sscanf(text[at+2:], "%d of %d", &have, &want); err != nil {
		return text
	}
	name := text[strings.LastIndexAny(text[:at], " ")+1 : at]
	if !slices.Contains([]string{"r", "w", "pr", "pw", "dw"}, name) {
		if name = "pw"; q.reading() {
			name = "pr"
		}
	}
	return fmt.Sprintf("%s-value unsatisfied: %d/%d", strings.ToUpper(name), have, want)
}
