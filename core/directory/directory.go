package directory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Limits of a Directory. All replicas must use the same values.
const (
	MaxGroups       = 32_768 // including those that are dropped and not yet deleted
	maxCreating     = 64     // groups that are being created
	MaxReplicas     = 7      // of a group
	MaxNodeReplicas = 1024   // on a node, besides that of core.DefaultGroup
	MaxName         = 63     // bytes of the name of a machine or a zone
	maxMoves        = 16_384 // of a plan
	maxFailures     = 64     // that are remembered

	// MaxSmallMoves is the number of Small moves in which a node takes part at a time.
	MaxSmallMoves = 16

	// MaxGroupID is the highest ID of a group: the largest integer that every JSON decoder
	// preserves.
	MaxGroupID core.GroupID = 1<<53 - 1
)

// Directory lists the machines other than core.DefaultMachine. It and its groups are never
// modified: a change makes a copy. The zero value is that of a cluster that has never had such a
// machine. Its JSON form is stable.
type Directory struct {
	Index core.Index `json:"index"` // the entry that last changed it; zero: not enabled

	// Floor is the index of the last change of access that every group has to commit, and Access
	// whether access control is on. See access.Floor.
	Floor  core.Index `json:"floor,omitempty"`
	Access bool       `json:"access,omitempty"`

	Nodes    []Node    `json:"nodes,omitempty"`    // ascending by ID
	Groups   []*Group  `json:"groups,omitempty"`   // ascending by ID
	Plan     []Move    `json:"plan,omitempty"`     // the moves that have not begun, in order
	Planned  int       `json:"planned,omitempty"`  // initial number of moves in the last plan
	Failures []Failure `json:"failures,omitempty"` // failed creations, oldest first

	// Unrestored lists, by name, the machines that the cluster had before it was restored and that
	// are not Ready yet. A restore of all machines still owes exactly these: one that has left the
	// list was restored, and perhaps dropped since, or was given up.
	//
	// Each has the state Unrestored, and the ID, History, Ancestors, Like, Wanted and WantedLater of
	// the old group, so its data is in the backups of that History, which the old cluster made.
	// History.From is the last entry of the state that the restore has chosen; zero: the newest.
	// Replicas has only its length. If a restore knew only the name, History is zero.
	//
	// Machines adds these groups to the ready ones.
	Unrestored []*Group `json:"unrestored,omitempty"`
	// RestoredTo is the time that an offline restore was asked for, in Unix ns, while machines are
	// unrestored; zero: none. It is not part of the state: the node that answers a client adds it.
	RestoredTo int64 `json:"restored_to_ns,omitempty"`

	marks       []*Group // ascending by ID; see unrestored.go
	groupDigest uint64   // the XOR of the digests of the groups and the marks
	digest      uint64
	planText    planText
}

// Node is a member of core.DefaultGroup that has announced itself.
type Node struct {
	ID       core.NodeID `json:"id"`
	Zone     string      `json:"zone,omitempty"`
	Disk     core.DiskID `json:"disk"`               // identifies its data directory
	Down     bool        `json:"down,omitempty"`     // it does not answer the leader of the directory
	Draining bool        `json:"draining,omitempty"` // no replicas are placed on it
}

// State is the state of a Group.
type State string

// The states.
const (
	Creating State = "creating" // it admits no clients yet
	Ready    State = "ready"
	Dropped  State = "dropped" // its replicas are being deleted

	Unrestored State = "unrestored" // only in Directory.Unrestored
)

// Group is a machine and its replicas. Lists of nodes are in ascending order.
type Group struct {
	ID      core.GroupID `json:"id"` // random, never reused
	Name    string       `json:"name"`
	State   State        `json:"state"`
	History core.History `json:"history"` // the history that clients see

	Epoch   uint64 `json:"epoch"`      // increases with each placement
	Settled uint64 `json:"settled"`    // the last epoch that the leader has reported
	Changed int64  `json:"changed_ns"` // Entry.Time of the last placement, or of the drop

	Replicas []core.NodeID `json:"replicas"` // the desired replicas
	Leader   core.NodeID   `json:"leader"`   // the desired leader

	// Wanted is the number of replicas that the machine should have, if it was given fewer; else
	// zero. With WantedLater, the machine was created in a small cluster, and Wanted applies once
	// that has enough nodes. Both need feature level 5. The leader of core.DefaultGroup raises the
	// number to Wanted once there are enough nodes.
	Wanted      int  `json:"wanted_replicas,omitempty"`
	WantedLater bool `json:"wanted_later,omitempty"`
	// Grows has no effect. Stored entries and snapshots have it, so it is part of the state.
	Grows bool `json:"grows,omitempty"`

	// From holds the replicas from before an unsettled move. If the move is Cancelled, the leader
	// reverts to them unless all of Replicas are already voters.
	From      []core.NodeID `json:"from,omitempty"`
	Cancelled bool          `json:"cancelled,omitempty"`

	// Stalled says that the move cannot end now: the group has no leader, or a node that it needs
	// takes no part. It then holds up no other move.
	Stalled bool `json:"stalled,omitempty"`

	// Small says that the move copies so little that it runs beside others. It needs
	// feature level 7, and means nothing without From.
	Small bool `json:"small,omitempty"`

	// GrewFrom is From of a Dropped group that was moving to more replicas. It needs
	// feature level 8.
	GrewFrom []core.NodeID `json:"grew_from,omitempty"`
	// VotersUnknown says that a Dropped group was placed again during its last move, so that any one
	// of its replicas may be a majority. It needs feature level 8.
	VotersUnknown bool `json:"voters_unknown,omitempty"`

	Holders []core.NodeID `json:"holders,omitempty"` // may hold a replica and have no Removal
	Removed []Removal     `json:"removed,omitempty"`

	Seed     *Seed        `json:"seed,omitempty"`     // set while the group is Creating
	Replaces core.GroupID `json:"replaces,omitempty"` // the group to drop when this one becomes Ready

	// First is the group that the creation began with, if that was abandoned for this one.
	First core.GroupID `json:"first,omitempty"`

	// Ancestors are the histories that the machine descends from by restores and recoveries, from
	// History.After backwards. Of more than 16, the first history and the 15 newest are kept. They
	// need feature level 7.
	Ancestors []core.HistoryID `json:"ancestors,omitempty"`

	// LostKeys counts the unexpired idempotency keys of its backup that a restore could not keep.
	LostKeys int `json:"lost_keys,omitempty"`

	// Like is the machine whose script the group was created with, if any. It needs
	// feature level 7.
	Like string `json:"like,omitempty"`
	// Key is a digest of the user and the Request.Key of the Provision that created the machine.
	Key string `json:"key,omitempty"`
}

// Removal tells a node to delete its replica. Unless the group is Dropped, that applies only to a
// replica that was created at Epoch or earlier: a recovery may have set the directory back.
type Removal struct {
	Node  core.NodeID `json:"node"`
	Epoch uint64      `json:"epoch"`
}

// Seed describes the first replica of a group. No other disk may begin the group, nor this one in
// another history of the cluster, where the group may have run already.
type Seed struct {
	Node    core.NodeID    `json:"node"`
	Disk    core.DiskID    `json:"disk"`
	History core.HistoryID `json:"history"`

	// Install is the command that installs the script. If it is empty, the node holds an initial
	// state from a backup.
	Install []byte `json:"install,omitempty"`
	// MaxSize is the size limit that follows Install; zero: none. It needs feature level 4.
	MaxSize int64 `json:"max_size,omitempty"`
	// Services are those that the script of Install calls, from feature level 4 on.
	Services []string `json:"services,omitempty"`
}

// Move replaces one replica of a group, and names the leader. Without From and To it only names
// the leader.
type Move struct {
	Group  core.GroupID `json:"group"`
	From   core.NodeID  `json:"from,omitempty"`
	To     core.NodeID  `json:"to,omitempty"`
	Leader core.NodeID  `json:"leader"`
}

// Failure says why a creation was abandoned.
type Failure struct {
	Name   string     `json:"name"`
	Index  core.Index `json:"index"`
	Reason string     `json:"reason"`
}

// IsEnabled reports whether the cluster has ever had a machine other than core.DefaultMachine.
func (d *Directory) IsEnabled() bool { return d.Index != 0 }

// Node returns a node that has announced itself.
func (d *Directory) Node(id core.NodeID) (Node, bool) {
	if at, ok := d.nodeAt(id); ok {
		return d.Nodes[at], true
	}
	return Node{}, false
}

// Group returns a group, or nil.
func (d *Directory) Group(id core.GroupID) *Group {
	if at, ok := d.groupAt(id); ok {
		return d.Groups[at]
	}
	return nil
}

// Find returns the group of a machine in a state, or nil. It reads all groups.
func (d *Directory) Find(name string, s State) *Group {
	for _, g := range d.Groups {
		if g.Name == name && g.State == s {
			return g
		}
	}
	return nil
}

// Live returns the group of a machine that is ready or else being created, or nil.
func (d *Directory) Live(name string) *Group {
	return cmp.Or(d.Find(name, Ready), d.Find(name, Creating))
}

// Only returns a directory with the Index of d, and its groups and failures of one name.
func (d *Directory) Only(name string) *Directory {
	isOther := func(g *Group) bool { return g.Name != name }
	return &Directory{
		Index: d.Index, Groups: without(d.Groups, isOther), Unrestored: without(d.Unrestored, isOther),
		Failures:   without(d.Failures, func(f Failure) bool { return f.Name != name }),
		RestoredTo: d.RestoredTo,
	}
}

// IsMoving reports whether a move is planned or in progress.
func (d *Directory) IsMoving() bool {
	return len(d.Plan) > 0 || slices.ContainsFunc(d.Groups, (*Group).IsMoving)
}

// IsAdvancing reports whether a move is under way and not Stalled, or a planned one can begin.
func (d *Directory) IsAdvancing() bool {
	waits := map[core.GroupID]bool{}
	for _, g := range d.Groups {
		if !g.IsMoving() {
			continue
		}
		waits[g.ID] = true
		if !g.Stalled {
			return true
		}
	}
	for _, m := range d.Plan {
		if to, _ := d.Node(m.To); !waits[m.Group] && !to.Down {
			return true
		}
		waits[m.Group] = true
	}
	return false
}

// Creation identifies the request that created the machine, also if it was begun again in another
// group.
func (g *Group) Creation() core.GroupID { return cmp.Or(g.First, g.ID) }

// IsMoving reports whether the members of a group that is Ready have yet to follow its placement.
func (g *Group) IsMoving() bool { return g.State == Ready && g.Settled != g.Epoch }

// Removal returns the Removal of a node.
func (g *Group) Removal(id core.NodeID) (Removal, bool) {
	for _, r := range g.Removed {
		if r.Node == id {
			return r, true
		}
	}
	return Removal{}, false
}

// MayServe reports whether the replicas of a Dropped group that are not deleted may be a majority.
// A node that has not learned of the drop could then still carry out requests.
//
// Only the voters of the last settled placement, or of a later one, can elect or confirm a leader:
// Raft lets no earlier membership do so once that one is committed. So replicas that were released
// before the drop need not count, and from feature level 8 on, the drop discards their
// Removals if their nodes are down. Such a node deletes its replica once the group has left the
// directory.
func (g *Group) MayServe() bool {
	voters := len(g.Replicas)
	switch {
	case g.VotersUnknown:
		voters = 1
	case g.GrewFrom != nil: // at worst, only those new replicas vote that are not deleted
		isOld := func(r Removal) bool { return slices.Contains(g.GrewFrom, r.Node) }
		voters = min(voters, len(g.GrewFrom)+len(without(g.Removed, isOld)))
	}
	return 2*len(g.Removed) > voters
}

// MayAdmit reports whether some node may let clients use the group: it is Ready, or it was and
// MayServe. A revocation has to wait for such a group.
func (g *Group) MayAdmit() bool {
	return g.State == Ready || g.State == Dropped && g.Settled > 0 && g.MayServe()
}

func (d *Directory) nodeAt(id core.NodeID) (int, bool) {
	return slices.BinarySearchFunc(d.Nodes, id, func(n Node, id core.NodeID) int {
		return cmp.Compare(n.ID, id)
	})
}

func (d *Directory) groupAt(id core.GroupID) (int, bool) {
	return slices.BinarySearchFunc(d.Groups, id, func(g *Group, id core.GroupID) int {
		return cmp.Compare(g.ID, id)
	})
}

// WithoutScripts returns the directory as clients see it: a copy whose groups are WithoutScript.
func (d *Directory) WithoutScripts() *Directory {
	bare := *d
	bare.Groups = slices.Clone(d.Groups)
	for i, g := range bare.Groups {
		bare.Groups[i] = g.WithoutScript()
	}
	return &bare
}

// WithoutScript returns the group without Seed.Install, which may be large. It does not modify g.
func (g *Group) WithoutScript() *Group {
	if g.Seed == nil {
		return g
	}
	bare, seed := *g, *g.Seed
	seed.Install, bare.Seed = nil, &seed
	return &bare
}

// CheckName returns an error unless a machine other than core.DefaultMachine can have this name.
// Names are safe in URLs, file names and labels, even case-insensitive ones.
func CheckName(name string) error {
	if name == core.DefaultMachine {
		return fmt.Errorf("the name %s is that of the cluster's first machine", name)
	}
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_"
	if name == "" || len(name) > MaxName || strings.Trim(name, allowed) != "" || name[0] < 'a' {
		return fmt.Errorf("the name %.80q must have 1 to %d lower-case letters, digits, - or _, and "+
			"begin with a letter", name, MaxName)
	}
	return nil
}

// CheckZone returns an error unless a zone can have this name. The empty one is allowed.
func CheckZone(zone string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
	if len(zone) > MaxName || strings.Trim(zone, allowed) != "" {
		return fmt.Errorf("the zone %.80q must have at most %d letters, digits, dots, - or _", zone,
			MaxName)
	}
	return nil
}
