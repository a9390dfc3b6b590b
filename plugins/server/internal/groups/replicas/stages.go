package replicas

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/guard"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/timekeeper"
)

// Add adds a replica that is not open yet. The node's clients do not use one that is behind.
func (s *Set) Add(record nodedir.Replica, isBehind bool) *Replica {
	r := &Replica{
		node: s.config.Node, id: record.Group, name: record.Name, disk: record.Disk,
		history: func() core.History { return record.History },
		log:     s.config.Log.With("machine", record.Name),
	}
	r.isBehind.Store(isBehind)
	s.others.add(r)
	return r
}

// Opened takes the result of node.Node.Open for a replica that was added after Start. It connects
// and starts the replica, or keeps the error for Holding.
func (s *Set) Opened(r *Replica, err error) {
	if err != nil {
		r.trouble.Store(new(err.Error()))
		return
	}
	s.connect(r)
	s.start(r)
}

// BeginDelete stops the replica of a group, if there is one, before node.Node.Delete.
func (s *Set) BeginDelete(g core.GroupID) {
	if r := s.others.get(g); r != nil {
		r.trouble.Store(new("it is being deleted"))
		r.isOpen.Store(false)
		r.stop()
	}
}

// EndDelete forgets the replica of a group, after node.Node.Delete.
func (s *Set) EndDelete(g core.GroupID) {
	s.others.remove(g)
	s.config.Meter(g, nil)
}

// MakeMachine implements node.Config.Machine.
func (s *Set) MakeMachine(g core.GroupID) (m core.StateMachine, err error) {
	r := s.first
	if g == core.DefaultGroup {
		m, err = s.config.OpenDefault()
	} else if r = s.others.get(g); r == nil {
		err = fmt.Errorf("internal error: the node has no record of group %d", g)
	} else {
		m, err = EmptyMachine(g)
	}
	if err != nil {
		return nil, err
	}
	if s.config.Prepare != nil {
		s.config.Prepare(m)
	}
	c := session.ContractOf(m)
	r.made, r.contract, r.script = m, c, ScriptOf(m)
	d := &r.description
	d.machine, d.named, d.script = c.Describer, c.Stringer, r.script
	if timed := c.Timers; timed != nil {
		r.keeper = timekeeper.New(g, timed)
		r.keeper.PaceBy(func(bytes int64) bool { return s.config.HasDiskToConvert(g, bytes) })
	}
	if lua, ok := m.(*scripting.Machine); ok {
		if s.config.AllowSameVersion {
			lua.AllowSameVersion()
		}
		if charge := s.config.Charge; charge != nil {
			lua.ReportCosts(func(user string, steps int64, bytes int) { charge(g, user, steps, bytes) })
		}
		r.lostKeys.watch(lua, r.log)
		r.output.replica, r.output.lines = r, s.output
		lua.UsePrinter(&r.output)
		lua.OnFailedTimer(r.output.failedTimer)
		if s.config.Printer != nil {
			lua.UsePrinter(s.config.Printer)
		}
		if err := r.record(lua, s.config.Store); err != nil {
			return nil, errors.Join(err, m.Close())
		}
		if g != core.DefaultGroup {
			s.config.Meter(g, lua)
		}
		r.calls = outbox.NewRunner(g, r.name, lua, s.config.Services)
		r.calls.UseLog(r.log)
	}
	return m, nil
}

// noScript is the local script of a machine of the directory. It never runs.
const noScript = `return { name = "none", version = 1, commands = { none = function() end } }`

// EmptyMachine returns a Lua machine that gets its script from the log of a group.
func EmptyMachine(g core.GroupID) (*scripting.Machine, error) {
	local := scripting.Source{Name: "none.lua", Text: []byte(noScript)}
	m, err := scripting.NewEmpty(local, scripting.Config{})
	if err != nil {
		return nil, err
	}
	m.UseGroup(g)
	m.UseClock(func() int64 { return time.Now().UnixNano() })
	return m, nil
}

// ServicesOf returns the services that the script of a machine calls.
func ServicesOf(m core.StateMachine) []string {
	var o scripting.Outbox
	if lua, ok := m.(*scripting.Machine); ok {
		o, _ = lua.Outbox()
	}
	return o.Services
}

// WebhooksOf returns the webhooks that the script of a machine receives.
func WebhooksOf(m core.StateMachine) []string {
	if lua, ok := m.(*scripting.Machine); ok {
		return lua.Webhooks()
	}
	return nil
}

// LibrariesOf returns the libraries that a new replica of a machine may need.
func LibrariesOf(m core.StateMachine) []core.LibraryStatus {
	if lua, ok := m.(*scripting.Machine); ok {
		return lua.Libraries()
	}
	return nil
}

// connect builds the layers between the router and the node for a group that is open.
func (s *Set) connect(r *Replica) {
	d := &dispatcher{node: OfGroup(s.node, r.id), log: s.logs.Answer, backup: s.backups.Answer}
	d.status = func() core.NodeStatus { return s.config.Status(r) }
	d.isReady = r.IsReady
	if r.stats != nil {
		d.reports = func(q core.Request) core.Request { return s.reports.intercept(r, q) }
	}
	if m := r.Contract().Expiring; m != nil {
		d.node = timekeeper.NewPunctual(d.node, r.id, m, s.config.Clock)
	}
	if r.Contract().Namer == nil { // it knows no reserved calls
		d.node = described{d.node, r.Contract()}
	}
	if r.access, r.service = s.node.Access(r.id), d; r.access == nil {
		return // the node has closed it as damaged
	}
	if r.id != core.DefaultGroup {
		r.service = deletable{guard.Floored(d, r.access), r, &s.pools}
	}
	r.isOpen.Store(true)
	if r.damage.Load() != nil { // Damaged may run at any time
		r.isOpen.Store(false)
	}
}

// start fires the timers of a replica and sends its calls, until stop is called.
func (s *Set) start(r *Replica) {
	if r.keeper != nil {
		r.keeper.Start(s.node, s.config.Clock)
	}
	if r.calls != nil {
		r.stopCalls = r.calls.Start(s.trusted, func() (core.GroupStatus, core.History) {
			return s.config.Cluster.Group(r.id), r.history()
		})
	}
}

// stop ends the goroutines of a replica, and waits for them.
func (r *Replica) stop() {
	if r.stopCalls != nil {
		r.stopCalls()
		r.stopCalls = nil
	}
	if r.keeper != nil {
		r.keeper.Close()
	}
}
