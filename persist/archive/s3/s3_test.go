package s3_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/tidelock-raft/tidelock/persist/archive/s3"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serve starts an S3 server with the bucket "backups". open returns a client of it.
func serve(t *testing.T) (backend *s3mem.Backend, open func(bucket, prefix string) *s3.Bucket) {
	backend = s3mem.New()
	check(t, backend.CreateBucket("backups"))
	handler := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signed := r.Header.Get("Authorization")
		if !strings.Contains(signed, "Credential=key/") || !strings.Contains(signed, "/north/s3/") ||
			r.Header.Get("X-Amz-Security-Token") != "token" {
			t.Errorf("%s %s has the headers %v", r.Method, r.URL, r.Header)
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return backend, func(bucket, prefix string) *s3.Bucket {
		b, err := s3.New(s3.Config{
			Endpoint: server.URL, Region: "north", Bucket: bucket, Prefix: prefix,
			AccessKey: "key", SecretKey: "secret", SessionToken: "token",
		})
		check(t, err)
		return b
	}
}

func list(ctx context.Context, b *s3.Bucket) (map[string]int64, error) {
	sizes := map[string]int64{}
	return sizes, b.List(ctx, func(name string, bytes int64) error {
		sizes[name] = bytes
		return nil
	})
}

func TestFilesAreStoredUnderThePrefix(t *testing.T) {
	_, open := serve(t)
	ctx, b := t.Context(), open("backups", "/my cluster/")
	for _, other := range []string{"", "my cluster 2", "my cluster/below"} {
		check(t, open("backups", other).Put(ctx, "other", strings.NewReader("x")))
	}
	sizes := map[string]int64{"small": 5, "one part": 1 << 20, "two parts": 16<<20 + 1}
	for name, size := range sizes {
		want := make([]byte, size)
		rand.Read(want)
		check(t, b.Put(ctx, name, bytes.NewBuffer(want)))
		r, err := b.Get(ctx, name)
		check(t, err)
		got, err := io.ReadAll(r)
		check(t, errors.Join(err, r.Close()))
		if !bytes.Equal(got, want) {
			t.Errorf("%s: got %d other bytes", name, len(got))
		}
	}
	check(t, errors.Join(b.Delete(ctx, "small"), b.Delete(ctx, "missing")))
	delete(sizes, "small")
	if got, err := list(ctx, b); err != nil || !maps.Equal(got, sizes) {
		t.Errorf("got %v, %v, want %v", got, err, sizes)
	}
}

func TestFolderIsALongerPrefix(t *testing.T) {
	_, open := serve(t)
	ctx, b := t.Context(), open("backups", "cluster")
	check(t, b.Folder("machines/orders").Put(ctx, "file", strings.NewReader("x")))
	outer, err := list(ctx, b)
	check(t, err)
	inner, err := list(ctx, open("backups", "cluster/machines/orders"))
	check(t, err)
	if len(outer) != 0 || inner["file"] != 1 {
		t.Errorf("got %v, and %v in the folder", outer, inner)
	}
}

func TestListHasAllPages(t *testing.T) {
	backend, open := serve(t)
	for i := range 1001 {
		_, err := backend.PutObject("backups", fmt.Sprint(i), nil, strings.NewReader("x"), 1, nil)
		check(t, err)
	}
	if got, err := list(t.Context(), open("backups", "")); err != nil || len(got) != 1001 {
		t.Errorf("got %d files, %v", len(got), err)
	}
}

func TestErrorsAreReported(t *testing.T) {
	_, open := serve(t)
	ctx, cancel := context.WithCancel(t.Context())
	b := open("backups", "")
	cut := io.MultiReader(bytes.NewReader(make([]byte, 2<<20)), iotest.ErrReader(io.ErrClosedPipe))
	if err := b.Put(ctx, "cut", cut); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("failing reader: got %v", err)
	}
	if _, err := b.Get(ctx, "cut"); err == nil {
		t.Error("a failed upload has left a file")
	}
	if _, err := list(ctx, open("missing", "")); err == nil {
		t.Error("a missing bucket was listed")
	}
	cancel()
	if _, err := list(ctx, b); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled listing: got %v", err)
	}
}
