package starttest_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/bbolt"
	"github.com/tidelock-raft/tidelock/persist/pebble"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
)

// checked is a store on the disk of the host, with entries in group 1.
type checked struct {
	core.CheckedStore
	t         *testing.T
	name, dir string
	last      core.Index
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func unpaced(int) error { return nil }

func newChecked(t *testing.T, name string) *checked {
	c := &checked{t: t, name: name, dir: t.TempDir()}
	c.open()
	t.Cleanup(func() { _ = c.Close() }) // a damaged store may fail
	noError(t, c.Write([]core.Update{{Group: 1, Install: c.snapshot()}}))
	return c
}

func (c *checked) open() {
	var s core.Store
	var err error
	switch c.name {
	case "wal":
		s, err = wal.Open(vfs.OS(), c.dir, wal.Config{SegmentBytes: 256 << 10, Inline: true})
	case "bbolt":
		s, err = bbolt.Open(c.dir, bbolt.Config{})
	default:
		s, err = pebble.Open(vfs.OS(), c.dir, pebble.Config{MemtableBytes: 256 << 10})
	}
	noError(c.t, err)
	c.CheckedStore = s.(core.CheckedStore)
}

func (c *checked) snapshot() *core.SnapshotMeta {
	members := []core.Member{{ID: 1, Role: core.Voter, Addr: "host:1"}}
	return &core.SnapshotMeta{Position: core.Position{Term: 1, Index: c.last},
		Membership: core.Membership{Members: members}}
}

func dataOf(i core.Index) []byte {
	sum := sha256.Sum256(fmt.Append(nil, i))
	return append(sum[:], make([]byte, 1000)...)
}

func (c *checked) add(n int) {
	u := core.Update{Group: 1}
	for range n {
		c.last++
		u.Entries = append(u.Entries, core.Entry{Position: core.Position{Term: 1, Index: c.last},
			Kind: core.EntryCommand, Data: dataOf(c.last)})
	}
	noError(c.t, c.Write([]core.Update{u}))
}

func (c *checked) compact() {
	noError(c.t, c.Write([]core.Update{{Group: 1, Snapshot: c.snapshot(), Compact: c.last}}))
}

// change changes the files that match a pattern, in place.
func (c *checked) change(pattern string, do func(f *os.File, content []byte) error) {
	paths, _ := filepath.Glob(filepath.Join(c.dir, pattern)) // the patterns are valid
	for _, path := range paths {
		content, err := os.ReadFile(path)
		f, refused := os.OpenFile(path, os.O_WRONLY, 0)
		if errors.Is(refused, os.ErrNotExist) {
			continue // the store has just removed it
		}
		noError(c.t, errors.Join(err, refused))
		noError(c.t, errors.Join(do(f, content), f.Close()))
	}
}

func flipAt(f *os.File, content []byte, at int) (err error) {
	if at >= 0 && at < len(content) {
		_, err = f.WriteAt([]byte{content[at] ^ 1}, int64(at))
	}
	return err
}

func flipEntry(i core.Index) func(*os.File, []byte) error {
	return func(f *os.File, b []byte) error { return flipAt(f, b, bytes.Index(b, dataOf(i)[:32])) }
}

func flipHead(f *os.File, b []byte) error { return flipAt(f, b, 20) }

func truncate(f *os.File, _ []byte) error { return f.Truncate(30) }

func (c *checked) check() []core.Damage {
	c.t.Helper()
	found, err := c.Check(unpaced)
	noError(c.t, err)
	return found
}

func TestStoresStartAfterARepair(t *testing.T) {
	for _, d := range []struct {
		store, pattern string
		entries        int
		damage         func(*os.File, []byte) error
	}{
		{"wal", "*.wal", 20, flipEntry(7)}, {"wal", "*.wal", 20, flipHead},
		{"wal", "*.wal", 20, truncate},
		{"bbolt", "*.bbolt", 20, flipEntry(2)}, {"bbolt", "*.bbolt", 900, flipEntry(880)},
		{"pebble", "*.log", 20, flipEntry(7)}, {"pebble", "*.log", 20, truncate},
		{"pebble", "MANIFEST-*", 20, flipHead}, {"pebble", "OPTIONS-*", 20, truncate},
	} {
		t.Run(d.store+" "+d.pattern, func(t *testing.T) {
			c := newChecked(t, d.store)
			c.add(d.entries)
			c.change(d.pattern, d.damage)
			found := c.check()
			if len(found) == 0 || !errors.Is(found[0].Err, core.ErrCorrupt) {
				t.Fatalf("got %v, want damage", found)
			}
			if found[len(found)-1].Index != 0 {
				c.compact()
			}
			noError(t, c.Repair(unpaced))
			for range 4 { // pebble reuses a log
				c.add(100)
			}
			if left := c.check(); len(left) > 0 {
				t.Fatalf("after the repair: got %v", left)
			}
			noError(t, c.Close())
			c.open()
			if st, err := c.State(1); err != nil || st.Last.Index != c.last {
				t.Errorf("got %+v, %v, want the entries up to %d", st, err, c.last)
			}
		})
	}
}

func TestDamageThatAStoreCannotRepairStaysReported(t *testing.T) {
	for store, pattern := range map[string]string{"pebble": "*.sst", "bbolt": "*.bbolt"} {
		c := newChecked(t, store)
		c.add(20)
		noError(t, c.Close())
		c.open() // pebble writes a table
		c.change(pattern, func(f *os.File, b []byte) (err error) {
			if store == "pebble" {
				return flipHead(f, b)
			}
			for page := 2 * 4096; page < len(b) && err == nil; page += 4096 {
				err = flipAt(f, b, page)
			}
			return err
		})
		before := c.check()
		noError(t, c.Repair(unpaced))
		if after := c.check(); len(before) == 0 || len(after) == 0 {
			t.Errorf("%s: got %v, and then %v", store, before, after)
		}
	}
}

func TestStoresReportNoDamageBesideWrites(t *testing.T) {
	for _, store := range []string{"wal", "bbolt", "pebble"} {
		c := newChecked(t, store)
		c.add(600)
		writes := 0
		for range 8 {
			reads := 0
			found, err := c.Check(func(int) error {
				if reads++; reads%64 > 2 {
					return nil
				}
				if writes++; writes%9 == 0 {
					c.compact()
				}
				c.add(60)
				return nil
			})
			if len(found) > 0 || err != nil {
				t.Fatalf("%s: got %v, %v", store, found, err)
			}
		}
	}
}
