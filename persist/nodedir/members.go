package nodedir

import (
	"fmt"
	"iter"

	"github.com/tidelock-raft/tidelock/core"
)

// pageBytes is the maximum size of the entries that are read at a time, in bytes.
const pageBytes = 1 << 20

// Entries yields the entries lo … hi-1 of the default group.
func Entries(store core.Store, lo, hi core.Index) iter.Seq2[*core.Entry, error] {
	return entriesOf(store, core.DefaultGroup, lo, hi)
}

func entriesOf(store core.Store, g core.GroupID, lo, hi core.Index) iter.Seq2[*core.Entry, error] {
	return core.EachEntry(lo, hi, func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
		return store.Entries(dst, g, lo, hi, pageBytes)
	})
}

// NewestMembers returns the last membership in the log of the default group.
func NewestMembers(store core.Store, state core.State) (core.Membership, error) {
	return NewestMembersOf(store, core.DefaultGroup, state)
}

// NewestMembersOf returns the last membership in the log of a group.
func NewestMembersOf(store core.Store, g core.GroupID, state core.State) (core.Membership, error) {
	newest := state.Snapshot.Membership
	from := max(state.Start.Index, state.Snapshot.Index) + 1
	for e, err := range entriesOf(store, g, from, state.Last.Index+1) {
		if err == nil && e.Kind == core.EntryMembership {
			newest, _, err = core.DecodeMembership(e.Data)
		}
		if err != nil {
			return newest, fmt.Errorf("read members: %w", err)
		}
	}
	return newest, nil
}
