package pebble

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestWriteWaitsForRoom(t *testing.T) {
	free := uint64(1 << 30)
	opened, err := Open(vfs.NewMemory(1), "d", Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	opened.(store).tree.space = func(string) (uint64, uint64) { return free, 1 << 31 }
	s := opened.(core.RoomStore)
	meta := core.SnapshotMeta{Membership: core.Membership{
		Members: []core.Member{{ID: 1, Role: core.Voter}}}}
	next := func(i core.Index) core.Update {
		at := core.Position{Term: 1, Index: i}
		return core.Update{Group: 1, Entries: []core.Entry{{Position: at, Kind: core.EntryCommand}}}
	}
	later := meta
	later.Position = core.Position{Term: 1, Index: 1}
	for i, c := range []struct {
		free  uint64
		u     core.Update
		want  error
		short bool
	}{
		{1 << 30, core.Update{Group: 1, Install: &meta}, nil, false},
		{100 << 20, next(1), nil, true},
		{60 << 20, next(2), core.ErrFull, true},
		{60 << 20, core.Update{Group: 1, Snapshot: &later, Compact: 1}, nil, true},
		{1 << 30, next(2), nil, false},
	} {
		free = c.free
		if err := s.Write([]core.Update{c.u}); !errors.Is(err, c.want) || s.Short() != c.short {
			t.Errorf("write %d: got %v, short %v, want %v, %v", i, err, s.Short(), c.want, c.short)
		}
	}
}
