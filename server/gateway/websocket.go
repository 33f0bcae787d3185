package gateway

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"

	"github.com/coder/websocket"
)

// bearer is the protocol whose name is followed by a token, for pages cannot set other headers.
const bearer = "Bearer"

// streams are the calls that take more than one request. Any other begins when it has its one.
var streams = map[string]bool{"/v3/watch": true, "/v3/lease/keepalive": true}

// isSocket reports whether a request asks for a WebSocket.
func isSocket(r *http.Request) bool { return strings.EqualFold(r.Header.Get("Upgrade"), "websocket") }

// socket serves one call over a WebSocket: each message from the client is a request, and each to
// the client a response.
func (g *Gateway) socket(w http.ResponseWriter, r *http.Request) {
	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{
		Subprotocols:       []string{bearer},
		InsecureSkipVerify: g.Access.allows(r.Header.Get("Origin")), // else only pages of this server
	})
	if err != nil {
		return // it has answered why
	}
	defer conn.CloseNow()
	conn.SetReadLimit(g.most)
	ctx, end := context.WithCancel(r.Context())
	defer end()
	body, requests := io.Pipe()
	defer body.Close()
	go func() {
		defer end()
		defer requests.Close()
		for {
			_, message, err := conn.Read(ctx)
			if err == nil {
				_, err = requests.Write(append(message, '\n'))
			}
			if err != nil {
				return
			}
			if !streams[r.URL.Path] {
				requests.Close()
			}
		}
	}()
	call := r.Clone(ctx)
	call.Method, call.Body, call.ContentLength = http.MethodPost, body, -1
	if token := tokenOf(r); token != "" {
		call.Header.Set("Authorization", bearer+" "+token)
	}
	to := &messages{send: func(line []byte) {
		if conn.Write(ctx, websocket.MessageText, line) != nil {
			end()
		}
	}, header: make(http.Header)}
	g.mux.ServeHTTP(to, call)
	_, _ = to.Write([]byte("\n"))                     // the last line may lack it
	_ = conn.Close(websocket.StatusNormalClosure, "") // the client may have gone
}

// tokenOf returns the token of a user, from where pages can put it.
func tokenOf(r *http.Request) string {
	if _, token, ok := strings.Cut(r.Header.Get("Sec-WebSocket-Protocol"), bearer+","); ok {
		return strings.TrimSpace(token)
	}
	if c, err := r.Cookie("token"); err == nil {
		return c.Value
	}
	return ""
}

// messages is a response of HTTP whose lines are messages of a WebSocket.
type messages struct {
	send   func(line []byte) // ends the call if the client has gone
	header http.Header
	rest   []byte // of a line
}

func (m *messages) Header() http.Header { return m.header }
func (m *messages) WriteHeader(int)     {} // an error is in the text, too
func (m *messages) Flush()              {} // each line is sent when it is whole

func (m *messages) Write(b []byte) (int, error) {
	m.rest = append(m.rest, b...)
	for {
		line, rest, ok := bytes.Cut(m.rest, []byte("\n"))
		if !ok {
			return len(b), nil
		}
		if len(line) > 0 {
			m.send(line)
		}
		m.rest = rest
	}
}
