package seeds

import (
	"context"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/memory"
)

// openSmall returns a Keeper on a disk of 100 bytes.
func openSmall(t *testing.T) *Keeper {
	dir, store := t.TempDir(), memory.New()
	free := func() (int64, bool) {
		n := int64(100)
		files, _ := os.ReadDir(dir)
		for _, f := range files {
			info, _ := f.Info()
			n -= info.Size()
		}
		return n, true
	}
	k, err := Open(Config{
		Dir: dir, Store: store, Snapshots: store, FreeBytes: free,
		Directory: func() *directory.Directory { return new(directory.Directory) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { k.Close() })
	return k
}

func TestUploadThatWasBrokenOffYieldsToARepetition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, piece := openSmall(t), make([]byte, 40)
		wantError(t, "the first", k.Upload("ann", 1, 0, piece), "")
		<-time.After(time.Millisecond)
		wantError(t, "another user", k.Upload("bob", 2, 0, piece), "bytes free")
		wantError(t, "the repetition", k.Upload("ann", 3, 0, piece), "")
		wantError(t, "the first again", k.Upload("ann", 1, 40, piece), "no such upload")
		<-time.After(silentTime + time.Second)
		wantError(t, "another user later", k.Upload("bob", 4, 0, piece[:1]), "")
		for stream := range uint64(2 * maxUploads) {
			wantError(t, "one more", k.Upload("bob", 5+stream, 0, piece[:1]), "")
			<-time.After(placeTime)
		}
	})
}

func TestStateOfAFailedRestoreYieldsToARepetition(t *testing.T) {
	k := openSmall(t)
	for g, outcome := range map[core.GroupID]error{7: nil, 8: errors.New("no node has room")} {
		key := string(rune('a' + g))
		_, _ = k.Once(t.Context(), key, func(context.Context) (any, error) {
			k.mu.Lock()
			defer k.mu.Unlock()
			k.seeds[g] = seed{first: core.SnapshotMeta{Size: 60}, key: key}
			return nil, outcome
		})
	}
	_, err := k.yieldSeeds(0)
	_, isKept := k.First(7) // the directory of this node may lag
	if _, isLeft := k.First(8); isLeft || !isKept || err != nil {
		t.Errorf("the failed one is left: %v, the other: %v, %v", isLeft, isKept, err)
	}
}
