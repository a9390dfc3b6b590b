package wal

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// threeGroups returns the files of a closed log whose groups 1 to 3 have equal logs, written in the
// same batches, and the file and the slot of the last entry of each.
func threeGroups(t *testing.T, c Config) (map[string]string, string, map[core.GroupID]slot) {
	t.Helper()
	m := vfs.NewMemory(1)
	l := open(t, m, c)
	write(t, l, install(1), install(2), install(3))
	for i := core.Index(1); i <= 2; i++ {
		var batch []core.Update
		for g := core.GroupID(1); g <= 3; g++ {
			hard := core.HardState{Term: 1, Vote: core.NodeID(i)}
			batch = append(batch, core.Update{Group: g, Hard: hard, Entries: entries(1, i, i+1, 8)})
		}
		write(t, l, batch...)
	}
	slots := map[core.GroupID]slot{}
	for id, g := range l.index.groups {
		slots[id] = g.table.at(2)
	}
	must(t, l.Close())
	return files(t, m), segmentName(uint64(slots[2].segment)), slots
}

func withFlip(all map[string]string, name string, bit int) map[string]string {
	content, all := []byte(all[name]), maps.Clone(all)
	content[bit/8] ^= 1 << (bit % 8)
	all[name] = string(content)
	return all
}

// TestFlippedBitCostsAtMostItsGroup flips each bit of the last batch. No group may lose anything
// without an error, and only a bit in the records of a group may cost that group.
func TestFlippedBitCostsAtMostItsGroup(t *testing.T) {
	all, name, slots := threeGroups(t, small())
	const hardBytes = recordFixed + 3*8
	lo, hi := int(slots[1].offset-hardBytes-frameHeader), int(slots[3].offset+slots[3].length)
	for bit := 8 * lo; bit < 8*hi; bit++ {
		var owner core.GroupID
		for g, s := range slots {
			if at := uint32(bit / 8); s.offset-hardBytes <= at && at < s.offset+s.length {
				owner = g
			}
		}
		l, err := Open(disk(t, withFlip(all, name, bit)), testDir, small())
		if err != nil {
			if owner != core.DefaultGroup || !errors.Is(err, core.ErrCorrupt) {
				t.Fatalf("bit %d of group %d: %v", bit, owner, err)
			}
			continue
		}
		for g := range slots {
			st, err := l.State(g)
			got, readErr := l.Entries(nil, g, 1, 3, 1<<20)
			if g == owner && errors.Is(err, core.ErrCorrupt) && errors.Is(readErr, core.ErrCorrupt) {
				continue
			}
			want := fmt.Sprint(entries(1, 1, 2, 8)[0], entries(1, 2, 3, 8)[0])
			if err != nil || st.Hard.Vote != 2 || len(got) != 2 || fmt.Sprint(got[0], got[1]) != want {
				t.Fatalf("bit %d, group %d: got %+v, %v, %v, %v", bit, g, st, err, got, readErr)
			}
		}
		must(t, l.Close())
	}
}

// TestDamagedEntryIsKeptUntilItsGroupIsRemoved: the cleaner neither gives it a valid sum nor drops
// it, and afterwards frees its segment, in which idle groups have entries.
func TestDamagedEntryIsKeptUntilItsGroupIsRemoved(t *testing.T) {
	c := small()
	c.SegmentBytes = 4096
	all, name, slots := threeGroups(t, c)
	m := disk(t, withFlip(all, name, 8*int(slots[2].offset+entryFixed)))
	l := open(t, m, c)
	write(t, l, install(4))
	next := core.Index(1)
	churn := func() {
		for range 400 {
			write(t, l, core.Update{Group: 4, Entries: entries(1, next, next+1, 200),
				Snapshot: meta(1, next), Compact: next})
			next++
		}
	}
	churn()
	must(t, l.Close())
	l = open(t, m, c)
	if _, err := l.State(2); !errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), name) {
		t.Fatalf("got %v, want the damage in %s", err, name)
	}
	churn()
	write(t, l, core.Update{Group: 2, Remove: true}, install(2))
	churn()
	if l.index.segments[0].number <= uint64(slots[2].segment) {
		t.Errorf("%s is still in use", name)
	}
	want := text(t, l)
	must(t, l.Close())
	l = open(t, m, c)
	if got := text(t, l); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	must(t, l.Close())
}

func TestDamagedEntryThatWasCompactedCostsNothing(t *testing.T) {
	all, name, slots := threeGroups(t, small())
	m := disk(t, all)
	l := open(t, m, small())
	write(t, l, core.Update{Group: 2, Snapshot: meta(1, 2), Compact: 2})
	want := text(t, l)
	must(t, l.Close())
	got, err := reopened(t, withFlip(files(t, m), name, 8*int(slots[2].offset+entryFixed)))
	if err != nil || got != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}
