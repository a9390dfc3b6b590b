// Package s3 is an archive.Bucket in Amazon S3 or a compatible store. It contacts only the
// configured store, and does not search for credentials.
package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/transport/api/port"
)

const (
	// partBytes is held in memory during an upload. S3 allows 10,000 parts, so 156 GiB.
	partBytes = 16 << 20
	// smallBytes is the size below which a file is sent in one request.
	smallBytes = 1 << 20
	// maxAttempts bounds the attempts of each request.
	maxAttempts = 4
)

// Config says where a bucket is.
type Config struct {
	Endpoint string // http://host[:port] or https://host[:port]
	Region   string // default: the endpoint is asked
	Bucket   string // must exist
	Prefix   string // directory in the bucket; default none

	AccessKey, SecretKey string
	SessionToken         string // for temporary credentials
}

// Bucket implements archive.Bucket.
type Bucket struct {
	client *minio.Client
	name   string
	prefix string // empty, or ends with a slash
}

// New returns a bucket. It does not contact the endpoint.
func New(c Config) (*Bucket, error) {
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" ||
		!strings.EqualFold(strings.TrimSuffix(c.Endpoint, "/"), u.Scheme+"://"+u.Host) {
		return nil, errors.New("endpoint must be http://host[:port] or https://host[:port]")
	}
	if err := s3utils.CheckValidBucketName(c.Bucket); err != nil {
		return nil, fmt.Errorf("bucket %q: %w", c.Bucket, err)
	}
	transport, err := minio.DefaultTransport(u.Scheme == "https")
	if err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	client, err := minio.New(u.Host, &minio.Options{
		Creds:  credentials.NewStaticV4(c.AccessKey, c.SecretKey, c.SessionToken),
		Secure: u.Scheme == "https", Region: c.Region, MaxRetries: maxAttempts,
		Transport: port.WatchHTTP(transport),
	})
	if err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	prefix := strings.TrimLeft(path.Clean("/"+c.Prefix)+"/", "/")
	return &Bucket{client: client, name: c.Bucket, prefix: prefix}, nil
}

// Put implements archive.Bucket.
func (b *Bucket) Put(ctx context.Context, name string, r io.Reader) error {
	body, size, err := sized(r)
	if err != nil {
		return err
	}
	// All stores support Content-MD5; not all support signed chunks.
	_, err = b.client.PutObject(ctx, b.name, b.prefix+name, body, size, minio.PutObjectOptions{
		PartSize: partBytes, SendContentMd5: true, DisableContentSha256: true,
	})
	return err
}

// sized returns a reader of the content of r, and its size if it is in memory or small, else -1.
func sized(r io.Reader) (io.Reader, int64, error) {
	if whole, ok := r.(*bytes.Reader); ok {
		return whole, int64(whole.Len()), nil
	}
	head, err := io.ReadAll(io.LimitReader(r, smallBytes))
	if len(head) == smallBytes {
		return io.MultiReader(bytes.NewReader(head), r), -1, err
	}
	return bytes.NewReader(head), int64(len(head)), err
}

// Get implements archive.Bucket.
func (b *Bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, b.prefix+name,
		minio.GetObjectOptions{})
	return body, err
}

// List implements archive.Bucket.
func (b *Bucket) List(ctx context.Context, yield func(string, int64) error) error {
	for o := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix}) {
		err := o.Err
		if err == nil && !strings.HasSuffix(o.Key, "/") {
			err = yield(strings.TrimPrefix(o.Key, b.prefix), o.Size)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err() // which ends the iteration without an error
}

// Delete implements archive.Bucket.
func (b *Bucket) Delete(ctx context.Context, name string) error {
	err := b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return err
}

// Folder implements archive.Folders.
func (b *Bucket) Folder(name string) archive.Bucket {
	return &Bucket{client: b.client, name: b.name, prefix: b.prefix + name + "/"}
}

// String implements archive.Bucket.
func (b *Bucket) String() string { return "s3://" + path.Join(b.name, b.prefix) }
