package archive_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

func TestNewestListOfMachinesIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		folder := filepath.Join(string(dir), "directory")
		s := archive.NewScheduler(archive.Schedule{Bucket: dir, Every: time.Hour},
			slog.New(slog.DiscardHandler))
		var current atomic.Uint64
		go s.RunDirectory(t.Context(), replica{node{id: 1, leader: 1}, 7}, func() (core.Index, []byte) {
			at := current.Load()
			return core.Index(at), fmt.Append(nil, at)
		})
		for _, step := range []struct {
			at   uint64
			want string
		}{{0, ""}, {5, "5"}, {10, "10"}, {5, "10"}} {
			current.Store(step.at)
			pass(time.Second)
			got, err := archive.ReadDirectory(t.Context(), dir, 7)
			if files, _ := os.ReadDir(folder); err != nil || string(got) != step.want || len(files) > 2 {
				t.Fatalf("at %d: got %q, %v, and the files %v", step.at, got, err, files)
			}
		}
		if got, err := archive.ReadDirectory(t.Context(), dir, 8); err != nil || got != nil {
			t.Errorf("another history: got %q, %v", got, err)
		}
		write := func(name string) {
			if err := os.WriteFile(filepath.Join(folder, name), []byte("{}"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("0000000000000007-11-node2.json")
		if got, err := archive.ReadDirectory(t.Context(), dir, 7); err != nil || string(got) != "10" {
			t.Errorf("beside an unfinished list: got %q, %v", got, err)
		}
		write("0000000000000007-10-node1.json")
		if _, err := archive.ReadDirectory(t.Context(), dir, 7); !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("a damaged list: got %v", err)
		}
	})
}
