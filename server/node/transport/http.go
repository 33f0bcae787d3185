package transport

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
)

// etcd's peers speak HTTP, so a deployment that comes from etcd may have an HTTP proxy in front of a peer URL.
const proxyAdvice = "members speak a binary protocol over TCP, so connect them directly, or through a TCP (layer 4) " +
	"proxy"

var (
	errHTTPAnswer = errors.New("the peer URL answers in HTTP, so it leads to an HTTP proxy, a client port or etcd: " +
		proxyAdvice)
	errHTTPRequest = errors.New("an HTTP request arrived, from a client, an HTTP proxy or etcd: " + proxyAdvice)
	errNoAnswer    = errors.New("the peer URL accepts connections and gives no answer; if it leads to an HTTP proxy: " +
		proxyAdvice)
)

// foreignProtocolError returns the error for the first bytes of a connection that speaks another protocol.
func foreignProtocolError(first []byte) error {
	if bytes.HasPrefix(first, []byte("HTTP/")) {
		return errHTTPAnswer
	}
	for _, method := range []string{"GET ", "HEAD ", "POST ", "PUT ", "OPTIONS ", "CONNECT ", "PRI "} {
		if bytes.HasPrefix(first, []byte(method)) {
			return errHTTPRequest
		}
	}
	return errMagic
}

// diagnose returns what a failed greeting suggests about an HTTP proxy, or nil. Some proxies answer the hello with an
// error; others wait for the end of a request line, or hang up. A member that is paused or stopping is silent too, so
// silence counts only if the peer has never answered.
func diagnose(err error, answered bool) error {
	var record tls.RecordHeaderError
	switch {
	case errors.Is(err, errHTTPAnswer),
		errors.As(err, &record) && foreignProtocolError(record.RecordHeader[:]) == errHTTPAnswer:
		return errHTTPAnswer
	case answered || !errors.Is(err, errHandshake):
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, io.ErrUnexpectedEOF):
		return errNoAnswer
	}
	return nil
}

// withHint returns err with the hint of diagnose.
func withHint(err, hint error) error {
	if hint == nil || errors.Is(err, hint) {
		return err
	}
	return fmt.Errorf("%w: %w", err, hint)
}

// hinted records the result of a dial for Peer.Hint and Peer.Rejection, and returns err with the hint.
func (p *peer) hinted(err error) error {
	hint := diagnose(err, p.count.connects.Load() > 0)
	p.count.hint.Store(&hint)
	var rejection string
	if errors.Is(err, errHandshake) {
		rejection = err.Error()
	}
	p.count.rejection.Store(&rejection)
	return withHint(err, hint)
}
