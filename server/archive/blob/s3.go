package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const (
	// partBytes is the buffer of an upload of unknown size. With S3's 10,000 parts, it allows objects of 160 GiB.
	partBytes = 16 << 20
	// s3Attempts is low because callers retry, and must learn soon that the server is down.
	s3Attempts = 3
	// roleTimeout bounds a request for the credentials of an instance role, which only a cloud answers.
	roleTimeout = 5 * time.Second
)

// A bucket is a Store under a prefix of an S3 bucket.
type bucket struct {
	client *minio.Client
	name   string
	prefix string // empty, or ends with a slash
}

// openS3 reads s3://BUCKET/PREFIX?endpoint=URL&region=NAME. The environment has the defaults of the parameters.
func openS3(u *url.URL) (Store, error) {
	if err := s3utils.CheckValidBucketName(u.Host); err != nil {
		return nil, fmt.Errorf("expected s3://BUCKET/PREFIX, and any server as ?endpoint=URL: %w", err)
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, err
	}
	for name := range query {
		if name != "endpoint" && name != "region" {
			return nil, fmt.Errorf("unknown parameter %q: expected endpoint or region", name)
		}
	}
	endpoint, err := url.Parse(cmp.Or(query.Get("endpoint"), os.Getenv("AWS_ENDPOINT_URL_S3"),
		os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com"))
	if err != nil || endpoint.Scheme != "http" && endpoint.Scheme != "https" || endpoint.Host == "" ||
		strings.Trim(endpoint.Path, "/") != "" {
		return nil, errors.New("expected an S3 endpoint without a path, such as https://s3.example.com:9000")
	}
	b := &bucket{name: u.Host}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		b.prefix = prefix + "/"
	}
	b.client, err = minio.New(endpoint.Host, &minio.Options{
		Creds: credentials.NewChainCredentials(credentialSources()), Secure: endpoint.Scheme == "https",
		Region:     cmp.Or(query.Get("region"), os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		MaxRetries: s3Attempts,
	})
	return b, err
}

// credentialSources returns the sources in the order of AWS's own tools. Without credentials, requests are anonymous.
func credentialSources() []credentials.Provider {
	sources := []credentials.Provider{
		&credentials.EnvAWS{}, &credentials.EnvMinio{}, &credentials.FileAWSCredentials{},
	}
	// A pod's or a container's role does not come from the instance metadata service.
	hasRole := cmp.Or(os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"),
		os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")) != ""
	if hasRole || !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		sources = append(sources, &credentials.IAM{Client: &http.Client{Timeout: roleTimeout}})
	}
	return sources
}

func (b *bucket) String() string { return strings.TrimSuffix("s3://"+b.name+"/"+b.prefix, "/") }

func (b *bucket) fail(verb, name string, err error) error {
	if err == nil {
		return nil
	}
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		err = fs.ErrNotExist
	}
	return fmt.Errorf("%s %s/%s: %w", verb, b, name, err)
}

// Put sends an MD5 sum instead of a streaming signature, which not every S3-compatible server reads.
func (b *bucket) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	_, err := b.client.PutObject(ctx, b.name, b.prefix+name, r, size, minio.PutObjectOptions{
		PartSize: partBytes, NumThreads: 1, SendContentMd5: true, DisableContentSha256: true,
	})
	return b.fail("upload", name, err)
}

func (b *bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
	return body, b.fail("download", name, err)
}

func (b *bucket) List(ctx context.Context, folder, after string, f func(Entry) bool) error {
	prefix := b.prefix
	if folder != "" {
		prefix += folder + "/"
	}
	options := minio.ListObjectsOptions{Prefix: prefix}
	if after != "" {
		options.StartAfter = prefix + after
	}
	for o := range b.client.ListObjectsIter(ctx, b.name, options) {
		if o.Err != nil {
			return b.fail("list", folder, o.Err)
		}
		name := strings.TrimSuffix(strings.TrimPrefix(o.Key, prefix), "/")
		if name > after && !f(Entry{Name: name, Size: o.Size, Modified: o.LastModified}) {
			return nil
		}
	}
	return b.fail("list", folder, ctx.Err()) // The iterator ends silently with its context.
}

func (b *bucket) Delete(ctx context.Context, name string) error {
	return b.fail("delete", name, b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{}))
}
