package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// partBytes is held in memory during an upload. With maxParts, a file has up to 156 GiB.
	partBytes = 16 << 20
	maxParts  = 10_000
	// smallBytes is the size up to which a file needs no buffer of partBytes.
	smallBytes = 1 << 20
	// abortTime bounds the removal of the parts of a failed upload.
	abortTime = 2 * time.Second
)

// Put implements archive.Bucket.
//
// It divides a file into parts itself. The library would send Google's endpoint a single request,
// which needs the size in advance, although that store takes parts like the others.
func (b *Bucket) Put(ctx context.Context, name string, r io.Reader) error {
	part, err := io.ReadAll(io.LimitReader(r, smallBytes))
	if err == nil && len(part) == smallBytes {
		size := partBytes
		if whole, ok := r.(*bytes.Reader); ok {
			size = min(size, smallBytes+whole.Len()+1)
		}
		part, err = fill(append(make([]byte, 0, size), part...), r)
	}
	switch {
	case err != nil:
		return err
	case len(part) == partBytes:
		return b.putParts(ctx, name, part, r)
	}
	sum := contentMD5(part)
	return b.retry(ctx, "write", name, func(ctx context.Context) error {
		_, err := b.client.PutObject(ctx, b.name, b.prefix+name, bytes.NewReader(part),
			int64(len(part)), sum, "", minio.PutObjectOptions{DisableContentSha256: true})
		return err
	})
}

// fill appends from r until buf is full or r ends. Unlike io.ReadFull, it tells that end from an
// io.ErrUnexpectedEOF of r.
func fill(buf []byte, r io.Reader) ([]byte, error) {
	for len(buf) < cap(buf) {
		n, err := r.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if err == io.EOF {
			break
		}
		if err != nil {
			return buf, err
		}
	}
	return buf, nil
}

// contentMD5 returns the header Content-MD5. All stores support it; not all support signed chunks.
func contentMD5(data []byte) string {
	sum := md5.Sum(data)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// upload is a file that is sent in parts.
type upload struct {
	*Bucket
	file, id string
	parts    []minio.CompletePart
	size     int64
}

// putParts stores a first part and the rest of r.
func (b *Bucket) putParts(ctx context.Context, name string, part []byte, r io.Reader) error {
	u := upload{Bucket: b, file: name}
	err := b.retry(ctx, "write", name, func(ctx context.Context) (err error) {
		u.id, err = b.client.NewMultipartUpload(ctx, b.name, b.prefix+name, minio.PutObjectOptions{})
		return err
	})
	if err != nil {
		return err
	}
	for err == nil && len(part) > 0 {
		if err = u.add(ctx, part); err == nil {
			part, err = fill(part[:0], r)
		}
	}
	if err == nil {
		err = b.retry(ctx, "write", name, u.complete)
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
		defer cancel()
		_ = b.client.AbortMultipartUpload(ctx, b.name, b.prefix+name, u.id) // or a lifecycle rule does
	}
	return err
}

func (u *upload) add(ctx context.Context, part []byte) error {
	number := len(u.parts) + 1
	if number > maxParts {
		return fmt.Errorf("the file is too large to upload to S3: it has more than %d bytes", u.size)
	}
	o := minio.PutObjectPartOptions{Md5Base64: contentMD5(part), DisableContentSha256: true}
	return u.retry(ctx, "write", u.file, func(ctx context.Context) error {
		done, err := u.client.PutObjectPart(ctx, u.name, u.prefix+u.file, u.id, number,
			bytes.NewReader(part), int64(len(part)), o)
		if err == nil {
			u.parts = append(u.parts, minio.CompletePart{PartNumber: number, ETag: done.ETag})
			u.size += int64(len(part))
		}
		return err
	})
}

// complete joins the parts. If only the answer to an earlier attempt was lost, the store has the
// file, and no longer knows the upload.
func (u *upload) complete(ctx context.Context) error {
	key := u.prefix + u.file
	_, err := u.client.CompleteMultipartUpload(ctx, u.name, key, u.id, u.parts,
		minio.PutObjectOptions{})
	if minio.ToErrorResponse(err).Code != minio.NoSuchUpload {
		return err
	}
	body, info, _, failure := u.client.GetObject(ctx, u.name, key, minio.GetObjectOptions{})
	if failure != nil && minio.ToErrorResponse(failure).Code != minio.NoSuchKey {
		return failure
	}
	if failure == nil && body.Close() == nil && info.Size == u.size {
		return nil
	}
	return err
}
