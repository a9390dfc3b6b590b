package takeover

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// BuildsName is the collection of the builds, by number. It follows the collections of the script,
// and exists only while there is a build. Each build is an array of the fields of Build.
const BuildsName = "@builds"

// The limits of one step of a build or a conversion.
const (
	stepRows  = 1000
	stepBytes = 256 << 10 // of keys and values; the last row may exceed it
)

// Build is an order of a collection that the next script will need.
type Build struct {
	target     string // the hash of that script, in hexadecimal
	collection string
	name, by   string // see script.Index
	next       string // rows with smaller keys are sorted; state.BehindRank: all are
}

func (b *Build) fields() []*string {
	return []*string{&b.target, &b.collection, &b.name, &b.by, &b.next}
}

// Encode returns the row of the build in BuildsName.
func (b *Build) Encode() []byte {
	dst := value.AppendArray(nil, len(b.fields()))
	for _, f := range b.fields() {
		dst = value.AppendString(dst, *f)
	}
	return dst
}

// Order returns the order, given the names of the collections.
func (b *Build) Order(names []string) state.Order {
	return state.Order{Number: slices.Index(names, b.collection), By: b.by}
}

// Cursor returns the key below which the rows are sorted.
func (b *Build) Cursor() string { return b.next }

// IsComplete reports whether all rows are sorted.
func (b *Build) IsComplete() bool { return b.next == state.BehindRank }

// Advance moves the cursor past the rows of one step, and returns these rows in the memory of page.
// number is that of the collection in v.
func (b *Build) Advance(page []state.Pair, v *state.View, number int) []state.Pair {
	page, b.next = RowsOfStep(page[:0], v, number, b.next)
	entries, size := 0, 0
	for row, p := range page { // in an index over a list, a row has many entries
		if entries >= stepRows || size >= stepBytes {
			page, b.next = page[:row], strings.Clone(p.Key)
			break
		}
		n, bytes := state.EachSize(b.by, p.Key, p.Val)
		entries, size = entries+n, size+bytes
	}
	return page
}

// BuildsIn decodes the builds of a state.
func BuildsIn(v *state.View) (all []Build, err error) {
	names := v.Names()
	at := slices.Index(names, BuildsName)
	if at < 0 {
		return nil, nil
	}
	script.Walk(v, at, func(p state.Pair) {
		var b Build
		r := value.NewReader(script.Raw(p.Val))
		n, _ := r.Array()
		for _, f := range b.fields() {
			t, _ := r.Next() // a missing one is empty
			*f = string(t.Bytes)
		}
		if n != len(b.fields()) || b.by == "" || !slices.Contains(names, b.collection) {
			err = fmt.Errorf("%w: %s has a row that is no build", state.ErrFormat, BuildsName)
		}
		all = append(all, b)
	})
	return all, err
}

// NeededBuilds returns the orders of next that the running script lacks, of maps that are too large
// to be sorted in one step.
func NeededBuilds(v *state.View, running, next *script.Script) (all []Build) {
	names := v.Names()
	for i := range next.Collections {
		c := &next.Collections[i]
		number := slices.Index(names, c.Name)
		if number < 0 {
			continue
		}
		var has []script.Index
		if number < len(running.Collections) {
			has = running.Collections[number].Orders()
		}
		for _, o := range c.Orders() {
			hasManyEntries := o.Each > 0 && v.Len(number)*state.MaxEach > stepRows
			isLarge := v.Len(number) > stepRows || hasManyEntries
			if isLarge && !slices.ContainsFunc(has, func(x script.Index) bool { return x.By == o.By }) {
				all = append(all, Build{collection: c.Name, name: o.Name, by: o.By})
			}
		}
	}
	return all
}

// BuildsFor returns the builds that prepare the script next, which has this hash. Builds that have
// begun keep their cursors.
func BuildsFor(
	v *state.View, running, next *script.Script, hash [sha256.Size]byte, begun []Build,
) []Build {
	builds := continued(NeededBuilds(v, running, next), begun)
	for i := range builds {
		builds[i].target = hex.EncodeToString(hash[:])
	}
	return builds
}

// continued gives builds the cursors of those that have begun, and returns them.
func continued(builds, begun []Build) []Build {
	for i := range builds {
		for _, old := range begun {
			if one := &builds[i]; old.collection == one.collection && old.by == one.by {
				one.next = old.next
			}
		}
	}
	return builds
}

// MemoryFor estimates the memory that rows take in the order. Under a memory bound it decides which
// builds and pushes fail, so it must never change.
func (b *Build) MemoryFor(rows []state.Pair) (bytes int64) {
	const slotBytes, entryBytes, shortRow = 16, 48, 256
	var rank []byte
	for _, p := range rows {
		n, keys := state.EachSize(b.by, p.Key, p.Val)
		if n == 0 {
			var has bool
			if rank, has = state.RankOf(rank[:0], b.by, p.Key, p.Val); has {
				n, keys = 1, len(rank)
			}
		}
		if n == 1 && len(p.Key)+len(p.Val) <= shortRow {
			bytes += slotBytes
		} else {
			bytes += int64(n*entryBytes + keys)
		}
	}
	return bytes
}

// ForgetBuilds empties the collection of the builds. The next Arrange drops it.
func ForgetBuilds(space *state.Space) {
	if at := slices.Index(space.Names(), BuildsName); at >= 0 {
		script.Walk(space.Live(), at, func(p state.Pair) { space.Set(at, script.Raw(p.Key), nil) })
	}
}

// RowsOfStep appends to dst the rows of one step from a key on. It returns the key at which the
// next step begins, or state.BehindRank.
func RowsOfStep(dst []state.Pair, v *state.View, number int, from string) ([]state.Pair, string) {
	rows, size := v.Page(dst, number, from, "", stepRows+1), 0
	for i, p := range rows {
		if i == stepRows || size >= stepBytes {
			return rows[:i], string(script.Raw(p.Key)) // a copy
		}
		size += len(p.Key) + len(p.Val)
	}
	return rows, state.BehindRank
}

// SortRestored builds the orders of a state that was read from a snapshot, which has none.
func SortRestored(s *script.Script, space *state.Space) error {
	builds, err := BuildsIn(space.Live())
	if err != nil {
		return err
	}
	for number, orders := range s.Orders() {
		for _, by := range orders {
			space.Sort(state.Order{Number: number, By: by}, state.BehindRank)
		}
	}
	for _, b := range builds {
		space.Sort(b.Order(space.Names()), b.next)
	}
	return nil
}

// judgeOrders returns a failure if there is no room to sort what the builds have left of the orders
// that s adds to those of the script other. room is a result of MigrationBound.Room.
func judgeOrders(s, other *script.Script, v *state.View, room int64) *core.Failure {
	if room == math.MaxInt64 {
		return nil
	}
	begun, _ := BuildsIn(v) // Restore has checked them
	var page []state.Pair
	var needed int64
	for _, one := range continued(NeededBuilds(v, other, s), begun) {
		for number := one.Order(v.Names()).Number; one.next != state.BehindRank; {
			page, one.next = RowsOfStep(page[:0], v, number, one.next)
			if needed += one.MemoryFor(page); needed > max(room, 0) {
				return current.LacksMemory("the new indexes need more than %s", room)
			}
		}
	}
	return nil
}
