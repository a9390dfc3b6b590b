package upkeep

import (
	"cmp"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
)

// A push or a rollback sorts the rows for each order that is new, and commands wait meanwhile.
// @prepare avoids that wait: it stores the new orders with a cursor, and each @fire sorts the next
// rows. Writes to rows below the cursor maintain the order. The running script cannot read it and
// does not pay for it.
//
// Builds change no outcome. A push sorts whatever is left, and finds the same faults either way;
// see state.Space.Fault. So builds may be cancelled or replaced at any time.

// Builder does the work on rows that a new script needs, one step with each @fire: builds before
// the script is pushed, and conversions after.
type Builder struct {
	*current.State
	observers *watch.Observers
	executing *current.Executing
	arranged  func()

	builds         []takeover.Build // decoded from takeover.BuildsName
	conversionRoom conversionRoom
	page           []state.Pair
}

// NewBuilder returns the Builder of a state. It calls arranged when the numbers of collections may
// have changed.
func NewBuilder(
	st *current.State, o *watch.Observers, x *current.Executing, arranged func(),
) Builder {
	return Builder{State: st, observers: o, executing: x, arranged: arranged}
}

// FindWork reads the builds, and forgets what conversions have needed, after the state or the
// script was replaced.
func (b *Builder) FindWork() {
	b.builds, _ = takeover.BuildsIn(b.Live) // Restore has checked them
	clear(b.conversionRoom.growth)
}

// Prepare executes @prepare. Builds that exist already keep their cursors.
func (b *Builder) Prepare(running *installed.Script, a *requests.Arguments) core.Result {
	src, from := a.File(), a.Hash()
	language := cmp.Or(requests.ReadPreparedLanguage(a), installed.OldestLanguage)
	failure := a.End()
	if failure == nil {
		failure = running.CheckRunning(from)
	}
	if failure != nil {
		return core.Result{Failure: failure}
	}
	next, s, failure := takeover.LoadTarget(running, src, language, a.Links(), b.IsUnused)
	if failure != nil {
		return core.Result{Failure: failure}
	}
	builds := takeover.BuildsFor(b.Live, b.Writer, s, next.Hash, b.builds)
	if err := b.setBuilds(builds); err != nil {
		return script.Failed(installed.Refused, err.Error())
	}
	return takeover.ReplyWithProgress(b.Live, storedFailure) // sessions record this result
}

// Cancel executes @cancel.
func (b *Builder) Cancel(a *requests.Arguments) (core.Result, error) {
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	dropped := requests.Reply(map[string]any{"builds": len(b.builds)})
	return dropped, b.setBuilds(nil)
}

// setBuilds replaces the builds, and commits. It fails, and changes nothing, only if there is no
// room for their collection.
func (b *Builder) setBuilds(builds []takeover.Build) error {
	takeover.ForgetBuilds(b.Space)
	names := b.Writer.Names()
	if len(builds) > 0 {
		isBuilds := func(name string) bool { return name == takeover.BuildsName }
		names = append(slices.DeleteFunc(b.Space.Names(), isBuilds), takeover.BuildsName)
	}
	if _, err := b.Space.Arrange(names); err != nil {
		b.Space.Rollback(0)
		return err
	}
	orders := b.Writer.Orders()
	orders = append(orders, make([][]string, len(names)-len(orders))...)
	for i := range builds {
		b.Space.Set(len(names)-1, state.IntegerKey(nil, int64(i)), builds[i].Encode())
		o := builds[i].Order(names)
		orders[o.Number] = append(orders[o.Number], o.By)
	}
	b.Space.DropOrders(orders)
	b.Space.Commit()
	b.Live, b.builds = b.Space.Live(), builds
	b.arranged()
	return nil
}

// nextBuild returns the number of the first build that is not complete, or -1.
func (b *Builder) nextBuild() int {
	return slices.IndexFunc(b.builds, func(one takeover.Build) bool { return !one.IsComplete() })
}

// IsBuilding reports whether a build has rows left to sort.
func (b *Builder) IsBuilding() bool { return b.nextBuild() >= 0 }

// StepBuild sorts the next rows, and commits. If the memory bound has no room for them, it cancels
// the builds.
func (b *Builder) StepBuild() error {
	i := b.nextBuild()
	if i < 0 {
		return nil
	}
	one, names := &b.builds[i], b.Space.Names()
	o := one.Order(names)
	b.page = one.Advance(b.page, b.Live, o.Number)
	if room := b.MemoryRoom(); room != math.MaxInt64 && one.MemoryFor(b.page) > room {
		return b.setBuilds(nil)
	}
	at := slices.Index(names, takeover.BuildsName)
	b.Space.Set(at, state.IntegerKey(nil, int64(i)), one.Encode())
	b.Space.Sort(o, one.Cursor())
	return nil
}
