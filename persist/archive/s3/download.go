package s3

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
)

var errChanged = errors.New("the file was replaced during the download")

// Get implements archive.Bucket. After a cut, the reader continues where it was. It returns the
// bytes of only one version of the file.
func (b *Bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	d := &download{ctx: ctx, attempts: attempts{bucket: b, verb: "read", name: name}}
	if err := d.run(ctx, d.restart); err != nil {
		return nil, err
	}
	return d, nil
}

// download reads a file through as many requests as it takes.
type download struct {
	attempts
	ctx context.Context

	body io.ReadCloser // continues at offset; nil: there is err
	etag string        // of the version; empty: unknown
	size int64         // negative: unknown

	offset int64
	sum    maphash.Hash // of the bytes before offset
	err    error
}

// Read implements io.Reader.
func (d *download) Read(p []byte) (int, error) {
	for d.err == nil {
		n, err := d.body.Read(p)
		if n > 0 {
			_, _ = d.sum.Write(p[:n]) // it never fails
			d.offset += int64(n)
			d.progressed()
		}
		switch {
		case err == nil || n > 0: // the next read has the error again
			return n, nil
		case d.offset == d.size || err == io.EOF && d.size < 0:
			d.err = io.EOF
		default:
			_ = d.Close()
			if d.err = d.wait(d.ctx, fmt.Errorf("at byte %d: %w", d.offset, err)); d.err == nil {
				d.err = d.run(d.ctx, d.resume)
			}
		}
	}
	return 0, d.err
}

// Close implements io.Closer.
func (d *download) Close() error {
	body := d.body
	d.body, d.err = nil, http.ErrBodyReadAfterClose
	if body == nil {
		return nil
	}
	return body.Close()
}

// resume asks for the rest of the same version. If the store does not prove that it sends that, the
// download restarts.
func (d *download) resume(ctx context.Context) error {
	if d.offset == 0 || d.etag == "" || d.size < 0 {
		return d.restart(ctx)
	}
	var rest minio.GetObjectOptions
	if err := errors.Join(rest.SetRange(d.offset, 0), rest.SetMatchETag(d.etag)); err != nil {
		return err
	}
	body, info, header, err := d.open(ctx, rest)
	switch minio.ToErrorResponse(err).StatusCode {
	case http.StatusPreconditionFailed, http.StatusRequestedRangeNotSatisfiable,
		http.StatusNotImplemented:
		return d.restart(ctx)
	}
	if err != nil {
		return err
	}
	from := header.Get("Content-Range")
	isRest := strings.HasPrefix(from, fmt.Sprintf("bytes %d-", d.offset)) ||
		from == "" && info.Size == d.size-d.offset
	if isRest && (info.ETag == d.etag || d.isUnchanged(ctx)) {
		d.body = body
		return nil
	}
	_ = body.Close()
	return d.restart(ctx)
}

// isUnchanged reports whether the whole file still has its tag. A range may have a tag of its own,
// and not every store obeys If-Match.
func (d *download) isUnchanged(ctx context.Context) bool {
	body, info, _, err := d.open(ctx, minio.GetObjectOptions{})
	if err == nil {
		_ = body.Close()
	}
	return err == nil && info.ETag == d.etag
}

// restart asks for the whole file, and skips its beginning if that is what was read before.
func (d *download) restart(ctx context.Context) error {
	body, info, _, err := d.open(ctx, minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	var skipped maphash.Hash
	skipped.SetSeed(d.sum.Seed())
	_, err = io.CopyN(&skipped, body, d.offset)
	if err == io.EOF && info.Size >= 0 || err == nil && skipped.Sum64() != d.sum.Sum64() {
		err = errChanged
	}
	if err != nil {
		_ = body.Close()
		return err
	}
	d.body, d.etag, d.size = body, info.ETag, info.Size
	return nil
}

func (d *download) open(
	ctx context.Context, o minio.GetObjectOptions,
) (io.ReadCloser, minio.ObjectInfo, http.Header, error) {
	return d.bucket.client.GetObject(ctx, d.bucket.name, d.bucket.prefix+d.name, o)
}
