package redis

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
)

const (
	// maxRequest bounds a request in bytes: an MSET of several values of the largest size, which is 1 MB.
	maxRequest = 16 << 20
	// maxArgs bounds the words of a request. A key holds 1 MB, so no more elements than this fit into one.
	maxArgs = 1 << 18
	// maxStranger and maxStrangerArgs bound requests before a user has logged in, as Redis does: until then a
	// client needs no more than a name and a password.
	maxStranger, maxStrangerArgs = 16 << 10, 16
	// firstBuffer is what a connection costs while it is idle, and fits most requests.
	firstBuffer = 4 << 10
	// ownBuffer is the size from which a request keeps the buffer that it was read into, instead of a copy.
	ownBuffer = 64 << 10
	// maxLine bounds the line that announces an array or a string.
	maxLine = 4 << 10
	// maxInline bounds an inline command, as in Redis.
	maxInline = 64 << 10
)

// A protocolError ends the connection, because nobody knows where the next request begins.
type protocolError string

func (e protocolError) Error() string { return "Protocol error: " + string(e) }

// errBrowser says that a page in a browser tries to send requests. Redis closes such connections, too.
var errBrowser = errors.New("this is an HTTP request, but the server speaks the Redis protocol")

// An input reads the requests of one connection.
type input struct {
	from       io.Reader
	buf        []byte
	start, end int // of what was read, and not yet returned

	// The request that is being read: so that a long one is looked at once, and not after each packet.
	at    int   // where it goes on, from start
	want  int   // words that are missing; 0: a request begins
	words []int // where each word begins and ends, from start
}

// buffered reports whether there is something that was sent and is not yet returned.
func (in *input) buffered() bool { return in.end > in.start }

// next returns the words of the next request, which belong to the caller. known allows the larger limits.
func (in *input) next(known bool) ([][]byte, error) {
	size, args := maxRequest, maxArgs
	if !known {
		size, args = maxStranger, maxStrangerArgs
	}
	for {
		if in.buffered() {
			words, err := in.parse(size, args)
			if len(words) > 0 || err != nil {
				return words, err
			}
			if words != nil {
				continue
			}
		}
		if err := in.fill(); err != nil {
			return nil, err
		}
	}
}

// fill reads more, into a larger buffer if this one is full. That grows with what arrives, not with what is announced.
func (in *input) fill() error {
	if !in.buffered() && in.want == 0 {
		in.start, in.end, in.at = 0, 0, 0
		if in.buf == nil || len(in.buf) > ownBuffer {
			in.buf = make([]byte, firstBuffer)
		}
	}
	if in.end == len(in.buf) {
		to := in.buf
		if in.end-in.start > len(in.buf)/2 {
			to = make([]byte, 2*len(in.buf))
		}
		in.end = copy(to, in.buf[in.start:in.end])
		in.buf, in.start = to, 0
	}
	n, err := in.from.Read(in.buf[in.end:])
	if in.end += n; n > 0 {
		return nil
	}
	return err
}

// nothing is a request without words: there is no answer to it.
var nothing = [][]byte{}

// parse returns the next request if all of it is there, and nil if it is not.
func (in *input) parse(size, args int) ([][]byte, error) {
	if in.want == 0 {
		for in.buffered() && (in.buf[in.start] == '\r' || in.buf[in.start] == '\n') {
			in.start++ // an empty line: Redis ignores them, too
		}
		if !in.buffered() {
			return nil, nil
		}
		in.at, in.words = 0, in.words[:0]
		if in.buf[in.start] != '*' {
			return in.inline(min(size, maxInline))
		}
		n, ok, err := in.number("invalid multibulk length")
		switch {
		case err != nil || !ok:
			return nil, err
		case n > args && args < maxArgs:
			return nil, protocolError("unauthenticated multibulk length")
		case n > args:
			return nil, protocolError(fmt.Sprintf("invalid multibulk length: at most %d are allowed", args))
		case n <= 0:
			in.start += in.at
			return nothing, nil
		}
		in.want = n
	}
	for in.want > 0 {
		was := in.at
		if in.start+in.at < in.end && in.buf[in.start+in.at] != '$' {
			return nil, protocolError(fmt.Sprintf("expected '$', got %q", in.buf[in.start+in.at]))
		}
		n, ok, err := in.number("invalid bulk length")
		switch {
		case err != nil || !ok:
			return nil, err
		case n < 0:
			return nil, protocolError("invalid bulk length")
		case n > size-in.at && size < maxRequest:
			return nil, protocolError("unauthenticated bulk length")
		case n > size-in.at:
			return nil, protocolError(fmt.Sprintf("invalid bulk length: a request has at most %d bytes", size))
		case in.start+in.at+n+2 > in.end:
			in.at = was
			return nil, nil
		}
		in.words = append(in.words, in.at, in.at+n)
		in.at += n + 2
		in.want--
	}
	return in.take(), nil
}

// number reads a line such as "*3" or "$5". ok is false if its end is missing.
func (in *input) number(wrong string) (n int, ok bool, err error) {
	b := in.buf[in.start+in.at : in.end]
	end := bytes.IndexByte(b[:min(len(b), maxLine)], '\n')
	switch {
	case end < 0 && len(b) >= maxLine:
		return 0, false, protocolError("too big count string")
	case end < 0:
		return 0, false, nil
	}
	if n, err = strconv.Atoi(string(bytes.TrimSuffix(b[1:end], []byte("\r")))); err != nil {
		return 0, false, protocolError(wrong)
	}
	in.at += end + 1
	return n, true, nil
}

// take returns the words of a request that was read, in memory of their own.
func (in *input) take() [][]byte {
	raw := in.buf[in.start : in.start+in.at]
	if len(raw) >= ownBuffer {
		rest := in.buf[in.start+in.at : in.end]
		in.buf = make([]byte, max(firstBuffer, 2*len(rest)))
		in.start, in.end = 0, copy(in.buf, rest)
	} else {
		raw = bytes.Clone(raw)
		in.start += in.at
	}
	words := make([][]byte, len(in.words)/2)
	for i := range words {
		words[i] = raw[in.words[2*i]:in.words[2*i+1]:in.words[2*i+1]]
	}
	if in.at = 0; cap(in.words) > maxLine {
		in.words = nil
	}
	return words
}

// inline reads a request that is a line of text, as people type it into telnet. size bounds the line.
func (in *input) inline(size int) ([][]byte, error) {
	b := in.buf[in.start:in.end]
	end := bytes.IndexByte(b[:min(len(b), size)], '\n')
	switch {
	case end < 0 && len(b) >= size:
		return nil, protocolError("too big inline request")
	case end < 0:
		return nil, nil
	}
	in.start += end + 1
	words, err := splitInline(b[:end])
	switch {
	case err != nil:
		return nil, err
	case len(words) == 0:
		return nothing, nil
	case bytes.EqualFold(words[0], []byte("POST")) || bytes.EqualFold(words[0], []byte("Host:")):
		return nil, errBrowser
	}
	return words, nil
}
