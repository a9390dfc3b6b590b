package s3

import (
	"context"
	"errors"
	"strings"

	"github.com/minio/minio-go/v7"
)

// maxRepeats bounds the names that one attempt gets again. Some stores repeat a folder on the next
// page, but one that ignores the token of a page would never end.
const maxRepeats = 1000

var errEndless = errors.New("the store repeats a page of the listing")

// List implements archive.Bucket.
func (b *Bucket) List(ctx context.Context, yield func(string, int64) error) error {
	return b.list(ctx, func(name string, bytes int64) error {
		if name == "" || strings.HasSuffix(name, "/") {
			return nil
		}
		return yield(name, bytes)
	})
}

// ListFolders implements archive.FolderLister.
func (b *Bucket) ListFolders(ctx context.Context, yield func(string) error) error {
	return b.list(ctx, func(name string, _ int64) error {
		if folder, ok := strings.CutSuffix(name, "/"); ok {
			return yield(folder)
		}
		return nil
	})
}

// list yields each file and folder once. After a failure, it goes on behind the last file, unless
// the store has not sorted them.
func (b *Bucket) list(ctx context.Context, yield func(string, int64) error) error {
	a := attempts{bucket: b, verb: "list"}
	lastIn := map[string]int{} // the last attempt that had a key
	var after string
	var attempt int
	var stop error // of yield
	isSorted := true
	err := a.run(ctx, func(ctx context.Context) error {
		attempt++
		o, repeats := minio.ListObjectsOptions{Prefix: b.prefix}, 0
		if isSorted {
			o.StartAfter = after
		}
		for found := range b.client.ListObjectsIter(ctx, b.name, o) {
			if found.Err != nil {
				return found.Err
			}
			switch lastIn[found.Key] {
			case 0:
				if !strings.HasSuffix(found.Key, "/") {
					isSorted, after = isSorted && found.Key > after, found.Key
				}
				a.progressed()
				if stop = yield(strings.TrimPrefix(found.Key, b.prefix), found.Size); stop != nil {
					return nil
				}
			case attempt:
				if repeats++; repeats > maxRepeats {
					return errEndless
				}
			}
			lastIn[found.Key] = attempt
		}
		return ctx.Err() // which ends the iteration without an error
	})
	if stop != nil {
		return stop
	}
	return err
}
