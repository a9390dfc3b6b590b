package nodedir

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// ErrDifferent is returned by Source.Compare, with the first difference.
var ErrDifferent = errors.New("nodedir: the stores differ")

// pieceBytes bounds the entries that are read and written together.
const pieceBytes = 4 << 20

// Amount is the amount of data in a store.
type Amount struct {
	Groups  int   `json:"groups"`
	Entries int   `json:"entries"`
	Bytes   int64 `json:"bytes"` // total size of the entries' data
}

// Source is a store that is copied to a store of any kind: its hard states, its logs and the
// metadata of its snapshots. Nothing writes to it meanwhile.
type Source struct {
	Store core.Store
	// Progress, if set, is told how many entries have passed a step, such as "copying".
	Progress func(step string, done, total int64)
}

// Measure reads all data.
func (s Source) Measure(ctx context.Context) (Amount, error) {
	return s.walk(ctx, "reading", skip, skip, skip)
}

func skip[T any](core.GroupID, T) error { return nil }

// Clone copies the data to the store that open returns, opens that again, and compares. After an
// error the copy must not be used. Errors: ErrDifferent, and those of the stores.
func (s Source) Clone(ctx context.Context, open func() (core.Store, error)) (a Amount, err error) {
	for _, step := range []func(context.Context, core.Store) (Amount, error){s.Copy, s.Compare} {
		dst, err := open()
		if err != nil {
			return a, err
		}
		a, err = step(ctx, dst)
		if err = errors.Join(err, dst.Close()); err != nil {
			return a, err
		}
	}
	return a, nil
}

// Copy copies the data to dst, which must be empty, durably. It refuses a core.SnapshotStore on
// either side, because it does not copy the bodies of snapshots.
func (s Source) Copy(ctx context.Context, dst core.Store) (Amount, error) {
	for _, store := range []core.Store{s.Store, dst} {
		if _, ok := store.(core.SnapshotStore); ok {
			return Amount{}, errors.New("one of the stores keeps snapshots itself")
		}
	}
	held, err := dst.Groups()
	if err != nil {
		return Amount{}, fmt.Errorf("list groups of the target: %w", err)
	}
	if len(held) > 0 {
		return Amount{}, fmt.Errorf("the target is not empty: it holds group %d", held[0])
	}
	return s.walk(ctx, "copying", func(g core.GroupID, st *core.State) error {
		return dst.Write([]core.Update{begin(g, st)})
	}, func(g core.GroupID, piece []core.Entry) error {
		return dst.Write([]core.Update{{Group: g, Entries: piece}})
	}, func(g core.GroupID, st *core.State) error {
		return dst.Write([]core.Update{{Group: g, Snapshot: &st.Snapshot}})
	})
}

// begin returns the update that creates a group with the Start of st. The snapshot of st is written
// after the entries, because it may be at a later position.
func begin(g core.GroupID, st *core.State) core.Update {
	return core.Update{Group: g, Hard: st.Hard, Install: &core.SnapshotMeta{
		Position: st.Start, Membership: st.Snapshot.Membership,
	}}
}

// Compare compares all data with that of a copy. Errors: ErrDifferent, and those of the stores.
func (s Source) Compare(ctx context.Context, got core.Store) (Amount, error) {
	groups, err := got.Groups()
	if err != nil {
		return Amount{}, fmt.Errorf("list groups: %w", err)
	}
	if wanted, err := s.Store.Groups(); err != nil || !slices.Equal(groups, wanted) {
		return Amount{}, errors.Join(err, different("groups: got %v, want %v", groups, wanted))
	}
	return s.walk(ctx, "comparing", func(g core.GroupID, st *core.State) error {
		return compareState(got, g, st)
	}, func(g core.GroupID, piece []core.Entry) error {
		return compareEntries(got, g, piece)
	}, skip)
}

func different(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDifferent, fmt.Sprintf(format, args...))
}

func compareState(got core.Store, g core.GroupID, want *core.State) error {
	st, err := got.State(g)
	if err != nil {
		return err
	}
	a, _ := st.Snapshot.AppendBinary(nil) // the error is always nil
	b, _ := want.Snapshot.AppendBinary(nil)
	if st.Hard != want.Hard || st.Start != want.Start || st.Last != want.Last || !bytes.Equal(a, b) {
		return different("state of group %d: got %+v, want %+v", g, st, *want)
	}
	return nil
}

func compareEntries(got core.Store, g core.GroupID, want []core.Entry) error {
	for len(want) > 0 {
		lo, hi := want[0].Index, want[len(want)-1].Index+1
		list, err := got.Entries(nil, g, lo, hi, pieceBytes)
		if err != nil {
			return err
		}
		for i, e := range list {
			switch w := want[i]; {
			case e.Position != w.Position || e.Kind != w.Kind || e.Time != w.Time:
				return different("entry %d of group %d: got %v %v at time %d, want %v %v at time %d",
					w.Index, g, e.Position, e.Kind, e.Time, w.Position, w.Kind, w.Time)
			case !bytes.Equal(e.Data, w.Data):
				return different("entry %d of group %d: got %d bytes of other data, want the %d that "+
					"were written", w.Index, g, len(e.Data), len(w.Data))
			}
		}
		want = want[len(list):]
	}
	return nil
}

// walk reads the store group by group. For each it calls first with the state, piece for all
// entries, and last with the state.
func (s Source) walk(ctx context.Context, step string, first func(core.GroupID, *core.State) error,
	piece func(core.GroupID, []core.Entry) error, last func(core.GroupID, *core.State) error,
) (a Amount, err error) {
	groups, err := s.Store.Groups()
	if err != nil {
		return a, fmt.Errorf("list groups: %w", err)
	}
	var total core.Index
	states := make([]core.State, len(groups))
	for i, g := range groups {
		if states[i], err = s.Store.State(g); err != nil {
			return a, fmt.Errorf("group %d: %w", g, err)
		}
		total += states[i].Last.Index - states[i].Start.Index
	}
	for i, g := range groups {
		st := &states[i]
		err := cmp.Or(ctx.Err(), first(g, st))
		for lo := st.Start.Index + 1; err == nil && lo <= st.Last.Index; {
			if s.Progress != nil {
				s.Progress(step, int64(a.Entries), int64(total))
			}
			var entries []core.Entry
			if entries, err = s.Store.Entries(nil, g, lo, st.Last.Index+1, pieceBytes); err == nil {
				lo += core.Index(len(entries))
				a.add(entries)
				err = cmp.Or(piece(g, entries), ctx.Err())
			}
		}
		if err == nil {
			err = last(g, st)
		}
		if err != nil {
			return a, fmt.Errorf("group %d: %w", g, err)
		}
		a.Groups++
	}
	return a, nil
}

func (a *Amount) add(entries []core.Entry) {
	a.Entries += len(entries)
	for i := range entries {
		a.Bytes += int64(len(entries[i].Data))
	}
}
