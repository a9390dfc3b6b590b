package scripting

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A push or a rollback sorts the rows for each order that is new, and commands wait meanwhile.
// @prepare avoids that wait: it stores the new orders with a cursor, and each @fire sorts stepRows
// more. Writes to rows below the cursor maintain the order. The running script cannot read it and
// does not pay for it.
//
// Builds change no outcome. A push sorts whatever is left, and finds the same faults either way;
// see state.Space.Fault. So builds may be cancelled or replaced at any time.
const (
	// prepareCommand has the file, the text, the hash of the running script, and perhaps a version of
	// the language from prepareLanguage on. Without a text it is for a rollback.
	prepareCommand  = names.Prepare
	prepareLanguage = 8
	cancelCommand   = "@cancel" // nothing

	// buildsName is the collection of the builds, by number. It follows all others, and exists only
	// while it has some. Each is an array of the fields of Build.
	buildsName = "@builds"
)

// The limits of one step of a build or a conversion.
const (
	stepRows  = 1000
	stepBytes = 256 << 10 // of keys and values; the last row may exceed it
)

// EncodePrepare makes the command that begins to build the orders and indexes that a new version of
// the script with this hash adds. A zero Source stands for the version that a rollback returns to.
// The script has to run in version 7 of the language or later. The result is that of
// EncodeProgress. The next push, rollback or command of EncodePrepare or EncodeCancel ends the
// builds.
func EncodePrepare(src Source, from [sha256.Size]byte) ([]byte, error) {
	command, err := EncodeCall(prepareCommand, src.Name, string(src.Text), from[:])
	return withLibraries(command, src, NewestLanguage), err
}

// EncodePrepareIn is EncodePrepare for the script of EncodePushIn, which may need a later version
// of the language than the running one has.
func EncodePrepareIn(src Source, from [sha256.Size]byte, language uint32) ([]byte, error) {
	if language < prepareLanguage {
		return EncodePrepare(src, from)
	}
	command, err := EncodeCall(prepareCommand, src.Name, string(src.Text), from[:], language)
	return withLibraries(command, src, language), err
}

// readPreparedLanguage reads the version of the language that may end a prepareCommand. It returns
// zero, and leaves the argument, for anything that version 7 has refused.
func readPreparedLanguage(a *arguments) uint32 {
	rest := *a
	if language := rest.whole(); language >= prepareLanguage && installed.KnowsLanguage(language) {
		*a = rest
		return language
	}
	return 0
}

// EncodeCancel makes the command that drops the builds. Its result is a map with their number
// as builds.
func EncodeCancel() ([]byte, error) { return EncodeCall(cancelCommand) }

// build is an order of a collection that the next script will need.
type build struct {
	target     string // the hash of that script, in hexadecimal
	collection string
	name, by   string // see script.Index
	next       string // rows with smaller keys are sorted; state.BehindRank: all are
}

func (b *build) fields() []*string {
	return []*string{&b.target, &b.collection, &b.name, &b.by, &b.next}
}

// encode returns the row of the build in BuildsName.
func (b *build) encode() []byte {
	dst := value.AppendArray(nil, len(b.fields()))
	for _, f := range b.fields() {
		dst = value.AppendString(dst, *f)
	}
	return dst
}

// order returns the order, given the names of the collections.
func (b *build) order(names []string) state.Order {
	return state.Order{Number: slices.Index(names, b.collection), By: b.by}
}

// Cursor returns the key below which the rows are sorted.
func (b *build) Cursor() string { return b.next }

// IsComplete reports whether all rows are sorted.
func (b *build) IsComplete() bool { return b.next == state.BehindRank }

// Advance moves the cursor past the rows of one step, and returns these rows in the memory of page.
// number is that of the collection in v.
func (b *build) Advance(page []state.Pair, v *state.View, number int) []state.Pair {
	page, b.next = rowsOfStep(page[:0], v, number, b.next)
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

// buildsIn decodes the builds of a state.
func buildsIn(v *state.View) (all []build, err error) {
	names := v.Names()
	at := slices.Index(names, buildsName)
	if at < 0 {
		return nil, nil
	}
	script.Walk(v, at, func(p state.Pair) {
		var b build
		r := value.NewReader(script.Raw(p.Val))
		n, _ := r.Array()
		for _, f := range b.fields() {
			t, _ := r.Next() // a missing one is empty
			*f = string(t.Bytes)
		}
		if n != len(b.fields()) || b.by == "" || !slices.Contains(names, b.collection) {
			err = fmt.Errorf("%w: %s has a row that is no build", state.ErrFormat, buildsName)
		}
		all = append(all, b)
	})
	return all, err
}

// neededBuilds returns the orders of next that the running script lacks, of maps that are too large
// to be sorted in one step.
func neededBuilds(v *state.View, running, next *script.Script) (all []build) {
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
				all = append(all, build{collection: c.Name, name: o.Name, by: o.By})
			}
		}
	}
	return all
}

// buildsFor returns the builds that prepare the script next, which has this hash. Builds that have
// begun keep their cursors.
func buildsFor(
	v *state.View, running, next *script.Script, hash [sha256.Size]byte, begun []build,
) []build {
	builds := continued(neededBuilds(v, running, next), begun)
	for i := range builds {
		builds[i].target = hex.EncodeToString(hash[:])
	}
	return builds
}

// continued gives builds the cursors of those that have begun, and returns them.
func continued(builds, begun []build) []build {
	for i := range builds {
		for _, old := range begun {
			if one := &builds[i]; old.collection == one.collection && old.by == one.by {
				one.next = old.next
			}
		}
	}
	return builds
}

// memoryFor estimates the memory that rows take in the order. Under a memory bound it decides which
// builds and pushes fail, so it must never change.
func (b *build) memoryFor(rows []state.Pair) (bytes int64) {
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

// builder does the work on rows that a new script needs, one step with each @fire: builds before
// the script is pushed, and conversions after.
type builder struct {
	*active
	observers *watch.Observers
	executing *executing
	arranged  func()

	builds         []build // decoded from buildsName
	conversionRoom conversionRoom
	page           []state.Pair
}

// newBuilder returns the Builder of a state. It calls arranged when the numbers of collections may
// have changed.
func newBuilder(a *active, o *watch.Observers, x *executing, arranged func()) builder {
	return builder{active: a, observers: o, executing: x, arranged: arranged}
}

// findWork reads the builds, and forgets what conversions have needed, after the state or the
// script was replaced.
func (b *builder) findWork() {
	b.builds, _ = buildsIn(b.live) // Restore has checked them
	clear(b.conversionRoom.growth)
}

// prepare executes @prepare. Builds that exist already keep their cursors.
func (b *builder) prepare(running *installed.Script, a *arguments) core.Result {
	src, from, language := a.file(), a.hash(), readPreparedLanguage(a)
	failure := a.end()
	if failure == nil {
		failure = running.CheckRunning(from)
	}
	if failure != nil {
		return core.Result{Failure: failure}
	}
	next, s, failure := running.LoadTarget(src.Name, src.Text, language, a.Links(), b.isUnused)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	builds := buildsFor(b.live, b.writer, s, next.Hash, b.builds)
	if err := b.setBuilds(builds); err != nil {
		return script.Failed(Refused, err.Error())
	}
	return reply(progressOf(b.live, storedFailure)) // sessions record this result
}

// cancel executes @cancel.
func (b *builder) cancel(a *arguments) (core.Result, error) {
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	dropped := reply(map[string]any{"builds": len(b.builds)})
	return dropped, b.setBuilds(nil)
}

// setBuilds replaces the builds, and commits. It fails, and changes nothing, only if there is no
// room for their collection.
func (b *builder) setBuilds(builds []build) error {
	forgetBuilds(b.space)
	names := b.writer.Names()
	if len(builds) > 0 {
		isBuilds := func(name string) bool { return name == buildsName }
		names = append(slices.DeleteFunc(b.space.Names(), isBuilds), buildsName)
	}
	if _, err := b.space.Arrange(names); err != nil {
		b.space.Rollback(0)
		return err
	}
	orders := b.writer.Orders()
	orders = append(orders, make([][]string, len(names)-len(orders))...)
	for i := range builds {
		b.space.Set(len(names)-1, state.IntegerKey(nil, int64(i)), builds[i].encode())
		o := builds[i].order(names)
		orders[o.Number] = append(orders[o.Number], o.By)
	}
	b.space.DropOrders(orders)
	b.space.Commit()
	b.live, b.builds = b.space.Live(), builds
	b.arranged()
	return nil
}

// forgetBuilds empties the collection of the builds. The next Arrange drops it.
func forgetBuilds(space *state.Space) {
	if at := slices.Index(space.Names(), buildsName); at >= 0 {
		script.Walk(space.Live(), at, func(p state.Pair) { space.Set(at, script.Raw(p.Key), nil) })
	}
}

// nextBuild returns the number of the first build that is not complete, or -1.
func (b *builder) nextBuild() int {
	return slices.IndexFunc(b.builds, func(one build) bool { return !one.IsComplete() })
}

// isBuilding reports whether a build has rows left to sort.
func (b *builder) isBuilding() bool { return b.nextBuild() >= 0 }

// stepBuild sorts the next rows, and commits. If the memory bound has no room for them, it cancels
// the builds.
func (b *builder) stepBuild() error {
	i := b.nextBuild()
	if i < 0 {
		return nil
	}
	one, names := &b.builds[i], b.space.Names()
	o := one.order(names)
	b.page = one.Advance(b.page, b.live, o.Number)
	if room := b.memoryRoom(); room != math.MaxInt64 && one.memoryFor(b.page) > room {
		return b.setBuilds(nil)
	}
	b.space.Set(slices.Index(names, buildsName), state.IntegerKey(nil, int64(i)), one.encode())
	b.space.Sort(o, one.Cursor())
	return nil
}

// rowsOfStep appends to dst the rows of one step from a key on. It returns the key at which the
// next step begins, or state.BehindRank.
func rowsOfStep(dst []state.Pair, v *state.View, number int, from string) ([]state.Pair, string) {
	rows, size := v.Page(dst, number, from, "", stepRows+1), 0
	for i, p := range rows {
		if i == stepRows || size >= stepBytes {
			return rows[:i], string(script.Raw(p.Key)) // a copy
		}
		size += len(p.Key) + len(p.Val)
	}
	return rows, state.BehindRank
}

// sortRestored builds the orders of a state that was read from a snapshot, which has none.
func sortRestored(s *script.Script, space *state.Space) error {
	builds, err := buildsIn(space.Live())
	if err != nil {
		return err
	}
	for number, orders := range s.Orders() {
		for _, by := range orders {
			space.Sort(state.Order{Number: number, By: by}, state.BehindRank)
		}
	}
	for _, b := range builds {
		space.Sort(b.order(space.Names()), b.next)
	}
	return nil
}
