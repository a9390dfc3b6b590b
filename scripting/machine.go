package scripting

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// ScriptError is why a script was refused; every error of New is one.
type ScriptError = bundle.ScriptError

// Source is the text of a script and the name of its file.
type Source struct {
	Name string // the file name, for messages
	Text []byte // the file, or its sandbox.Bundle with the modules that it requires
}

// Config configures a Machine.
type Config struct {
	Readers int // idle interpreters kept for queries on views; default: one per processor

	// Language is the language version in which New runs the script. It must be the same on all nodes
	// of a group. Default: OldestLanguage, which every release supports.
	Language uint32

	// Seed gives state.random its first key in a machine that New makes. It must be the same on all
	// nodes of a group. Default: none, and draws fail until the command of EncodeSeed is applied.
	Seed Seed
}

// Machine is a core.StateMachine, a core.Reader and a core.Itemizer that runs a script.
type Machine struct {
	active
	footprint
	zoneUse

	// Each part owns the state of one concern, and has no pointer to the Machine. Apply is the only
	// writer of all. withoutScript connects them.
	sweeper sweeper
	timers  timers
	bulk    bulk
	outside outside
	builder builder
	growth  growth
	linked  linked

	observers   watch.Observers
	subscribers watch.Subscribers

	config    Config
	local     Source
	localAs   Identity                   // the identity of local, without an index
	earlier   func() [][sha256.Size]byte // earlier hashes of local, if it is built in
	installed atomic.Pointer[installed.Script]
	last      core.Entry   // the newest entry applied, without its data
	time      atomic.Int64 // the time of last, for other goroutines; see LastTime
	working   atomic.Bool  // rows wait for @fire to free, sort or convert them
	spent     script.Usage // used by the last command or query
	ahead     lookahead

	group core.GroupID      // see UseGroup; zero: core.DefaultGroup
	level core.FeatureLevel // see SetLevel

	guard    undo.Guard
	journal  journal.Reader // for guard
	listener tap.Listener   // nil: none

	arguments arguments // of the current reserved command
	batches   batchRun
	wrapped   opened       // the current call within a batch or a route
	wall      func() int64 // see UseClock

	users []string // the users of the entries in ApplyAs; else nil
	user  string   // the user of the current call

	allClaims []string // the claims for each of users; nil: none
	claims    string   // the claims of user, if user is not empty

	meter     *Meter // nil: none
	executing executing

	inCallback bool                 // the command of an answer runs
	onOwnCall  func(command string) // may be nil
}

// active is the running script with its state. The parts of a Machine share it by a pointer, as
// its fields change when a script is replaced. Only the goroutine that applies uses it, unless a
// method says otherwise.
type active struct {
	writer  *script.Script // carries out commands, and queries between them
	space   *state.Space
	live    *state.View // the current view of space
	effects *effects.Store
	orders  [][]string // those of writer
	hadRows bool       // after some entry; see noteRows

	limit     sizeLimit
	timerRoom int64 // while a timer fires, the result of room from before it was removed
	bounds    bounds
	waiting   waiting
	pacer     pacer

	unfreed atomic.Int64 // see Unfreed; other goroutines read it

	inTransaction bool         // commands are not committed, because a later one may undo them
	exempted      int64        // growth in the transaction that the limit does not refuse
	sizeOf        func() int64 // the method size, bound by Activate
}

// newState returns a State without a script. Activate must follow.
func newState() active { return active{effects: effects.New()} }

// Activate makes s the running script, on a space that is arranged for s.
func (a *active) Activate(s *script.Script, space *state.Space) {
	a.writer, a.space, a.live, a.orders = s, space, space.Live(), s.Orders()
	a.sizeOf = a.size
}

var (
	_ core.Reader   = (*Machine)(nil)
	_ core.Itemizer = (*Machine)(nil)
	_ core.Placed   = (*Machine)(nil)
	_ core.Timed    = (*Machine)(nil)
)

// New checks and loads a script, and returns a Machine that runs it from the start, with fresh
// collections. Every refusal is a *ScriptError. All entries that it is given are carried out in
// Config.Language, as only the log of a machine made by NewEmpty says which they are of.
func New(src Source, c Config) (*Machine, error) {
	m := withoutScript(src, c)
	first, s, err := loadLocal(src, m.config.Language, m.config.Readers)
	if err != nil {
		return nil, bundle.Explain(src.Name, src.Text, err)
	}
	if err := checkLocalZones(src.Name, s); err != nil {
		return nil, err
	}
	m.localAs = first.Identity
	space := s.NewSpace()
	beginOutbox(s, space, 0)
	if c.Seed != (Seed{}) {
		script.Reseed(space, c.Seed[:])
	}
	space.Commit()
	m.activate(first.InstallAt(0, nil), s, space)
	if err := m.timers.adopt(0, nil); err != nil {
		return nil, bundle.Explain(src.Name, src.Text, err)
	}
	m.outside.publishOutbox()
	m.PublishSize()
	return m, nil
}

// NewEmpty checks the local script and returns a Machine that runs none until the log installs one:
// see EncodeInstall. A script that no version of the language can run is refused with a
// *ScriptError.
func NewEmpty(local Source, c Config) (*Machine, error) { return newEmpty(local, c, false) }

// newEmpty is NewEmpty. With allowsAnyZone, only the installation checks the zones of schedules.
func newEmpty(local Source, c Config, allowsAnyZone bool) (*Machine, error) {
	m := withoutScript(local, c)
	loaded, s, err := loadLocal(local, NewestLanguage, 1)
	if err != nil {
		var old error
		if loaded, _, old = installed.Load(local.Name, local.Text, OldestLanguage, 1, nil); old != nil {
			return nil, bundle.Explain(local.Name, local.Text, err)
		}
	} else if err := checkLocalZones(local.Name, s); err != nil && !allowsAnyZone && !err.isOnHost() {
		return nil, err
	}
	m.localAs = loaded.Identity
	m.activate(installed.None(m.config.Readers), installed.Blank(OldestLanguage), state.New(nil))
	return m, nil
}

func withoutScript(local Source, c Config) *Machine {
	if c.Readers <= 0 {
		c.Readers = runtime.GOMAXPROCS(0)
	}
	c.Language = cmp.Or(c.Language, OldestLanguage)
	m := &Machine{active: newState(), config: c, local: local}
	m.footprint = newFootprint(&m.active)
	m.sweeper = newSweeper(&m.active, &m.observers, &m.executing)
	m.bulk = newBulk(&m.active, &m.observers, &m.sweeper)
	m.outside = newOutside(&m.active, m.executeCallback)
	m.timers = newTimers(&m.active, &m.outside, m.executeOwn, m.reloadBroken, &m.spent)
	m.builder = newBuilder(&m.active, &m.observers, &m.executing, m.outside.findOutbox)
	m.earlier = sync.OnceValue(func() [][sha256.Size]byte {
		return builtInOf(m.localAs.Name, local).earlierHashes()
	})
	return m
}

// activate runs another script from now on, on a space with its collections.
func (m *Machine) activate(next *installed.Script, s *script.Script, space *state.Space) {
	if was := m.installed.Load(); was != nil {
		m.writer.FlushCounts()
		next.Inherit(was, s)
	} else {
		next.Open = openRegistered
	}
	m.growth.forget()
	m.ForgetNeededRoom()
	m.timers.ForgetLost()
	if was := m.installed.Swap(next); was != nil {
		was.Close()
	}
	m.Activate(s, space)
	m.guard.End() // its step was planned for another script
	m.hookCommits()
	m.effects.UseLargeLimits(s.Rules.LargeValues)
	m.sweeper.findExpiry()
	m.outside.findOutbox()
	m.builder.findWork()
	m.zoneUse.publish(&m.active, next.Text)
}

// Ready reports whether a script is installed. It may be called from any goroutine, as Running may,
// Local and String.
func (m *Machine) Ready() bool { return m.installed.Load().Exists() }

// Running identifies the running script, if there is one.
func (m *Machine) Running() (Identity, bool) {
	now := m.installed.Load()
	return now.Identity, now.Exists()
}

// Previous returns the version of the script that a rollback returns to, or zero. upgradedFrom is
// its version of the language if nothing else differs, and otherwise zero.
func (m *Machine) Previous() (version int, upgradedFrom uint32) {
	now := m.installed.Load()
	if len(now.Previous) == 0 {
		return 0, 0
	}
	before := &now.Previous[0]
	if before.Language < now.Language && string(before.Text) == string(now.Text) {
		return before.Version, before.Language
	}
	return before.Version, 0
}

// Local returns the script that the Machine was made with, whichever runs.
func (m *Machine) Local() Source { return m.local }

// IsLocalOutdated reports whether a later version of the script of Local runs. It may be called
// from any goroutine.
func (m *Machine) IsLocalOutdated() bool {
	runs := m.installed.Load()
	return runs.Name == m.localAs.Name && runs.Version > m.localAs.Version
}

// Name returns the name of the running script.
func (m *Machine) Name() string { return m.installed.Load().Name }

// Version returns the version of the running script.
func (m *Machine) Version() int { return m.installed.Load().Version }

// String returns the name and version of the running script and the first bytes of its hash.
func (m *Machine) String() string { return m.installed.Load().Label }

// Commands returns the names of the commands.
func (m *Machine) Commands() []string { return slices.Sorted(maps.Keys(m.writer.Commands)) }

// Queries returns the names of the queries.
func (m *Machine) Queries() []string { return slices.Sorted(maps.Keys(m.writer.Queries)) }

// Parameters returns the number of parameters that a command or query declares.
func (m *Machine) Parameters(name string) int {
	f, ok := m.writer.Commands[name]
	if !ok {
		f = m.writer.Queries[name]
	}
	return f.Parameters
}

// Digest returns a digest of the state that does not depend on how the state came about.
func (m *Machine) Digest() uint64 {
	sum := m.space.Digest() + m.effects.Digest() + m.installed.Load().Digest + m.Limit().digest()
	sum += m.guard.Digest()
	if m.isEmptied() {
		sum += emptiedDigest
	}
	return max(1, sum)
}

// Digests returns digests of the script, each collection, the events and the timers; see
// core.Itemizer.
func (m *Machine) Digests(dst []core.NamedDigest) []core.NamedDigest {
	part := func(name string, digest uint64) {
		dst = append(dst, core.NamedDigest{Name: name, Digest: digest})
	}
	part("@script", m.installed.Load().Digest)
	if m.Limit().IsSet() {
		part("@max-size", m.Limit().digest())
	}
	if m.isEmptied() {
		part("@emptied", emptiedDigest)
	}
	if m.guard.IsOn() {
		part(names.Undo, m.guard.Digest())
	}
	m.space.Parts(part)
	m.effects.Space().Parts(part)
	return dst
}

// Close releases the interpreters. Views may still be queried.
func (m *Machine) Close() error {
	m.installed.Load().Close()
	return nil
}

// Apply executes commands; see core.StateMachine. A command is what EncodeCall makes, its
// result a value of package value.
func (m *Machine) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	defer m.executing.clear()
	var opened *script.Script // by which
	for i, from := 0, 0; i < len(entries); i++ {
		if i == from+m.ahead.n || opened != m.writer {
			from, opened = i, m.writer
			m.ahead.decode(opened, m.live, entries[from:])
		}
		if m.space.Full() {
			return dst, fmt.Errorf("command at index %d: %w", entries[i].Index, state.ErrFull)
		}
		if m.users != nil {
			m.user, m.spent.Steps = m.users[i], 0
			m.batches.TakeSteps() // of an entry without a user
			if m.allClaims != nil {
				m.claims = m.allClaims[i]
			}
		}
		result, err := m.apply(&entries[i], i-from)
		if err != nil {
			return dst, err
		}
		m.space.KeepMisses(0) // those of a failed push; a snapshot would not have them
		m.noteRows()
		dst = append(dst, result)
		if m.users != nil {
			m.reportCommand(len(entries[i].Data)+len(result.Value)+m.effects.TakeEmitted(), i == 0)
		}
	}
	m.ahead.clear()
	m.effects.Trim()
	m.effects.TakeEmitted() // of entries without users
	m.writer.FlushCounts()
	if m.meter != nil {
		m.meter.publish(m.writer.Limits())
	}
	m.time.Store(m.last.Time)
	m.notify()
	return dst, nil
}

// LargeReplies implements session.LargeReplier. No result has 4 MiB before version 7 of the
// language.
func (m *Machine) LargeReplies() {}

// apply executes an entry; m.ahead has decoded its call as number n.
func (m *Machine) apply(e *core.Entry, n int) (core.Result, error) {
	m.last.Position, m.last.Kind, m.last.Time = e.Position, e.Kind, e.Time
	if c := m.writer.Counter; c != nil {
		c.Enter(e)
	}
	if m.space.IsHooked() {
		m.beforeHookedEntry(e)
	}
	if m.Refusal() != nil {
		m.effects.Trim() // or the size of the events would depend on where the batch began
	}
	if len(m.writer.Owned) > 0 || m.sweeper.NextExpiry() <= e.Time/1e6 {
		m.sweeper.beforeEntry(e)
	}
	p := &m.ahead.calls[n]
	if p.Store != nil && m.listener == nil && m.allowsStore(p.Store, 1, len(p.key)+len(p.val)) {
		if m.growth.IsWatched() {
			return m.storeWatched(e, n), nil
		}
		return m.store(e, p, &m.ahead.sought[n]), nil
	}
	m.effects.Begin(e.Index)
	o := &m.ahead.others[n]
	if calls.IsReserved(o.Name) && o.err == nil {
		return m.applyReserved(e, o)
	}
	return m.applyCall(e, o)
}

// applyCall executes an entry that calls a command of the script.
func (m *Machine) applyCall(e *core.Entry, o *opened) (core.Result, error) {
	result := m.execute(e, o, 0)
	return result, m.reloadBroken(e.Index)
}

// executeOwn runs the command of a timer or of an answer. It has no client and no user, whoever has
// sent the entry.
func (m *Machine) executeOwn(e *core.Entry, call []byte, salt uint64) *core.Failure {
	nobody := *e
	nobody.Client, m.user = 0, ""
	return m.execute(&nobody, open(m.writer, call), salt).Failure
}

// execute runs a command of the script. Each command of an entry has its own salt: those of
// timers are 1 to MaxFired, and those of a batch are higher.
func (m *Machine) execute(e *core.Entry, o *opened, salt uint64) core.Result {
	s := m.writer
	s.Entry, s.Space, s.View, s.Effects = e, m.space, m.live, m.effects
	s.Group, s.Caller, s.IsTimer = m.group, m.caller(), salt > 0 && salt <= MaxFired
	s.Seed(seedOf(e, salt), true)
	m.executing.set(e.Index, script.Text(o.Name), m.user)
	owned, mark, misses := m.sweeper.ownedRows(), m.space.Mark(), len(m.space.Misses())
	room := m.RoomOfCommand(&o.route)
	grown, isWatched := int64(0), m.growth.IsWatched()
	m.beginCommand(&o.route, isWatched)
	if s.Counter != nil {
		s.Counter.Begin(m.kindOfCall(), script.Text(o.Name))
	}
	var tapped *tap.Call
	if m.listener != nil {
		tapped = m.beginCall(e, o, m.kindOfCall(), salt)
	}
	m.lowerLimits()
	result := m.judgeMemory(m.answer(e, o))
	if s.Exemptions.Size != nil {
		result, grown = m.judge(result, room)
	}
	if tapped != nil {
		m.listener.EndCall(tapped, result)
	}
	if result.Failure != nil {
		script.Remover{Script: s}.ChargeUndo(mark)
	}
	m.spent = s.Used()
	m.restoreLimits(m.spent.Bytes)
	if s.Counter != nil {
		s.Count(m.spent.Steps, result.Failure)
	}
	if m.meter != nil {
		m.meter.add(s, script.Text(o.Name), m.spent, result.Failure != nil && s.Wait == nil)
	}
	if result.Failure != nil {
		m.space.Rollback(mark)
		m.space.KeepMisses(misses)
		m.effects.Rollback(0)
	}
	if isWatched {
		m.growth.observe(&m.active, o.Name, &o.route, grown, result.Failure)
	}
	if s.IsTimer && m.onOwnCall != nil {
		m.onOwnCall(script.Text(o.Name))
	}
	if m.InTransaction() {
		m.effects.Hold()
		s.EndLoops()
	} else {
		m.commit(e)
	}
	s.Effects, s.Caller = nil, script.Caller{}
	if result.Failure == nil && m.sweeper.isPaced() && !m.InTransaction() {
		m.sweeper.freePaced(m.sweeper.ownedRows() - owned)
	}
	m.Pace(m.spent.Bytes)
	return result
}

// answer runs the call of execute.
func (m *Machine) answer(e *core.Entry, o *opened) core.Result {
	switch {
	case o.route.RouteSpec != nil:
		return m.writer.AnswerRoute(o.route, &o.Call)
	case o.undo != nil:
		return o.undo.Run(m.writer, &m.guard)
	case o.all != nil:
		if result, isDone := m.bulk.storeAll(o.all, &o.Call, o.data, e.Index); isDone {
			return result
		}
	}
	return m.writer.Answer(script.Command, &o.Call, o.err)
}

// commit commits a command or a transaction.
func (m *Machine) commit(e *core.Entry) {
	m.observers.Observe(e, m.writer, m.space)
	m.space.Commit()
	m.sweeper.findExpiry()
	m.effects.Commit()
	m.writer.Release()
}

// seedOf returns the seed of the random numbers of a command.
func seedOf(e *core.Entry, salt uint64) uint64 {
	return (uint64(e.Index)+salt<<48)*0x9e3779b97f4a7c15 ^ uint64(e.Term)<<32 ^ uint64(e.Time)
}

// reloadBroken replaces the writer if it is broken.
func (m *Machine) reloadBroken(index core.Index) error {
	if !m.writer.Broken() {
		return nil
	}
	writer, err := m.installed.Load().NewInterpreter()
	if err != nil {
		return fmt.Errorf("load the script anew at index %d: %w", index, err)
	}
	writer.Counter, m.writer = m.writer.Counter, writer // the entry may have further calls
	return nil
}

// Query answers from the current state; see core.StateMachine.
func (m *Machine) Query(request []byte) core.Result {
	name, a, _ := reserved(request)
	usesWriter := name == names.Route || name == byname.Name // so that Spent has their cost
	if q := reservedCalls[name].query; q != nil && !usesWriter {
		return q.answer(m.liveView(), a)
	}
	var result core.Result
	m.writer.Clock = queryClock(&m.last, m.wall, 0)
	if name == names.Route {
		result = queryRoute(m.writer, m.live, a.Call())
	} else {
		result = m.installed.Load().Query(m.writer, m.live, request, m.caller())
	}
	m.spent = m.writer.Used()
	m.writer.FlushCounts()
	if m.writer.Broken() {
		if writer, err := m.installed.Load().NewInterpreter(); err == nil { // as it did before
			m.writer = writer
		}
	}
	return result
}

// Invariant runs the invariant of the script on the current state. It returns nil if the invariant
// holds or the script has none. An invariant that returns false does not hold.
func (m *Machine) Invariant() *core.Failure { return invariantOf(m.writer, m.live) }

// Spent returns the steps and the bytes of memory that the last command, or query outside a View,
// used.
func (m *Machine) Spent() (steps, bytes int64) { return m.spent.Steps, m.spent.Bytes }
