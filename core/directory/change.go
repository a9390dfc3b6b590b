package directory

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// Op is the operation of a Change.
type Op string

// The operations, and the fields of Change that they use.
const (
	OpEnable   Op = "enable"   // none; it comes before all others, and may be repeated
	OpAnnounce Op = "announce" // Node, Zone, Disk
	OpDown     Op = "down"     // Node, Down
	OpForget   Op = "forget"   // Node, which was removed from core.DefaultGroup

	OpCreate Op = "create" // New; with Group, that creation is abandoned for this one
	OpFail   Op = "fail"   // Group, Reason: its creation is abandoned
	OpDrop   Op = "drop"   // Group

	OpPlan   Op = "plan"   // Moves; Node, if that is drained
	OpCancel Op = "cancel" // Node, if that gets replicas again
	OpPlace  Op = "place"  // Group, Epoch (the current one), Replicas, Leader; Skip
	OpResize Op = "resize" // as OpPlace, with more or fewer Replicas; needs feature level 4
	OpMove   Op = "move"   // as OpResize, with any Replicas; needs feature level 7
	OpAccept Op = "accept" // Group, Epoch: it needs no more replicas than Wanted; feature level 5

	OpStall   Op = "stall"   // Group, Epoch, Stalled; needs feature level 4
	OpRelease Op = "release" // Group, Epoch, Node: its replica is not a member; likewise

	OpReport  Op = "report"  // Group, Epoch, Replicas (the committed voters), Floor (of the group)
	OpAdopt   Op = "adopt"   // Group, Epoch, Replicas: the group is ahead of a recovered directory
	OpDeleted Op = "deleted" // Group, Node, Epoch (of the Removal); see also Unmark

	// OpContinue has Group, Epoch, Replicas and History: the group was given these members and that
	// history while all nodes were stopped. It needs core.LevelContinued.
	OpContinue Op = "continue"
)

// Change is a change of a Directory. Only nodes make them. Its JSON form is part of the format of
// the log.
type Change struct {
	Op Op `json:"op"`

	Node core.NodeID `json:"node,omitempty"`
	Zone string      `json:"zone,omitempty"`
	Disk core.DiskID `json:"disk,omitzero"`
	Down bool        `json:"down,omitempty"`

	Group    core.GroupID  `json:"group,omitempty"`
	Epoch    uint64        `json:"epoch,omitempty"`
	Replicas []core.NodeID `json:"replicas,omitempty"`
	Leader   core.NodeID   `json:"leader,omitempty"`
	Floor    core.Index    `json:"floor,omitempty"`
	Reason   string        `json:"reason,omitempty"`

	History core.History `json:"history,omitzero"`

	// New has ID, Name, History, Replicas, Leader, Seed, Replaces, LostKeys, Wanted, WantedLater,
	// Grows, Like, Key and Ancestors.
	New   *Group `json:"new,omitempty"`
	Moves []Move `json:"moves,omitempty"`
	// Skip only removes the group's first move from the plan, because that move has become
	// impossible.
	Skip bool `json:"skip,omitempty"`

	// Wanted is the new Group.Wanted for OpAccept. Any but zero needs core.LevelWantedAgain.
	Wanted int `json:"wanted_replicas,omitempty"`

	// Small is Group.Small for the move that OpPlace, OpResize or OpMove begins.
	Small bool `json:"small,omitempty"`

	Stalled bool `json:"stalled,omitempty"`
	// Strict selects the rules of feature level 4: no creation, repair or resize may choose a
	// node that was drained meanwhile, and only moves that advance hold up a plan.
	Strict bool `json:"strict,omitempty"`
	// Exact selects the rules of feature level 8 for the group that OpDrop or OpReport drops: see
	// Group.MayServe.
	Exact bool `json:"exact,omitempty"`
}

// The codes of failures of a Change and a Request.
const (
	CodeInvalid  = "invalid"
	CodeExists   = "exists"
	CodeNotFound = "not_found"
	CodePending  = "pending"  // another operation must finish first
	CodeOutdated = "outdated" // it was made for an earlier directory
)

// edits holds the operations. Each modifies a copy, which is discarded after a failure.
var edits = map[Op]func(d *Directory, c *Change, e *core.Entry) *core.Failure{
	OpEnable:   func(*Directory, *Change, *core.Entry) *core.Failure { return nil },
	OpAnnounce: (*Directory).announce, OpDown: (*Directory).down, OpForget: (*Directory).forget,
	OpCreate: (*Directory).create, OpFail: (*Directory).fail, OpDrop: (*Directory).drop,
	OpPlan: (*Directory).plan, OpCancel: (*Directory).cancel, OpPlace: (*Directory).place,
	OpReport: (*Directory).report, OpAdopt: (*Directory).adopt, OpDeleted: (*Directory).deleted,
	OpResize: (*Directory).resize, OpMove: (*Directory).resize, OpStall: (*Directory).stall,
	OpRelease: (*Directory).releaseLeftover, OpAccept: accept, OpContinue: continueGroup,
}

// Apply returns the directory after an entry whose data is a Change. On failure it returns d.
func (d *Directory) Apply(e *core.Entry) (*Directory, *core.Failure) {
	var c Change
	if decode(e.Data, &c) != nil || edits[c.Op] == nil {
		return d, refusal(CodeInvalid, "the entry has no valid change of the directory")
	}
	if !d.IsEnabled() && c.Op != OpEnable {
		return d, refusal(CodeNotFound, "the cluster has no other machine than %s", core.DefaultMachine)
	}
	next := d.stored()
	next.Index, next.Nodes = e.Index, slices.Clone(d.Nodes)
	if f := edits[c.Op](next, &c, e); f != nil {
		return d, f
	}
	return next.sealed(), nil
}

// WithFloor returns the directory after a change of access at an index that raises the floor.
func (d *Directory) WithFloor(at core.Index, access bool) *Directory {
	next := d.stored()
	next.Index, next.Floor, next.Access = max(d.Index, at), at, access
	return next.sealed()
}

// set adds or replaces a group. A dropped group without replicas leaves the directory.
func (d *Directory) set(g Group) {
	at, found := d.groupAt(g.ID)
	if found {
		d.groupDigest ^= strictjson.Digest(d.Groups[at])
		d.Groups = slices.Delete(d.Groups, at, at+1)
	}
	if g.State != Dropped || len(g.Removed) > 0 {
		d.groupDigest ^= strictjson.Digest(&g)
		d.Groups = slices.Insert(d.Groups, at, &g)
	}
}

// edited returns a copy of a group that is in one of the states.
func (d *Directory) edited(id core.GroupID, states ...State) (Group, *core.Failure) {
	switch g := d.Group(id); {
	case g == nil:
		return Group{}, refusal(CodeNotFound, "there is no group %d", id)
	case !slices.Contains(states, g.State):
		return Group{}, refusal(CodeOutdated, "machine %s is %s", g.Name, g.State)
	default:
		return *g, nil
	}
}

func refusal(code, format string, args ...any) *core.Failure {
	return &core.Failure{Code: code, Message: fmt.Sprintf(format, args...)}
}

// without returns a new list of the elements that do not match.
func without[T any](list []T, matches func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), matches)
}

// union returns a new list of the nodes in both, ascending.
func union(a []core.NodeID, b ...core.NodeID) []core.NodeID {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
