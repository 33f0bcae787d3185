// Package blob stores named objects in a directory or an S3-compatible bucket.
package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// A Store holds objects. Their names are paths with slashes. Any goroutine may call its methods, which return when
// their context ends.
type Store interface {
	// Put creates or replaces an object, atomically and durably. Size is -1 if it is unknown.
	Put(ctx context.Context, name string, r io.Reader, size int64) error
	// Get opens an object. The error wraps fs.ErrNotExist if there is none.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// List calls f with each entry of a folder whose name is greater than after, in order, until f returns false. The
	// top folder is "". A folder without objects is empty, and not an error.
	List(ctx context.Context, folder, after string, f func(Entry) bool) error
	// Delete removes an object, if it exists.
	Delete(ctx context.Context, name string) error
	// String returns the location, without credentials.
	String() string
}

// An Entry is an object or a folder.
type Entry struct {
	Name string // within its folder
	// Only of an object:
	Size     int64
	Modified time.Time // by the clock of the store
}

// IsURL reports whether a location has a scheme, and so is not a plain path.
func IsURL(location string) bool { return strings.Contains(location, "://") }

// Open returns the store at a location: a path, file:///PATH, or s3://BUCKET/PREFIX. It does not access it.
func Open(location string) (Store, error) {
	if location == "" || mistypedURL.MatchString(location) {
		return nil, errLocation
	}
	if !IsURL(location) {
		return openDir(location)
	}
	u, err := url.Parse(location)
	switch {
	case err != nil:
		return nil, errLocation // The error would repeat the URL, which may have a password.
	case u.User != nil:
		return nil, errors.New("a URL must not have credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case u.Scheme == "s3":
		return openS3(u)
	case u.Scheme != "file":
		return nil, errLocation
	case u.Host != "" || u.Path == "" || u.RawQuery != "":
		return nil, errors.New("expected an absolute path after file://, such as file:///var/backups/althing")
	}
	return openDir(filepath.FromSlash(u.Path))
}

// mistypedURL matches a scheme with fewer than two slashes, which would otherwise be a relative path.
var mistypedURL = regexp.MustCompile(`^[A-Za-z0-9]+:/?([^/]|$)`)

var errLocation = errors.New("expected a directory, file:///PATH or s3://BUCKET/PREFIX")

// Redact returns a location without the credentials that it may have, for messages.
func Redact(location string) string {
	scheme, rest, ok := strings.Cut(location, "://")
	if at := strings.LastIndex(rest, "@"); ok && at >= 0 {
		return fmt.Sprintf("%s://xxxxx%s", scheme, rest[at:])
	}
	return location
}
