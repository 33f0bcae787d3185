package blob_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"althing/server/archive/blob"
	"althing/server/archive/blob/blobtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func serveS3(t *testing.T) (endpoint string) {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	backend := s3mem.New()
	must(t, backend.CreateBucket("backups"))
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	return server.URL
}

func TestStoresBehaveAlike(t *testing.T) {
	dir, err := blob.Open("file://" + t.TempDir() + "/not/yet")
	must(t, err)
	bucket, err := blob.Open("s3://backups/a/prefix/?endpoint=" + serveS3(t))
	must(t, err)
	for name, s := range map[string]blob.Store{"dir": dir, "s3": bucket, "memory": new(blobtest.Memory)} {
		t.Run(name, func(t *testing.T) { conform(t, s) })
	}
}

func conform(t *testing.T, s blob.Store) {
	ctx := t.Context()
	wantList := func(folder string, want ...blob.Entry) {
		t.Helper()
		var got []blob.Entry
		must(t, s.List(ctx, folder, "", func(e blob.Entry) bool {
			got = append(got, blob.Entry{Name: e.Name, Size: e.Size})
			return e.Size == 0 || !e.Modified.IsZero()
		}))
		if !slices.Equal(got, want) {
			t.Fatalf("folder %q has %v, want %v", folder, got, want)
		}
	}
	wantList("")
	if _, err := s.Get(ctx, "g/none"); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("a missing object: %v", err)
	}
	large := bytes.Repeat([]byte("0123456789"), 1_700_000) // two parts
	must(t, s.Put(ctx, "g/log/2", bytes.NewBuffer(large), -1))
	must(t, s.Put(ctx, "g/log/1", strings.NewReader("old"), 3))
	must(t, s.Put(ctx, "g/log/1", strings.NewReader("newer"), 5))
	if s.Put(ctx, "g/log/3", io.MultiReader(strings.NewReader("part"), iotest.ErrReader(io.ErrClosedPipe)), -1) == nil {
		t.Fatal("an upload from a failing reader succeeds")
	}
	wantList("", blob.Entry{Name: "g"})
	wantList("g/log", blob.Entry{Name: "1", Size: 5}, blob.Entry{Name: "2", Size: int64(len(large))})
	must(t, s.List(ctx, "g/log", "1", func(e blob.Entry) bool {
		if e.Name != "2" {
			t.Errorf("%s is listed after 1", e.Name)
		}
		return true
	}))
	r, err := s.Get(ctx, "g/log/2")
	must(t, err)
	data, err := io.ReadAll(r)
	if must(t, errors.Join(err, r.Close())); !bytes.Equal(data, large) {
		t.Fatalf("read %d other bytes", len(data))
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if err := s.List(ended, "g/log", "", func(blob.Entry) bool { return true }); err == nil {
		t.Error("a canceled listing looks complete")
	}
	for _, name := range []string{"g/log/1", "g/log/2", "g/log/2"} {
		must(t, s.Delete(ctx, name))
	}
	wantList("")
}

func TestAMissingBucketIsNotAnEmptyOne(t *testing.T) {
	s, err := blob.Open("s3://other?region=eu-west-1&endpoint=" + serveS3(t))
	must(t, err)
	_, err = s.Get(t.Context(), "x")
	if err == nil || errors.Is(err, fs.ErrNotExist) || s.List(t.Context(), "", "", nil) == nil {
		t.Fatalf("got %v", err)
	}
}

func TestAVanishedDirectoryIsNotCreatedAgain(t *testing.T) {
	root := t.TempDir()
	s, err := blob.Open(root)
	must(t, err)
	must(t, s.Put(t.Context(), "a", strings.NewReader("x"), 1))
	must(t, os.RemoveAll(root))
	_, err = s.Get(t.Context(), "a")
	if err == nil || errors.Is(err, fs.ErrNotExist) || s.Put(t.Context(), "a", strings.NewReader("x"), 1) == nil {
		t.Fatalf("got %v", err)
	}
}

func TestBadLocations(t *testing.T) {
	for location, want := range map[string]string{
		"":                               "expected a directory",
		"s3:/bucket/x":                   "expected a directory",
		"gs://bucket":                    "expected a directory",
		"file://relative/path":           "absolute path",
		"s3://":                          "expected s3://BUCKET",
		"s3://id:secret@bucket":          "must not have credentials",
		"s3://id:sec/ret@bucket":         "expected a directory",
		"s3://bucket?endpoint=host:9000": "S3 endpoint",
		"s3://bucket?acl=private":        `unknown parameter "acl"`,
	} {
		_, err := blob.Open(location)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(blob.Redact(location), "sec") {
			t.Errorf("%s: got %v, want %q", blob.Redact(location), err, want)
		}
	}
}
