package nodedir

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestHeardOutlastsAFlippedBitButNoChangeOfTheIncarnations(t *testing.T) {
	fsys, want := vfs.NewMemory(1), map[core.NodeID]PeerRun{2: {Disk: 3, Run: 4, Reached: 6}}
	err := errors.Join(fsys.MkdirAll("d"), NewIdentity(1, "c", "wal").Write(fsys, "d"),
		Runs{Last: 1}.Write(fsys, "d"), AllocateHeard(fsys, "d"), WriteHeard(fsys, "d", want))
	content, _ := vfs.ReadFile(fsys, "d/"+HeardName, maxFile)
	if err != nil || len(content) != maxFile {
		t.Fatalf("got %d bytes, %v", len(content), err)
	}
	for at := range 128 {
		flipped := slices.Clone(content)
		flipped[at] ^= 1 << (at % 8)
		err := vfs.WriteFile(fsys, "d/"+HeardName, flipped)
		if got, readErr := ReadHeard(fsys, "d"); err != nil || !maps.Equal(got, want) {
			t.Errorf("a flip at %d: got %v, %v, %v", at, got, err, readErr)
		}
	}
	err = Runs{Last: 2}.Write(fsys, "d")
	if got, readErr := ReadHeard(fsys, "d"); got != nil || errors.Join(err, readErr) != nil {
		t.Errorf("beside other incarnations: got %v, %v, %v", got, err, readErr)
	}
}
