package fetch

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
)

const (
	maxEncodings  = 2
	maxZstdWindow = 8 << 20 // RFC 9659
)

var errTooLarge = fmt.Errorf("the answer is larger than %d MiB: ask the source for less", maxBodyBytes>>20)

// An exchange is the requests for one document in one round, with the last answer.
type exchange struct {
	fetcher *Fetcher
	target  *target
	round   time.Time

	status int // 0: no answer
	header http.Header
	body   []byte
}

// do sends a request, and returns an error unless the whole answer came with status 200.
func (x *exchange) do(request *http.Request) error {
	x.status, x.header, x.body = 0, nil, nil
	r, err := x.fetcher.client.Do(request)
	if err != nil {
		return errors.Unwrap(err) // a url.Error, which quotes the URL
	}
	defer r.Body.Close()
	x.status, x.header = r.StatusCode, r.Header
	if x.body, err = readBounded(r.Body); err == nil {
		x.body, err = decode(x.body, r.Header.Values("Content-Encoding"))
	}
	if x.status != http.StatusOK {
		return fmt.Errorf("HTTP %d %s", x.status, http.StatusText(x.status))
	}
	return err
}

func readBounded(r io.Reader) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(r, maxBodyBytes+1))
	if len(body) > maxBodyBytes {
		err = errTooLarge
	}
	return body, err
}

// decode undoes the encodings that the transport has left, which are all if the source sets Accept-Encoding.
func decode(body []byte, headers []string) (_ []byte, err error) {
	encodings := strings.Fields(strings.ToLower(strings.ReplaceAll(strings.Join(headers, " "), ",", " ")))
	// Some servers name a character set here. What is no compression is left to the parser.
	encodings = slices.DeleteFunc(encodings, func(e string) bool { return decoders[e] == nil })
	if len(encodings) > maxEncodings {
		return nil, fmt.Errorf("the answer is compressed %d times", len(encodings))
	}
	for _, encoding := range slices.Backward(encodings) {
		var r io.ReadCloser
		if r, err = decoders[encoding](body); err == nil {
			body, err = readBounded(r)
			r.Close()
		}
		if err != nil {
			return nil, fmt.Errorf("Content-Encoding %s: %w", encoding, err)
		}
	}
	return body, nil
}

var decoders = map[string]func([]byte) (io.ReadCloser, error){
	"gzip": gunzip, "x-gzip": gunzip,
	"deflate": func(b []byte) (io.ReadCloser, error) {
		if r, err := zlib.NewReader(bytes.NewReader(b)); err == nil {
			return r, nil
		}
		return flate.NewReader(bytes.NewReader(b)), nil // without the wrapper that RFC 9110 requires
	},
	"br": func(b []byte) (io.ReadCloser, error) { return io.NopCloser(brotli.NewReader(bytes.NewReader(b))), nil },
	"zstd": func(b []byte) (io.ReadCloser, error) {
		r, err := zstd.NewReader(bytes.NewReader(b), zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderMaxWindow(maxZstdWindow))
		if err != nil {
			return nil, err
		}
		return r.IOReadCloser(), nil
	},
}

func gunzip(b []byte) (io.ReadCloser, error) { return gzip.NewReader(bytes.NewReader(b)) }
