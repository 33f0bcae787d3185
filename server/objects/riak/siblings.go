package riak

import (
	"bytes"
	"crypto/rand"
	"io"
	"net/http"
	"strconv"
	"strings"

	"althing/protocol/dynamo"
)

// siblings answers with the vtags of the values, or with the values, as the client prefers.
func (q *request) siblings(a *dynamo.Answer) {
	h := q.w.Header()
	h.Set("Vary", "Accept")
	if prefer(q.r.Header["Accept"], "text/plain", "multipart/mixed") != "multipart/mixed" {
		text := "Siblings:\n"
		for i := range a.Values {
			text += vtag(&a.Values[i]) + "\n"
		}
		q.text(http.StatusMultipleChoices, text)
		return
	}
	boundary := rand.Text() // no value has it
	heads, bodies, size := make([]bytes.Buffer, len(a.Values)), make([][]byte, len(a.Values)), 0
	for i := range a.Values {
		one := a.Values[i : i+1]
		head := http.Header{"Etag": {etag(one)}, "Last-Modified": {q.lastModified(one)}}
		body, err := openValue(one[0].Value, head)
		if err != nil {
			q.fail(http.StatusInternalServerError, err.Error())
			return
		}
		q.linkUp(head)
		q.showTTL(head, &one[0])
		heads[i].WriteString("\r\n--" + boundary + "\r\n")
		_ = head.Write(&heads[i]) // a buffer takes all
		heads[i].WriteString("\r\n")
		bodies[i] = body
		size += heads[i].Len() + len(body)
	}
	end := "\r\n--" + boundary + "--\r\n"
	h.Set("Content-Type", "multipart/mixed; boundary="+boundary)
	h.Set("Content-Length", strconv.Itoa(size+len(end)))
	q.w.WriteHeader(http.StatusMultipleChoices)
	for i := range bodies { // a client that has gone needs no answer
		_, _ = q.w.Write(heads[i].Bytes())
		_, _ = q.w.Write(bodies[i])
	}
	_, _ = io.WriteString(q.w, end)
}

// prefer returns the media type that a client prefers by its Accept headers, the first one if it has no preference,
// and "" if it wants none of them. The quality of a type is that of the most specific range with it: RFC 9110,
// section 12.5.1.
func prefer(accept []string, offers ...string) string {
	if len(accept) == 0 {
		return offers[0]
	}
	best, highest := "", 0.0
	for _, offer := range offers {
		if x := quality(accept, offer); x > highest {
			best, highest = offer, x
		}
	}
	return best
}

// quality returns how much a client wants a media type, from 0 to 1.
func quality(accept []string, offer string) (found float64) {
	main, _, _ := strings.Cut(offer, "/")
	closest := 0
	for _, line := range accept {
		for word := range strings.SplitSeq(line, ",") {
			media, params, _ := strings.Cut(word, ";")
			fit := 0
			switch strings.ToLower(strings.TrimSpace(media)) {
			case offer:
				fit = 3
			case main + "/*":
				fit = 2
			case "*/*":
				fit = 1
			}
			if fit > closest {
				closest, found = fit, weight(params)
			}
		}
	}
	return found
}

// weight returns the q among the parameters of a media range.
func weight(params string) float64 {
	for p := range strings.SplitSeq(params, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(p), "=")
		if strings.EqualFold(name, "q") {
			x, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			if err != nil || !(x >= 0 && x <= 1) {
				return 0 // it cannot be told what the client wants: the others come first
			}
			return x
		}
	}
	return 1
}
