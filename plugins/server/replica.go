package server

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/internal/outbox"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/guard"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/timekeeper"
)

// replica is what the server keeps for one group of its node. It has three stages: makeMachine,
// while the node opens the group; connect, once the group is open; and start.
type replica struct {
	id      core.GroupID
	name    string      // of the machine; empty: core.DefaultMachine
	disk    core.DiskID // the disk that it votes with; zero: the data directory's
	history func() core.History
	log     *slog.Logger

	// Set by makeMachine.
	made        core.StateMachine
	description descriptions
	lostKeys    lostKeys
	long        longCommands
	output      scriptOutput
	keeper      *timekeeper.Keeper // nil: the machine has no timers
	calls       *outbox.Runner     // nil: the machine is not a script

	// Set by connect.
	access  func() *access.State
	service core.Service // takes real group ids

	wasBusy   bool   // at the last sample; only for the goroutine of watchCommands
	stopCalls func() // nil: calls are not being sent

	isOpen   atomic.Bool            // connect has returned, and the group is not being deleted
	isBehind atomic.Bool            // created by this incarnation, and not caught up yet
	leads    atomic.Bool            // as the follower saw last; up to date only during a move
	trouble  atomic.Pointer[string] // why it is not open; nil: it is being opened
}

// replicaTable holds the replicas of groups other than core.DefaultGroup, including those that are
// being opened. Its methods may be called from several goroutines, and do not block.
type replicaTable struct{ byID sync.Map }

func (t *replicaTable) get(g core.GroupID) *replica {
	found, _ := t.byID.Load(g)
	r, _ := found.(*replica)
	return r
}

func (t *replicaTable) add(r *replica)        { t.byID.Store(r.id, r) }
func (t *replicaTable) remove(g core.GroupID) { t.byID.Delete(g) }

// all yields the replicas in no order.
func (t *replicaTable) all(yield func(*replica) bool) {
	t.byID.Range(func(_, r any) bool { return yield(r.(*replica)) })
}

// replicaOf returns the open replica of a group, or nil.
func (p *parts) replicaOf(g core.GroupID) *replica {
	if g == core.DefaultGroup {
		return p.first
	}
	if r := p.replicas.get(g); r != nil && r.isOpen.Load() {
		return r
	}
	return nil
}

// openReplicas returns the open replicas of groups other than core.DefaultGroup, ascending.
func (p *parts) openReplicas() (list []*replica) {
	for r := range p.replicas.all {
		if r.isOpen.Load() {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, func(a, b *replica) int { return cmp.Compare(a.id, b.id) })
	return list
}

// makeMachine implements node.Config.Machine.
func (p *parts) makeMachine(g core.GroupID) (m core.StateMachine, err error) {
	r := p.first
	if g == core.DefaultGroup {
		m, err = plugins.OpenMachine(p.Machine.Name, p.env(), p.Machine.Options)
	} else if r = p.replicas.get(g); r == nil {
		err = fmt.Errorf("the node has no record of group %d", g)
	} else {
		m, err = emptyMachine(g)
	}
	if err != nil {
		return nil, err
	}
	r.made, r.description.machine = m, m
	if timed, ok := m.(timekeeper.Machine); ok {
		r.keeper = timekeeper.New(g, timed)
	}
	if lua, ok := m.(*scripting.Machine); ok {
		if p.AllowSameVersion {
			lua.AllowSameVersion()
		}
		r.lostKeys.watch(lua, r.log)
		r.output.replica, r.output.lines = r, p.output
		lua.UsePrinter(&r.output)
		p.Development.watch(lua)
		p.meter(g, lua)
		r.calls = outbox.NewRunner(g, lua, p.services)
	}
	return m, nil
}

// noScript is the local script of a machine of the directory. It never runs.
const noScript = `return { name = "none", version = 1, commands = { none = function() end } }`

// emptyMachine returns a Lua machine that gets its script from the log of a group.
func emptyMachine(g core.GroupID) (*scripting.Machine, error) {
	local := scripting.Source{Name: "none.lua", Text: []byte(noScript)}
	m, err := scripting.NewEmpty(local, scripting.Config{})
	if err != nil {
		return nil, err
	}
	m.UseGroup(g)
	m.UseClock(func() int64 { return time.Now().UnixNano() })
	return m, nil
}

// connect builds the layers between the router and the node for a group that is open.
func (p *parts) connect(r *replica) {
	d := &dispatcher{node: groupService{p.node, r.id}, log: p.logs.Answer, backup: p.answerBackup}
	d.status = func() core.NodeStatus { return p.status(r) }
	d.machine, _ = r.made.(readier)
	if m, ok := r.made.(timekeeper.Expiring); ok {
		d.node = timekeeper.NewPunctual(d.node, r.id, m, p.clock())
	}
	if _, knowsReserved := r.made.(guard.Namer); !knowsReserved {
		d.node = described{d.node, r.made}
	}
	r.access, r.service = p.node.Access(r.id), d
	if r.id != core.DefaultGroup {
		r.service = deletable{guard.Floored(d, r.access), r, &p.pools}
	}
	r.isOpen.Store(true)
}

// start fires the timers of a replica and sends its calls, until stop is called.
func (p *parts) start(r *replica) {
	if r.keeper != nil {
		r.keeper.Start(p.node, p.clock())
	}
	if r.calls != nil {
		r.stopCalls = r.calls.Start(p.guard.Trusted(),
			func() (core.GroupStatus, core.History) { return p.cluster.Group(r.id), r.history() })
	}
}

// stop ends the goroutines of a replica, and waits for them.
func (r *replica) stop() {
	if r.stopCalls != nil {
		r.stopCalls()
		r.stopCalls = nil
	}
	if r.keeper != nil {
		r.keeper.Close()
	}
}
