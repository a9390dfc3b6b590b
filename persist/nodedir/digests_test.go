package nodedir

import (
	"errors"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const goldenDigests = `{"crc64":"9f399263ace14ca3","format":1,"digests":[{"group":1,` +
	`"cluster":"0000000000000002","history":"0000000000000003","disk":"0000000000000004",` +
	`"term":5,"index":6,"time_ns":"7","kind":3,"digest":"18446744073709551615"}]}` + "\n"

func TestNoFlippedBitChangesTheDigests(t *testing.T) {
	fsys, want := vfs.NewMemory(1), []Digest{{1, DigestOwner{2, 3, 4}, 5, 6, 7, 3, 1<<64 - 1}}
	if err := fsys.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	if err := WriteDigests(fsys, "d", want); err != nil {
		t.Fatal(err)
	}
	content, err := vfs.ReadFile(fsys, "d/"+DigestsName, maxDigestsFile)
	if err != nil || string(content) != goldenDigests {
		t.Fatalf("got %s, %v, want %s", content, err, goldenDigests)
	}
	if got, err := ReadDigests(fsys, "d"); err != nil || !slices.Equal(got, want) {
		t.Fatalf("got %v, %v, want %v", got, err, want)
	}
	for bit := range 8 * len(content) {
		damaged := slices.Clone(content)
		damaged[bit/8] ^= 1 << (bit % 8)
		if err := vfs.WriteFile(fsys, "d/"+DigestsName, damaged); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadDigests(fsys, "d"); !errors.Is(err, core.ErrCorrupt) {
			t.Fatalf("%s: got %v, %v", damaged, got, err)
		}
	}
}
