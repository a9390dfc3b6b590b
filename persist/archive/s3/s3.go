// Package s3 is an archive.Bucket in Amazon S3 or a compatible store. It contacts only the
// configured store, and does not search for credentials unless Config.UseRole is set.
//
// It repeats a request that is cut, gets no answer or is throttled, tells archive.NoteRetry of
// that, and in the end returns archive.ErrNoAnswer. The error for a missing file is fs.ErrNotExist,
// that for one in cold storage archive.ErrCold, and that for a refusal fs.ErrPermission.
//
// Read next: retry.go.
package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/transport/api/port"
)

// amazon is the default endpoint. The library replaces it by the dual-stack name of the region.
const amazon = "https://s3.amazonaws.com"

// Config says where a bucket is.
type Config struct {
	Endpoint string // http://host[:port] or https://host[:port]; default: Amazon S3, in the region
	Region   string // default: the endpoint is asked
	Bucket   string // must exist
	Prefix   string // directory in the bucket; default none

	AccessKey, SecretKey string
	SessionToken         string // for temporary credentials

	// UseRole takes the credentials from a role in place of the keys, and renews them. The variables
	// of AWS in the environment name a web identity or a container; if neither, the instance is asked.
	UseRole bool
}

// Bucket implements archive.Bucket.
type Bucket struct {
	client minio.Core
	keys   *credentials.Credentials
	role   *role // nil: the keys are fixed
	name   string
	prefix string // empty, or ends with a slash
}

// New returns a bucket. It contacts nothing. Errors: ErrNoCredentials, and those for invalid
// fields.
func New(c Config) (*Bucket, error) {
	endpoint := cmp.Or(c.Endpoint, amazon)
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" ||
		!strings.EqualFold(strings.TrimSuffix(endpoint, "/"), u.Scheme+"://"+u.Host) {
		return nil, errors.New("endpoint must be http://host[:port] or https://host[:port]")
	}
	if err := s3utils.CheckValidBucketName(c.Bucket); err != nil {
		return nil, fmt.Errorf("bucket %q: %w", c.Bucket, err)
	}
	b := &Bucket{
		keys: credentials.NewStaticV4(c.AccessKey, c.SecretKey, c.SessionToken),
		name: c.Bucket, prefix: strings.TrimLeft(path.Clean("/"+c.Prefix)+"/", "/"),
	}
	if c.UseRole {
		if b.role, err = newRole(c.Region); err != nil {
			return nil, err
		}
		b.keys = credentials.New(b.role)
	}
	transport, err := minio.DefaultTransport(u.Scheme == "https")
	if err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	b.client.Client, err = minio.New(u.Host, &minio.Options{
		Creds: b.keys, Secure: u.Scheme == "https", Region: c.Region,
		MaxRetries: 1, // the library's retries are too short, and do not cover the body of an answer
		Transport:  watchful{port.WatchHTTP(transport)},
	})
	if err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	if c.Endpoint != "" {
		b.keepHost(u.Host)
	}
	return b, nil
}

// keepHost stops the library from replacing a host of Amazon by one of its own table, which a
// firewall or a private network may not let through. Its only setting for a fixed host is that for
// acceleration. That does not suit two kinds of bucket, which get the name of their region or zone.
func (b *Bucket) keepHost(host string) {
	b.client.SetS3EnableDualstack(strings.Contains(host, "dualstack."))
	if !strings.Contains(b.name, ".") && !s3utils.IsS3ExpressBucket(b.name) {
		b.client.SetS3TransferAccelerate(host)
	}
}

// Delete implements archive.Bucket.
func (b *Bucket) Delete(ctx context.Context, name string) error {
	err := b.retry(ctx, "delete", name, func(ctx context.Context) error {
		return b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Folder implements archive.Folders.
func (b *Bucket) Folder(name string) archive.Bucket {
	folder := *b
	folder.prefix += name + "/"
	return &folder
}

// String implements archive.Bucket.
func (b *Bucket) String() string { return "s3://" + path.Join(b.name, b.prefix) }
