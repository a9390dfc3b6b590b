package scripting

import (
	"cmp"
	"crypto/sha256"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/deferred"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/internal/upkeep"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
)

// ScriptError is why a script was refused; every error of New is one.
type ScriptError = bundle.ScriptError

// Config configures a Machine.
type Config struct {
	Readers int // idle interpreters kept for queries on views; default: one per processor

	// Language is the language version in which New runs the script. It must be the same on all nodes
	// of a group. Default: OldestLanguage, which every release supports.
	Language uint32

	// Seed gives random numbers their first key in a machine that New makes. It must be the same on
	// all nodes of a group. Default: none, and draws fail until the command of EncodeSeed is applied.
	Seed Seed
}

// Machine is a core.StateMachine, a core.Reader and a core.Itemizer that runs a script.
type Machine struct {
	// No type of another package is embedded, because its exported members would become public.
	state     current.State
	footprint current.Footprint
	zoneUse

	// Each part owns the state of one concern, and has no pointer to the Machine. Apply is the only
	// writer of all. withoutScript connects them.
	sweeper upkeep.Sweeper
	timers  deferred.Timers
	bulk    upkeep.Bulk
	outside deferred.Outside
	builder upkeep.Builder
	growth  current.Growth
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

	arguments requests.Arguments // of the current reserved command
	batches   requests.BatchRun
	wrapped   opened       // the current call within a batch or a route
	wall      func() int64 // see UseClock

	users []string // the users of the entries in ApplyAs; else nil
	user  string   // the user of the current call

	allClaims []string // the claims for each of users; nil: none
	claims    string   // the claims of user, if user is not empty

	meter     *Meter // nil: none
	executing current.Executing

	onOwnCall func(command string) // may be nil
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
	src = BuiltInFor(src, c.Language)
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
	takeover.BeginOutbox(s, space, 0)
	if c.Seed != (Seed{}) {
		script.Reseed(space, c.Seed[:])
	}
	space.Commit()
	m.activate(first.InstallAt(0, nil), s, space)
	if err := m.timers.Adopt(0, nil); err != nil {
		return nil, bundle.Explain(src.Name, src.Text, err)
	}
	m.outside.PublishOutbox()
	m.footprint.PublishSize()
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
		for _, language := range []uint32{NewestLanguage - 1, OldestLanguage} {
			if loaded == nil {
				loaded, _, _ = loadLocal(local, language, 1)
			}
		}
		if loaded == nil {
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
	m := &Machine{state: current.New(), config: c, local: local}
	m.footprint = current.NewFootprint(&m.state)
	m.sweeper = upkeep.NewSweeper(&m.state, &m.observers, &m.executing)
	m.bulk = upkeep.NewBulk(&m.state, &m.observers, &m.sweeper)
	m.outside = deferred.NewOutside(&m.state, m.executeCallback)
	m.timers = deferred.NewTimers(&m.state, &m.outside, m.executeOwn, m.reloadBroken, &m.spent)
	m.builder = upkeep.NewBuilder(&m.state, &m.observers, &m.executing, m.outside.FindOutbox)
	m.earlier = sync.OnceValue(func() [][sha256.Size]byte {
		return builtInOf(m.localAs.Name, local).earlierHashes()
	})
	return m
}

// activate runs another script from now on, on a space with its collections.
func (m *Machine) activate(next *installed.Script, s *script.Script, space *state.Space) {
	if was := m.installed.Load(); was != nil {
		m.state.Writer.FlushCounts()
		next.Inherit(was, s)
	} else {
		next.Open = openRegistered
	}
	m.growth.Forget()
	m.state.ForgetNeededRoom()
	m.timers.ForgetLost()
	if was := m.installed.Swap(next); was != nil {
		was.Close()
	}
	m.state.Activate(s, space)
	m.guard.End() // its step was planned for another script
	m.hookCommits()
	m.state.Effects.UseLargeLimits(s.Rules.LargeValues)
	m.sweeper.FindExpiry()
	m.outside.FindOutbox()
	m.builder.FindWork()
	m.zoneUse.publish(&m.state, next.Text)
}

// Close releases the interpreters. Views may still be queried.
func (m *Machine) Close() error {
	m.installed.Load().Close()
	return nil
}

// loadLocal loads a script that does not come from a log, with the libraries of this program.
func loadLocal(
	src Source, language uint32, readers int,
) (*installed.Script, *script.Script, error) {
	return installed.Load(src.Name, src.Text, language, readers, installed.LocalLinks(openRegistered))
}

// SetLevel sets the feature level of the group for the following entries. From core.LevelShares on,
// users have shares of the timers and of the outbox; see also core.LevelBounds and
// core.LevelAccounts. It is not in a snapshot; nodes call it.
func (m *Machine) SetLevel(level core.FeatureLevel) {
	m.level = level
	m.state.SetLevel(level)
	if m.outside.PublishWaiting() {
		m.timers.Changed()
	}
}

// UseGroup names the group whose log the machine applies; the default is core.DefaultGroup. Each
// new call stores it, so that no two machines share an idempotency key. It is part of the digest:
// every replica and every replay must name it. UseGroup is called before the machine is used.
func (m *Machine) UseGroup(g core.GroupID) {
	m.group = g
	if g == core.DefaultGroup {
		m.group = 0
	}
}

// Place implements core.Placed.
func (m *Machine) Place(at core.Position) {
	m.last.Position = at
	if r := m.installed.Load().Recorder; r != nil {
		r.Restore(at.Index)
	}
}
