package records

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func configForTest(fsys vfs.FS) Config {
	return Config{
		FS: fsys, Dir: "d", Node: 1, Cluster: "tidelock", Store: "wal", Machine: "lua",
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func fsForTest(t *testing.T) vfs.FS {
	t.Helper()
	fsys := vfs.NewMemory(1)
	if err := fsys.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	return fsys
}

func TestDirectoryIsClaimedOnceAndForAll(t *testing.T) {
	fsys := fsForTest(t)
	c := configForTest(fsys)
	made, err := claim(c)
	if err != nil || made.Disk == 0 || made.Disk>>63 != 0 {
		t.Fatalf("got %+v, %v, want a disk of 63 bits", made, err)
	}
	if again, err := claim(c); err != nil || again != made {
		t.Errorf("got %+v, %v, want %+v", again, err, made)
	}
	content, err := vfs.ReadFile(fsys, "d/identity.json", 4096)
	want := "{\n  \"format\": 1,\n  \"node\": 1,\n  \"cluster\": \"tidelock\",\n" +
		"  \"store\": \"wal\",\n  \"disk\": \"" + made.Disk.String() + "\"\n}\n"
	const checksum = len(`"crc64":"0123456789abcdef",`)
	if err != nil || "{"+string(content[1+checksum:]) != want {
		t.Errorf("got %s, %v", content, err)
	}
}

func TestDirectoryOfAnotherIsLeftAlone(t *testing.T) {
	for _, c := range []struct {
		change func(*Config)
		text   string
	}{
		{func(c *Config) { c.Node = 2 }, "the directory belongs to node 1, this is node 2"},
		{func(c *Config) { c.Cluster = "x" },
			`the directory belongs to cluster "tidelock", this node to "x"`},
		{func(c *Config) { c.Store = "bbolt" },
			"the log is kept by store wal, but this node is configured for bbolt; to keep it, add " +
				"--store wal; to convert it, add --store bbolt"},
	} {
		fsys := fsForTest(t)
		config := configForTest(fsys)
		if _, err := claim(config); err != nil {
			t.Fatal(err)
		}
		before, err := vfs.ReadFile(fsys, "d/identity.json", 4096)
		if err != nil {
			t.Fatal(err)
		}
		c.change(&config)
		_, err = claim(config)
		if !errors.As(err, new(*OwnerError)) || err.Error() != "d/identity.json: "+c.text {
			t.Errorf("got %v, want %s", err, c.text)
		}
		after, err := vfs.ReadFile(fsys, "d/identity.json", 4096)
		if err != nil || string(after) != string(before) {
			t.Errorf("the file has become %s, %v", after, err)
		}
	}
}

func TestDataOfAnotherStoreAreNoEmptyDirectory(t *testing.T) {
	fsys := fsForTest(t)
	if err := fsys.MkdirAll("d/memory"); err != nil {
		t.Fatal(err)
	}
	if err := vfs.WriteFile(fsys, "d/memory/log", []byte("a log")); err != nil {
		t.Fatal(err)
	}
	if _, err := claim(configForTest(fsys)); !errors.Is(err, core.ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

func TestParentOfTheDirectoryIsRefused(t *testing.T) {
	fsys := fsForTest(t)
	if err := fsys.MkdirAll("d/node1"); err != nil {
		t.Fatal(err)
	}
	config := configForTest(fsys)
	config.Dir = "d/node1"
	if _, err := claim(config); err != nil {
		t.Fatal(err)
	}
	_, err := claim(configForTest(fsys))
	if !errors.As(err, new(*OwnerError)) || !strings.HasSuffix(err.Error(), "use --data d/node1") {
		t.Errorf("got %v, want a refusal that names d/node1", err)
	}
	if _, err := nodedir.ReadIdentity(fsys, "d"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the parent has got an identity: %v", err)
	}
}

func TestDamagedIdentityIsCorruption(t *testing.T) {
	for _, content := range []string{
		"", "{", `{"format":1}`, `{"format":1,"node":1,"cluster":"tidelock"}`, `[]`,
	} {
		fsys := fsForTest(t)
		if err := vfs.WriteFile(fsys, "d/identity.json", []byte(content)); err != nil {
			t.Fatal(err)
		}
		if _, err := claim(configForTest(fsys)); !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("%s: got %v", content, err)
		}
	}
}

func TestIdentityOfAnotherVersionIsRefused(t *testing.T) {
	fsys := fsForTest(t)
	if err := vfs.WriteFile(fsys, "d/identity.json", []byte(`{"format":3}`)); err != nil {
		t.Fatal(err)
	}
	_, err := claim(configForTest(fsys))
	if err == nil || !strings.Contains(err.Error(), "format 3, want 1 or 2") {
		t.Errorf("got %v", err)
	}
}

func TestDataWithoutIdentityIsCorruption(t *testing.T) {
	for _, sub := range []string{"d/wal", "d/snapshots"} {
		fsys := fsForTest(t)
		if err := fsys.MkdirAll(sub); err != nil {
			t.Fatal(err)
		}
		if _, err := claim(configForTest(fsys)); err != nil {
			t.Fatalf("an empty directory: %v", err)
		}
		if err := fsys.Remove("d/identity.json"); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFile(fsys, sub+"/something", nil); err != nil {
			t.Fatal(err)
		}
		if _, err := claim(configForTest(fsys)); !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("%s: got %v", sub, err)
		}
	}
}

// TestClaimSurvivesPowerCuts: whenever the power goes, the directory can be claimed afterwards by
// the same node, and by another one only if the first was not told that it is its own.
func TestClaimSurvivesPowerCuts(t *testing.T) {
	for cut := 1; ; cut++ {
		memory := vfs.NewMemory(uint64(cut))
		if err := memory.MkdirAll("d"); err != nil {
			t.Fatal(err)
		}
		done := 0
		faulty := vfs.NewFaulty(memory, func(vfs.Op) error {
			if done++; done >= cut {
				return errors.New("the power is out")
			}
			return nil
		})
		_, err := claim(configForTest(faulty))
		claimed := err == nil
		after := memory.Crash()
		if _, err := claim(configForTest(after)); err != nil {
			t.Fatalf("cut at %d: %v", cut, err)
		}
		if claimed {
			other := configForTest(after)
			other.Node = 2
			if _, err := claim(other); !errors.As(err, new(*OwnerError)) {
				t.Errorf("cut at %d: got %v", cut, err)
			}
			return
		}
	}
}

// TestDirectoryOfAnEarlierVersionGetsADiskID, and keeps what it says.
func TestDirectoryOfAnEarlierVersionGetsADiskID(t *testing.T) {
	fsys := fsForTest(t)
	old := `{"format":1,"node":1,"cluster":"tidelock","store":"wal"}`
	if err := vfs.WriteFile(fsys, "d/identity.json", []byte(old)); err != nil {
		t.Fatal(err)
	}
	got, err := claim(configForTest(fsys))
	if err != nil || got.Disk == 0 || got.Node != 1 || got.Cluster != "tidelock" {
		t.Fatalf("got %+v, %v", got, err)
	}
	if again, err := claim(configForTest(fsys)); err != nil || again != got {
		t.Errorf("got %+v, %v, want %+v", again, err, got)
	}
}
