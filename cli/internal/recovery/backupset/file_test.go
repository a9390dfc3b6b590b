package backupset

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// sample returns a manifest, and its file. change may alter the manifest before it is written.
func sample(change func(*Manifest)) (Manifest, []byte) {
	m := Manifest{Version: FormatVersion, Lacks: []Lack{{"locks", "no leader"}}, Machines: []Machine{
		{Name: "default", History: 0xa1, Index: 70}, {Name: "shop", Replicas: 3, History: 0xb2, Index: 9},
	}}
	backups := map[string][]byte{}
	for i, one := range m.Machines {
		meta := backup.Meta{Cluster: 1, Node: 2, Group: core.GroupID(i + 1), Taken: 3}
		meta.History.ID, meta.Snapshot.Position = one.History, core.Position{Term: 4, Index: one.Index}
		meta.Snapshot.Membership.Members = []core.Member{{ID: 2, Role: core.Voter, Addr: "a:1"}}
		if i > 0 {
			meta.Name = one.Name
		}
		var b bytes.Buffer
		w := must(backup.NewWriter(&b, meta))
		must(io.WriteString(w, "state of "+one.Name))
		must(0, w.Close())
		backups[one.Name], m.Machines[i].Bytes = b.Bytes(), int64(b.Len())
	}
	if change != nil {
		change(&m)
	}
	var file bytes.Buffer
	must(0, Write(&file, m, time.Unix(1e9, 0), func(w io.Writer, one Machine) error {
		_, err := w.Write(backups[one.Name])
		return err
	}))
	return m, file.Bytes()
}

// readAll reads a file, and verifies its backups.
func readAll(file []byte) (Manifest, error) {
	set, err := Read(bytes.NewReader(file), int64(len(file)), "FILE")
	if err != nil {
		return Manifest{}, err
	}
	for _, m := range set.Machines {
		if _, err := set.Verify(m, io.Discard); err != nil {
			return Manifest{}, err
		}
	}
	return set.Manifest, nil
}

// archiveOf returns an archive of a manifest with its checksum, and of empty files.
func archiveOf(manifest string, others ...string) []byte {
	var file bytes.Buffer
	w := tar.NewWriter(&file)
	add := func(name string, data []byte) {
		must(0, w.WriteHeader(&tar.Header{Name: name, Size: int64(len(data))}))
		must(w.Write(data))
	}
	add(manifestName, []byte(manifest))
	add(sumName, sumOf([]byte(manifest)))
	for _, name := range others {
		add(name, nil)
	}
	must(0, w.Close())
	return file.Bytes()
}

func TestGoldenBytes(t *testing.T) {
	const manifest = `{"version":1,"machines":[` +
		`{"name":"default","history":"00000000000000a1","index":70,"bytes":175},` +
		`{"name":"shop","replicas":3,"history":"00000000000000b2","index":9,"bytes":178}],` +
		`"lacks":[{"name":"locks","reason":"no leader"}]}` + "\n"
	const sum = "9865153bc6b62209c9ece338f5f2b740d57122550cb2f51e4d5538754383d32c"
	want, file := sample(nil)
	if got := string(file[blockBytes:][:len(manifest)]); got != manifest || !Begins(file[:HeadBytes]) {
		t.Errorf("got the manifest %s, want %s", got, manifest)
	}
	if got := fmt.Sprintf("%x", sha256.Sum256(file)); got != sum {
		t.Errorf("got SHA-256 %s, want %s", got, sum)
	}
	if got, err := readAll(file); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

func TestEveryCutIsReported(t *testing.T) {
	_, file := sample(nil)
	for n := range len(file) {
		if _, err := readAll(file[:n]); !errors.Is(err, errCut) || !errors.Is(err, core.ErrCorrupt) {
			t.Fatalf("%d of %d bytes: got %v", n, len(file), err)
		}
	}
}

// Padding and the end of the archive have no checksum, and no meaning.
func TestNoFlippedBitChangesWhatIsRead(t *testing.T) {
	want, file := sample(nil)
	for i := range file {
		file[i] ^= 1 << (i % 8)
		got, err := readAll(file)
		file[i] ^= 1 << (i % 8)
		isNamed := errors.Is(err, core.ErrCorrupt) || errors.Is(err, backup.ErrVersion)
		if !isNamed && (err != nil || !reflect.DeepEqual(got, want)) {
			t.Fatalf("byte %d: got %+v, %v", i, got, err)
		}
	}
}

func TestBackupMustBeTheOneInTheManifest(t *testing.T) {
	_, file := sample(func(m *Manifest) { m.Machines[1].Index++ })
	if _, err := readAll(file); !errors.Is(err, core.ErrCorrupt) ||
		!strings.Contains(err.Error(), "FILE (machines/shop.snap)") {
		t.Errorf("got %v", err)
	}
}

func TestInvalidArchives(t *testing.T) {
	const first = `{"version":1,"machines":[{"name":"default"}`
	for want, file := range map[string][]byte{
		"got 2, want 1":       archiveOf(`{"version":2,"machines":7}`),
		"machine default":     archiveOf(`{"version":1}`),
		"lower-case letters":  archiveOf(first + `,{"name":"../a","replicas":1}]}`),
		"has 2 replicas":      archiveOf(first + `,{"name":"a","replicas":2}]}`),
		"listed twice":        archiveOf(first + `,{"name":"a","replicas":1}],"lacks":[{"name":"a"}]}`),
		"in place of":         archiveOf(first+`]}`, "other.snap"),
		"does not list":       archiveOf(first+`]}`, "default.snap", "more"),
		"has 0 bytes, want 5": archiveOf(first[:len(first)-1]+`,"bytes":5}]}`, "default.snap"),
	} {
		if _, err := readAll(file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestReplicasAreOdd(t *testing.T) {
	for n, want := range []int{1, 1, 1, 3, 3, 5, 5, 7, 7, 7} {
		var m Machine
		m.SetReplicas(&directory.Group{Replicas: make([]core.NodeID, n)})
		if m.Replicas != want {
			t.Errorf("%d replicas: got %d, want %d", n, m.Replicas, want)
		}
	}
}

func TestMachineWithoutItsLastReplicaIsRestoredWithAll(t *testing.T) {
	var m Machine
	m.SetReplicas(&directory.Group{Replicas: []core.NodeID{1, 2}, Wanted: 3})
	if m.Replicas != 3 || m.Wanted != 0 {
		t.Errorf("got %d of %d replicas, want 3", m.Replicas, m.Wanted)
	}
}

func FuzzRead(f *testing.F) {
	m, file := sample(nil)
	f.Add(file)
	f.Add(directory.Encode(m))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, file := range [][]byte{data, archiveOf(string(data), "default.snap")} {
			if m, err := readAll(file); err == nil && m.check() != nil {
				t.Errorf("got the invalid manifest %+v", m)
			}
		}
	})
}
