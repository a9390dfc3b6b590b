package nodedir

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/jsonsum"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// smallFilesForTest returns a disk with all small files in its root.
func smallFilesForTest(t *testing.T) vfs.FS {
	fsys := vfs.NewMemory(1)
	replica := Replica{Group: 7, Name: "crc64", History: core.History{ID: 1}, Disk: 4}
	noError(t, errors.Join(NewIdentity(1, "c", "wal").Write(fsys, "."),
		Runs{Last: 3, Heard: map[core.NodeID]PeerRun{2: {Disk: 5, Run: 9}}}.Write(fsys, "."),
		Replicas{Replicas: []Replica{replica}}.Write(fsys, "."),
		WriteAudit(fsys, ".", []byte(`{"recovered":true}`))))
	return fsys
}

func readAll(fsys vfs.FS) error {
	_, identity := ReadIdentity(fsys, ".")
	_, runs := ReadRuns(fsys, ".")
	_, replicas := ReadReplicas(fsys, ".")
	_, audit := ReadAudit(fsys, ".")
	return errors.Join(identity, runs, replicas, audit)
}

func TestFlippedBitInASmallFileIsNamedAndRepaired(t *testing.T) {
	fsys := smallFilesForTest(t)
	for _, f := range smallFiles {
		intact, err := vfs.ReadFile(fsys, f.name, f.maxBytes)
		noError(t, err)
		for bit := 0; bit < 8*len(intact); bit += 3 {
			damaged := slices.Clone(intact)
			damaged[bit/8] ^= 1 << (bit % 8)
			noError(t, vfs.WriteFile(fsys, f.name, damaged))
			if err := readAll(fsys); !errors.Is(err, core.ErrCorrupt) ||
				!errors.Is(err, ErrFlippedBit) || !strings.Contains(err.Error(), f.name) {
				t.Fatalf("%q: got %v", damaged, err)
			}
			repaired, err := Repair(fsys, ".")
			got, _ := vfs.ReadFile(fsys, f.name, f.maxBytes)
			if err != nil || !slices.Equal(repaired, []string{f.name}) || !bytes.Equal(got, intact) {
				t.Fatalf("%q became %q: got %v, %v", damaged, got, repaired, err)
			}
		}
	}
}

func TestOtherDamageToASmallFileIsNamedAndKept(t *testing.T) {
	fsys := smallFilesForTest(t)
	intact, err := vfs.ReadFile(fsys, RunsName, maxFile)
	noError(t, err)
	damaged := bytes.Replace(intact, []byte(`"run":9`), []byte(`"run":6`), 1)
	noError(t, errors.Join(vfs.WriteFile(fsys, RunsName, damaged), AddChecksums(fsys, ".")))
	if repaired, err := Repair(fsys, "."); repaired != nil || err != nil {
		t.Errorf("got %v, %v", repaired, err)
	}
	if err := readAll(fsys); !errors.Is(err, core.ErrCorrupt) || errors.Is(err, ErrFlippedBit) {
		t.Errorf("got %v", err)
	}
}

func TestFileOfAnEarlierVersionIsReadAndGetsAChecksum(t *testing.T) {
	fsys := smallFilesForTest(t)
	for _, f := range smallFiles {
		intact, err := vfs.ReadFile(fsys, f.name, f.maxBytes)
		noError(t, err)
		old, err := jsonsum.Strip(intact)
		noError(t, errors.Join(err, vfs.WriteFile(fsys, f.name, old), readAll(fsys)))
		noError(t, AddChecksums(fsys, "."))
		if got, _ := vfs.ReadFile(fsys, f.name, f.maxBytes); !bytes.Equal(got, intact) {
			t.Errorf("got %s, want %s", got, intact)
		}
	}
}
