package replicas

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/timekeeper"
)

// Replica is what the server keeps for one group of its node. It has three stages: MakeMachine,
// while the node opens the group; connect, once the group is open; and start.
type Replica struct {
	node    core.NodeID
	id      core.GroupID
	name    string      // of the machine; empty: core.DefaultMachine
	disk    core.DiskID // the disk that it votes with; zero: the data directory's
	history func() core.History
	log     *slog.Logger

	// Set by MakeMachine.
	made        core.StateMachine
	contract    *session.Contract
	script      Script
	description descriptions
	lostKeys    lostKeys
	resumption  resumption
	long        longCommands
	output      scriptOutput
	keeper      *timekeeper.Keeper  // nil: the machine has no timers
	calls       *outbox.Runner      // nil: the machine is not a script
	stats       *scripting.Recorder // likewise
	replayed    core.Index          // the last entry that the log had then

	// Set by connect.
	access  func() *access.State
	service core.Service // takes real group ids

	wasBusy   bool   // at the last sample; only for the goroutine of WatchCommands
	stopCalls func() // nil: calls are not being sent

	isOpen   atomic.Bool            // connect has returned, and the group is not being deleted
	isBehind atomic.Bool            // created by this incarnation, and not caught up yet
	leads    atomic.Bool            // as the follower saw last; up to date only during a move
	trouble  atomic.Pointer[string] // why it is not open; nil: it is being opened
	damage   atomic.Pointer[string] // why the node has closed it; nil: none was found

	lacksSnapshot atomic.Bool // the damage is in its snapshot
}

// ID returns the id of the group.
func (r *Replica) ID() core.GroupID { return r.id }

// Name returns the name of the machine; empty: core.DefaultMachine.
func (r *Replica) Name() string { return r.name }

// Disk returns the disk that the replica votes with; zero: the data directory's.
func (r *Replica) Disk() core.DiskID { return r.disk }

// Log returns a log that names the machine.
func (r *Replica) Log() *slog.Logger { return r.log }

// Machine returns the state machine, once the node has opened the group.
func (r *Replica) Machine() core.StateMachine { return r.made }

// Contract returns the optional interfaces of the machine. It is empty if there is no machine, and
// for a nil r.
func (r *Replica) Contract() *session.Contract {
	if r == nil || r.contract == nil {
		return session.ContractOf(nil)
	}
	return r.contract
}

// IsScripted reports whether the machine is the Lua machine, or embeds it.
func (r *Replica) IsScripted() bool { return r.script.Local != nil }

// Service returns the service of an open replica. Its requests and its status have the real id of
// the group.
func (r *Replica) Service() core.Service { return r.service }

// Access returns the users or the floor of an open replica.
func (r *Replica) Access() *access.State { return r.access() }

// Describe implements core.Describer.
func (r *Replica) Describe() core.Description { return r.description.Describe() }

// IsReady reports whether the machine takes requests, as it does once it has a script.
func (r *Replica) IsReady() bool {
	m := r.Contract().Readier
	return m == nil || m.Ready()
}

// IsOpen reports whether the replica is connected, and not being deleted.
func (r *Replica) IsOpen() bool { return r.isOpen.Load() }

// IsBehind reports whether the replica is new, and SetCaughtUp has not been called.
func (r *Replica) IsBehind() bool { return r.isBehind.Load() }

// SetCaughtUp lets the node's clients use a new replica.
func (r *Replica) SetCaughtUp() { r.isBehind.Store(false) }

// SetLeads records whether the replica leads its group, for Serves.
func (r *Replica) SetLeads(leads bool) { r.leads.Store(leads) }

// Serves reports whether the clients of this node use this replica of g. While it joins or
// leaves they only do if it leads: a leader drops requests forwarded by a non-member.
func (r *Replica) Serves(g *directory.Group) bool {
	isWanted := slices.Contains(g.Replicas, r.node)
	if g.From != nil && isWanted != slices.Contains(g.From, r.node) {
		return r.leads.Load()
	}
	return isWanted && !r.isBehind.Load()
}

// AddStatus adds what is known of the machine to a status that has only the group of the replica.
func (r *Replica) AddStatus(s *core.NodeStatus) {
	s.LongCommands, s.LostKeys = r.long.status(time.Now()), r.lostKeys.status(r.made)
	if m, ok := r.made.(*scripting.Machine); ok {
		s.StoppedConversions, s.Crashing = m.StoppedConversions(), r.crashing(s.Groups)
		s.WaitingConversions = r.waitingConversions(m)
		s.Timers, s.ScriptWebhooks, s.HasRoutes = m.TimerStatus(), m.Webhooks(), m.HasRoutes()
		s.TimeZones, s.HasPublicCommands = m.TimeZones(), m.HasPublicCommands()
	}
	if r.id != core.DefaultGroup {
		s.History = new(r.history())
	}
	if r.calls != nil {
		s.Services = r.calls.Status(r.history())
	}
	for i := range s.Groups {
		g := &s.Groups[i]
		if m := r.Contract().Sized; m != nil {
			g.Size, g.MaxSize = m.Size()
		}
		if m := r.Contract().Events; m != nil {
			g.EventBytes = m.EventBytes()
		}
		g.Installed = r.script.installed()
		g.Name = r.name
		if !r.IsReady() && g.Leader != 0 && g.Unready == "" {
			g.UnreadyCause, g.Unready = core.UnreadyNoScript, awaitsScript
		}
	}
}

// awaitsScript is the text of core.UnreadyNoScript.
const awaitsScript = "no script is installed yet"
