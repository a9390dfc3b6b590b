// Package reconcile makes the replicas of a node, and the groups that it leads, follow the
// directory (core/directory). Every node runs one Reconciler, which has three parts:
//
//	replicas.go     creates and deletes the replicas of this node
//	leader.go       for each group that it leads: level, script, floor, members, leadership, report
//	coordinator.go  while it leads core.DefaultGroup: nodes that are down, moves, failed creations
//
// The last also begins the moves (starts.go), finds those that cannot end (stalls.go), and moves
// replicas off silent nodes (heal.go, silent.go). Between two sweeps, and while no node is down, a
// Step looks only at the groups that have changed or have something to do.
//
// A Reconciler is deterministic, and has no goroutine or clock: nodes and the simulator run the
// same code. Each step may be repeated, and the directory or the group refuses one that is
// outdated.
package reconcile

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
)

// Times, in nanoseconds.
const (
	// Period is the longest time that should pass between two calls of Step while the directory is
	// enabled. Calling it after each done function makes moves faster.
	Period core.Instant = 50e6

	retryTime    core.Instant = 100e6 // before a request is repeated
	failTime     core.Instant = 2e9   // before an operation on the disk is repeated
	askTime      core.Instant = 1e9   // before the leader of a group on other nodes is asked again
	factsTime    core.Instant = 2e9   // for which the facts about the nodes are used
	sweepTime    core.Instant = 5e9   // between two checks of the settled groups
	downTime     core.Instant = 3e9   // of silence, after which a node is down
	transferTime core.Instant = 30e9  // before the wanted leader is asked again to take over
)

// Host is the node of a Reconciler. Each done function is called once, on the goroutine of Step,
// during the call or between two Steps.
type Host interface {
	// Directory returns the copy of this node, and History the history of the cluster.
	Directory() *directory.Directory
	History() core.HistoryID
	// Status returns the status of a group, if it is open. Floor returns its applied floor, or zero.
	Status(g core.GroupID) (core.GroupStatus, bool)
	Floor(g core.GroupID) access.Floor

	// Submit passes a request to core/node, below the guard and the relay.
	Submit(r core.Request, done func(core.Reply))

	// AskLeader gets the status of a group from its leader, on whichever node; zero: none answers.
	AskLeader(g core.GroupID, done func(core.GroupStatus))
	// AskNodes gets what the nodes have, and what the machines need.
	AskNodes(done func(placement.Facts))

	// Save makes the records durable, all or none. It must not keep the slice.
	Save(records []Record) error
	// IsStored reports whether the store has a group. After an error it returns true.
	IsStored(g core.GroupID) bool
	// Seed returns the state that was prepared for a group without Seed.Install. Its body is durable
	// among the snapshots of the group; the membership is ignored.
	Seed(g core.GroupID) (core.SnapshotMeta, error)
	// Open and Delete are those of node.Node. The disk of the replica is Record.Disk. Open
	// may instead remove the data of a damaged replica, if a majority has them.
	Open(r Record, first *core.SnapshotMeta, done func(error))
	Delete(g core.GroupID, done func(error))

	// Random returns 64 random bits.
	Random() uint64
}

// Config describes the node.
type Config struct {
	Node    core.NodeID
	Zone    string
	Disk    core.DiskID // of the data directory
	Records []Record    // as last saved; the node has opened those that its store has
	Log     *slog.Logger

	// ReplaceAfter is the silence after which the replicas of a node move; not positive: never.
	ReplaceAfter core.Instant

	// WasDropped reports whether the old cluster dropped an unrestored machine after the backup that
	// lists it. It may be nil.
	WasDropped func(machine string) bool
}

// Reconciler is used by one goroutine.
type Reconciler struct {
	host    Host
	config  Config
	records []Record // ascending by group
	now     core.Instant

	isCurrent bool                 // the copy has been up to date at least once since startup
	history   core.HistoryID       // of the cluster at that time
	directory *directory.Directory // the newest copy
	active    []*directory.Group   // in it, those with something to do for this node
	unfloored []*directory.Group   // in it, those whose replica on this node lacks the floor
	unsettled []*directory.Group   // in it, those that are being created, move, or lack a replica
	lagging   []core.GroupID       // those whose replica on this node is below level
	sweepAt   core.Instant
	level     core.FeatureLevel // of the cluster, committed; zero: not known yet

	tasks     map[task]core.Instant         // when each may run again; never, while it runs
	installed map[core.GroupID]bool         // groups that are Creating, and known to have their script
	limited   map[core.GroupID]bool         // likewise, their size limit
	refusals  map[task]string               // the last one that was logged
	advanced  map[core.GroupID]core.Instant // when each move was last known to advance

	term    core.Term                    // of core.DefaultGroup, in which silent was observed
	silent  map[core.NodeID]core.Instant // since when each node has not answered this leader
	healing healing

	facts    placement.Facts
	factsEnd core.Instant       // from when they are too old
	starts   *placement.Starts  // for those facts; nil: not made yet
	proposed []proposal         // placements that the copy does not show yet
	traffic  []*directory.Group // movingGroups in this Step; nil: not made yet

	edits  []edit           // of the records, which the end of the Step saves
	status core.GroupStatus // the last that this Step has read
}

// task identifies an operation; only one per task runs at a time.
type task struct {
	kind  taskKind
	group core.GroupID
	node  core.NodeID
}

type taskKind uint8

const (
	catchingUp taskKind = iota
	announcing
	tending
	leading
	preferring
	swapping
	coordinating
	asking
)

// never is later than any instant.
const never core.Instant = 1<<63 - 1

// New returns the Reconciler of a node that has started.
func New(h Host, c Config) *Reconciler {
	return &Reconciler{
		host: h, config: c, records: slices.Clone(c.Records), directory: new(directory.Directory),
		tasks: map[task]core.Instant{}, installed: map[core.GroupID]bool{},
		limited: map[core.GroupID]bool{}, advanced: map[core.GroupID]core.Instant{},
		silent: map[core.NodeID]core.Instant{}, refusals: map[task]string{},
	}
}

// Step starts the operations that are due.
func (r *Reconciler) Step(now core.Instant) {
	r.now, r.status = now, core.GroupStatus{}
	if !r.host.Directory().IsEnabled() || !r.catchUp() {
		return
	}
	d := r.host.Directory()
	if d.Index < r.directory.Index || r.host.History() == 0 { // a resync has set the copy back
		return
	}
	r.history = cmp.Or(r.history, r.host.History())
	r.followLevel()
	isSweep := now >= r.sweepAt || d.Floor != r.directory.Floor
	if d != r.directory || isSweep {
		r.follow(d, isSweep)
		r.unmark()
	}
	r.announce()
	for _, g := range r.active {
		r.tend(g)
		r.lead(g)
	}
	r.raiseFloors()
	r.raiseLevels()
	if isSweep {
		r.sweep()
	}
	r.saveEdits()
	if r.isServed() {
		r.coordinate()
	}
}

// catchUp reports whether the copy of the directory has been up to date since the start. A node
// that replays its log would otherwise act on placements that it has left behind.
func (r *Reconciler) catchUp() bool {
	if !r.isCurrent {
		query := core.Request{
			Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Linearizable,
			User: access.NodeUser,
		}
		r.submit(task{kind: catchingUp}, query, func(reply core.Reply) { r.isCurrent = reply.Err == nil })
	}
	return r.isCurrent
}

// follow takes a copy of the directory, and selects the groups that every Step looks at. Unless it
// is to check all groups, it checks those that have changed or were selected.
func (r *Reconciler) follow(d *directory.Directory, checksAll bool) {
	before, groups := r.directory, d.Groups
	hasSameNodes := slices.Equal(before.Nodes, d.Nodes)
	if !hasSameNodes || len(d.Plan) > len(before.Plan) {
		r.starts = nil
	}
	if hasSameNodes && !checksAll {
		groups = changed(before.Groups, d.Groups)
		for _, g := range slices.Concat(r.active, r.unfloored, r.unsettled) {
			if d.Group(g.ID) == g {
				groups = append(groups, g)
			}
		}
		slices.SortFunc(groups, byID)
		groups = slices.Compact(groups)
	}
	r.directory, r.active, r.unfloored, r.unsettled = d, nil, nil, nil
	for _, g := range groups {
		_, isRemoved := g.Removal(r.config.Node)
		holds := slices.Contains(g.Holders, r.config.Node)
		_, hasRecord := r.recordAt(g.ID)
		if isRemoved || hasRecord && !holds || holds && (g.Settled != g.Epoch || !r.hasData(g.ID)) {
			r.active = append(r.active, g)
		} else if holds && !r.hasFloor(g) {
			r.unfloored = append(r.unfloored, g)
		}
		if g.State != directory.Dropped &&
			(g.Settled != g.Epoch || d.HasLost(g.Replicas) || placement.Grows(d, g)) {
			r.unsettled = append(r.unsettled, g)
			r.noteMove(before.Group(g.ID), g)
		}
	}
}

// changed returns the groups of a directory that an earlier one lacks. Both share the others.
func changed(before, now []*directory.Group) (list []*directory.Group) {
	for _, g := range now {
		for len(before) > 0 && before[0] != g && before[0].ID <= g.ID {
			before = before[1:]
		}
		if len(before) > 0 && before[0] == g {
			before = before[1:]
		} else {
			list = append(list, g)
		}
	}
	return list
}

// sweep looks at the groups of all replicas, and forgets what has expired.
func (r *Reconciler) sweep() {
	r.sweepAt, r.lagging = r.now+sweepTime, nil
	for _, record := range slices.Clone(r.records) {
		if g := r.directory.Group(record.Group); g != nil {
			r.tend(g)
			r.lead(g)
			r.noteLevel(g)
		} else {
			r.deleteDropped(record)
		}
	}
	for t, at := range r.tasks {
		if at <= r.now {
			delete(r.tasks, t)
		}
	}
	for t := range r.refusals {
		if t.group != 0 && r.directory.Group(t.group) == nil {
			delete(r.refusals, t)
		}
	}
	for id := range r.installed {
		if g := r.directory.Group(id); g == nil || g.State != directory.Creating {
			delete(r.installed, id)
			delete(r.limited, id)
		}
	}
}

// announce records this node in the directory.
func (r *Reconciler) announce() {
	c := &r.config
	if n, _ := r.directory.Node(c.Node); n.Disk == c.Disk && n.Zone == c.Zone {
		return
	}
	s, _ := r.host.Status(core.DefaultGroup)
	if _, isMember := member(&s, c.Node); isMember && s.Role != "removed" {
		r.change(task{kind: announcing},
			directory.Change{Op: directory.OpAnnounce, Node: c.Node, Zone: c.Zone, Disk: c.Disk})
	}
}

// statusOf is Host.Status. The parts of a Step that look at a group in turn share one call.
func (r *Reconciler) statusOf(g core.GroupID) (core.GroupStatus, bool) {
	if r.status.Group != g {
		r.status, _ = r.host.Status(g)
	}
	return r.status, r.status.Group == g
}

// isDue reports whether a task may begin.
func (r *Reconciler) isDue(t task) bool { return r.tasks[t] <= r.now }

// submit submits a request if its task is due. done may be nil.
func (r *Reconciler) submit(t task, request core.Request, done func(core.Reply)) {
	if !r.isDue(t) {
		return
	}
	r.tasks[t] = never
	r.host.Submit(request, func(reply core.Reply) {
		// After a change of the directory, the copy of this node may not have it yet.
		r.tasks[t] = r.now
		if !succeeded(reply) || request.Group == core.DefaultGroup {
			r.tasks[t] += retryTime
		}
		r.logRefusal(t, reply)
		if done != nil {
			done(reply)
		}
	})
}

// logRefusal logs a refusal that may last, unless it repeats the previous one of its task.
func (r *Reconciler) logRefusal(t task, reply core.Reply) {
	switch f := reply.Result.Failure; {
	case succeeded(reply):
		delete(r.refusals, t)
	case t.kind == swapping && f != nil && f.Code == directory.CodeInvalid: // not caught up yet
	case f != nil && (f.Code == directory.CodeInvalid || f.Code == codeUnsafe) &&
		r.refusals[t] != f.Message:
		r.refusals[t] = f.Message
		r.config.Log.Warn("an automatic change to a machine's replicas was refused; the node retries",
			"group", t.group, "err", f)
	}
}

// strictOps are the operations that directory.Change.Strict affects.
var strictOps = []directory.Op{
	directory.OpCreate, directory.OpPlace, directory.OpResize, directory.OpMove, directory.OpPlan,
}

// change proposes a change of the directory if its task is due.
func (r *Reconciler) change(t task, c directory.Change) {
	if r.isDue(t) {
		c.Strict = slices.Contains(strictOps, c.Op)
		request := stamped(core.DefaultGroup, access.OfDirectory, directory.Encode(c))
		request.Local = t.kind == coordinating
		r.submit(t, request, nil)
	}
}

// askLeader passes the status of a group at its leader to done, unless it has asked recently.
func (r *Reconciler) askLeader(g core.GroupID, done func(*core.GroupStatus)) {
	if t := (task{kind: asking, group: g}); r.isDue(t) {
		r.tasks[t] = never
		r.host.AskLeader(g, func(s core.GroupStatus) {
			r.tasks[t] = r.now + askTime
			done(&s)
		})
	}
}

// hasFacts reports whether the facts are recent. If not, it asks for new ones.
func (r *Reconciler) hasFacts() bool {
	if t := (task{kind: asking}); r.now >= r.factsEnd && r.isDue(t) {
		r.tasks[t] = never
		r.host.AskNodes(func(f placement.Facts) {
			r.tasks[t], r.facts, r.factsEnd, r.starts = r.now, f, r.now+factsTime, nil
		})
	}
	return r.now < r.factsEnd
}

// stamped returns the request for an entry of the node itself.
func stamped(g core.GroupID, of access.Content, content []byte) core.Request {
	stamp := access.Stamp{Content: of, User: access.NodeUser}
	return core.Request{
		Group: g, Kind: core.RequestStamped, Local: true, Data: append(stamp.Append(nil), content...),
	}
}

func succeeded(r core.Reply) bool { return r.Err == nil && r.Result.Failure == nil }

func member(s *core.GroupStatus, id core.NodeID) (core.MemberStatus, bool) {
	for _, m := range s.Members {
		if m.ID == id {
			return m, true
		}
	}
	return core.MemberStatus{}, false
}
