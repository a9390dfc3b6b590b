package repair

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// oneStatus is a client to which only the node at one address gives its status.
type oneStatus struct {
	connect.Client
	address string
}

func (oneStatus) Close() error { return nil }

func (c oneStatus) Status(_ context.Context, address string) (core.NodeStatus, error) {
	if address != c.address {
		return core.NodeStatus{}, client.ErrUnavailable
	}
	return core.NodeStatus{Node: 1, Flags: map[string]string{"store.sql.password": "hunter2"}}, nil
}

// options returns options for three nodes: one is healthy, one gives no status, and one nothing.
func options(t *testing.T) DiagOptions {
	echo := func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL) }
	partly := func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/metrics":
			_, _ = w.Write(make([]byte, connect.MaxAnswerBytes+1))
		case "/v1/debug/log":
			http.Error(w, `{"message":"not for you"}`, http.StatusForbidden)
		default:
			echo(w, r)
		}
	}
	o := DiagOptions{File: filepath.Join(t.TempDir(), "d.tar.gz"), Profile: 7 * time.Second}
	for i, h := range []http.HandlerFunc{echo, partly, http.NotFound} {
		s := httptest.NewServer(h)
		t.Cleanup(s.Close)
		e := connect.Endpoint{ID: core.NodeID(i + 1), Address: s.Listener.Addr().String()}
		o.Endpoints = append(o.Endpoints, e)
	}
	o.Timeout = time.Minute
	o.Connect = func(client.Config) (connect.Client, error) {
		return oneStatus{address: o.Endpoints[0].Address}, nil
	}
	return o
}

func unpack(t *testing.T, path string) map[string]string {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	plain, err := gzip.NewReader(f)
	files := map[string]string{}
	for archive := tar.NewReader(plain); err == nil; {
		var h *tar.Header
		if h, err = archive.Next(); err == nil {
			data, _ := io.ReadAll(archive) // Next returns the error
			files[strings.TrimPrefix(h.Name, "tidelock-diag/")] = string(data)
		}
	}
	if err != io.EOF {
		t.Fatal(err)
	}
	return files
}

func TestArchiveHasWhatNodesGiveAndListsTheRest(t *testing.T) {
	o := options(t)
	r, err := runDiag(t.Context(), o)
	files := unpack(t, o.File)
	if err != nil || r.Nodes != 2 || r.Files != len(files) || len(r.Missing) != 4 {
		t.Fatalf("got %+v, %v", r, err)
	}
	for _, want := range [][2]string{
		{"why.json", "findings"}, {"node1/status.json", "REDACTED"}, {"node1/cpu.pprof", "seconds=7"},
		{"node2/goroutines.txt", "goroutine?debug=1"}, {"missing.txt", "node2/status.json: "},
		{"missing.txt", "node2/metrics.txt: the answer has more than 33554432 bytes"},
		{"missing.txt", "node2/log.txt: status 403: not for you"}, {"missing.txt", "node3: "},
	} {
		if got := files[want[0]]; !strings.Contains(got, want[1]) {
			t.Errorf("%s: got %q, want %q in it", want[0], got, want[1])
		}
	}
	if strings.Contains(fmt.Sprint(files), "hunter2") {
		t.Error("the archive has a password")
	}
	if _, err := runDiag(t.Context(), o); !errors.Is(err, exit.ErrUsage) {
		t.Errorf("again: got %v, want the file to be refused", err)
	}
	unpack(t, o.File)
}

func TestNoArchiveWithoutAnAnswer(t *testing.T) {
	o := options(t)
	if err := connect.InsistOn(t.Context(), &o.Options, 3); err != nil {
		t.Fatal(err)
	}
	if _, err := runDiag(t.Context(), o); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("got %v, want %v", err, client.ErrUnavailable)
	}
	if _, err := os.Stat(o.File); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want no file", err)
	}
	o.HTTP = []connect.Endpoint{{ID: 3, Address: o.Endpoints[0].Address}}
	if r, err := runDiag(t.Context(), o); err != nil || r.Nodes != 1 {
		t.Errorf("with --http: got %+v, %v", r, err)
	}
}
