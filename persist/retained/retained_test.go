package retained

import (
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// node does to a Log what a node does, for group 1.
type node struct {
	*Log
	t    *testing.T
	now  int64
	last core.Index
}

func members() core.Membership {
	return core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter}}}
}

func entryAt(i core.Index) core.Entry {
	return core.Entry{
		Position: core.Position{Term: 2, Index: i}, Kind: core.EntryCommand, Time: int64(i) * 10,
		Data: fmt.Appendf(nil, "%1000d", i),
	}
}

func newNode(t *testing.T) *node {
	n := &node{t: t, now: 1}
	n.Log = Open(Config{
		FS: vfs.NewMemory(1), Dir: "retained", Disk: 7, Store: memory.New(),
		Snapshots: new(memory.Snapshots), Keep: time.Hour, MaxBytes: 1 << 30,
		Now: func() int64 { return n.now }, Log: slog.New(slog.DiscardHandler),
	})
	n.write(core.Update{Install: &core.SnapshotMeta{Membership: members()}})
	return n
}

func (n *node) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) write(u core.Update) {
	u.Group = 1
	n.check(n.Watch(n.config.Store).Write([]core.Update{u}))
}

// advance appends 600 entries after a time, takes a snapshot, and empties the store.
func (n *node) advance(d time.Duration) {
	n.now += int64(d)
	var entries []core.Entry
	for range 600 {
		n.last++
		entries = append(entries, entryAt(n.last))
	}
	n.write(core.Update{Entries: entries})
	e := entryAt(n.last)
	meta := core.SnapshotMeta{Position: e.Position, Time: e.Time, Membership: members()}
	w, err := n.Snapshots().Create(1, meta.Position)
	n.check(err)
	_, err = w.Write(e.Data)
	n.check(err)
	meta.Size, meta.Checksum, err = w.Commit()
	n.check(err)
	n.Copy(1, n.last, func() error { return nil })
	n.write(core.Update{Snapshot: &meta, Compact: n.last})
	n.check(n.Snapshots().Retain(1, meta.Position))
	n.Expire()
}

// want checks the ranges, that all they name can be read, and that no other body is left.
func (n *node) want(want string) {
	n.t.Helper()
	state, err := n.config.Store.State(1)
	n.check(err)
	got, bodies := "", 1
	for _, r := range n.Ranges(1, state) {
		got += fmt.Sprintf("%d-%d ", r.Snapshot.Index, r.Last)
		if r.Snapshot.Size > 0 {
			_, err := n.Snapshots().Open(1, r.Snapshot.Position)
			n.check(err)
			bodies++
		}
		for e, err := range core.EachEntry(r.Snapshot.Index+1, r.Last+1, n.read) {
			n.check(err)
			if !reflect.DeepEqual(*e, entryAt(e.Index)) {
				n.t.Fatalf("entry %d differs", e.Index)
			}
		}
	}
	held, _ := n.config.Snapshots.List(1)
	if got != want || len(held) != bodies {
		n.t.Errorf("got %q and %d bodies, want %q and %d", got, len(held), want, bodies)
	}
}

func (n *node) read(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
	return n.Entries(dst, 1, lo, hi, 100<<10)
}

func (n *node) restart(change func(*Config)) {
	c := n.config
	change(&c)
	n.Log = Open(c)
	n.check(n.Snapshots().Retain(1, entryAt(n.last).Position))
}

func TestLogReachesBackAnHourAcrossRestarts(t *testing.T) {
	n := newNode(t)
	for range 4 {
		n.advance(10 * time.Minute)
	}
	n.want("0-2400 1200-2400 ") // the bases between them are not worth their space
	before := n.Bytes()
	n.restart(func(*Config) {})
	n.want("0-2400 1200-2400 ")
	if got := n.Bytes(); got != before {
		t.Errorf("got %d bytes after a restart, want %d", got, before)
	}
	n.advance(40 * time.Minute)
	n.want("0-3000 1200-3000 2400-3000 ")
	n.advance(time.Minute)
	n.want("1200-3600 2400-3600 ")
	if s := n.Status(1); s.Index != 1200 || s.Time != 12000 || s.Bytes != n.Bytes() {
		t.Errorf("got the status %+v", s)
	}
}

func TestOldestGoesFirstWhenRoomIsShort(t *testing.T) {
	n := newNode(t)
	for range 3 {
		n.advance(20 * time.Minute)
	}
	n.Limit(n.Bytes() - 1)
	n.want("600-1800 1200-1800 ")
	n.Limit(1000)
	n.advance(time.Minute)
	n.want("")
	if n.Bytes() != 0 {
		t.Errorf("got %d bytes, want none", n.Bytes())
	}
	n.Limit(1 << 30)
	n.advance(time.Minute)
	n.want("2400-3000 ")
}

func TestNothingIsLeftOfAnotherDiskOrWithoutRetention(t *testing.T) {
	for _, change := range []func(*Config){
		func(c *Config) { c.Keep = 0 }, func(c *Config) { c.Disk++ },
	} {
		n := newNode(t)
		n.advance(20 * time.Minute)
		n.advance(20 * time.Minute)
		n.restart(change)
		n.want("")
		if names, _ := n.config.FS.List("retained"); len(names) > 0 {
			t.Errorf("got the files %v", names)
		}
	}
}

func TestDamageIsDetected(t *testing.T) {
	n := newNode(t)
	n.advance(time.Minute)
	p, _ := n.pieceWith(1, 1)
	f, err := n.config.FS.OpenReadWrite(n.path(p.name()))
	n.check(err)
	flip := func(at int64) {
		b, err := readAt(f, at, 1)
		n.check(err)
		_, err = f.WriteAt([]byte{b[0] ^ 1}, at)
		n.check(err)
	}
	for _, at := range []int64{12, p.table / 2, p.table - 1, p.table + 9, p.size - 30, p.size - 1} {
		flip(at)
		l, damage := Read(n.config)
		for _, err := range core.EachEntry(1, 601, (&node{Log: l}).read) {
			damage = errors.Join(damage, err)
		}
		if !errors.Is(damage, core.ErrCorrupt) {
			t.Errorf("a flipped bit at %d of %d: got %v", at, p.size, damage)
		}
		flip(at)
	}
}

func TestFloodIsLeftOutOnlyWhileItLasts(t *testing.T) {
	var f flood
	data := make([]byte, floodBytes)
	for i := range core.Index(4) {
		f.note([]core.Entry{{Position: core.Position{Index: 10 + i}, Data: data}}, int64(5+i)*1e9)
	}
	if during, after := f.limit(13, 8.5e9), f.limit(13, 10e9); during != 10 || after != 13 {
		t.Errorf("got copies up to %d and %d, want 10 and 13", during, after)
	}
}

func FuzzDecode(f *testing.F) {
	p := piece{last: core.Position{Index: 9}, table: 12, blocks: 1}
	p.base.Membership = members()
	f.Add(p.appendFoot(nil))
	f.Add([]byte{2, 1, 2, 1, 'x'})
	f.Fuzz(func(_ *testing.T, src []byte) {
		_, _ = decodeFoot(src, int64(len(src))+32)
		_, _ = decodeBlock(1, 1, little.AppendUint32(src[:len(src):len(src)], sumOf(1, 1, src)))
	})
}

func TestPurgeRemovesAllBeforeAnIndex(t *testing.T) {
	n := newNode(t)
	for range 3 {
		n.advance(20 * time.Minute)
	}
	n.want("0-1800 600-1800 1200-1800 ")
	n.check(n.Purge(1, 601))
	n.want("1200-1800 ")
	n.check(n.Purge(1, 1800))
	n.want("")
	if names, _ := n.config.FS.List(n.config.Dir); len(names) > 0 || n.Status(1).Index != 1800 {
		t.Errorf("got the files %v and %+v", names, n.Status(1))
	}
}
