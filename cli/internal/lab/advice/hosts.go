package advice

import (
	"fmt"
	"net/netip"
	"os"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

// host is a host with what whole.World.Truth does not say about it.
type host struct {
	*whole.Host
	settings
	certificate

	holds map[string]core.Index // by machine: the entries that its disk is known to have
	exit  error                 // why the node has refused to start, or has stopped by itself
	spare func()                // puts the newest copy of its directory back; nil: there is none
	mend  func()                // puts only the damaged files back; nil: there is no copy
	widen func()                // gives it its memory back; nil: it has that

	isEmpty     bool // its data directory is lost, and the node has not run since
	isHarmed    bool // some of its data were lost or damaged since the last cure
	wasFilled   bool // its disk, since the last cure
	wasSqueezed bool // its memory, since the last cure
	isStruck    bool // by a fault of this package, since the last cure
	isUnreached bool // the operator is cut off from it
	isLearner   bool
	isRemoved   bool
	isRetired   bool // it will never run again
	isDismissed bool // a remedy has retired it

	port        uint16 // for peers; zero: the usual one
	hasMoved    bool   // the membership has that port
	isMisplaced bool   // the membership has the address of a stranger for it
	secret      string // of the webhook
}

func (h *host) isFilled() bool { return h.Disk != nil && h.Disk.IsFilled() }

func (h *host) freeSpace() {
	if h.isFilled() {
		h.wasFilled = true
		h.Disk.Release()
	}
}

func (h *host) isAtOtherAddress() bool { return h.isMisplaced || h.port != 0 && !h.hasMoved }

// wipe gives a stopped node an empty directory.
func (h *host) wipe() {
	h.LoseDisk()
	h.isEmpty, h.isHarmed, h.exit, h.holds = true, true, nil, map[string]core.Index{}
}

func idsOf(hosts []*host) (ids []core.NodeID) {
	for _, h := range hosts {
		ids = append(ids, h.ID)
	}
	return ids
}

// except returns the hosts of a list without some.
func except(list []*host, some ...*host) []*host {
	return slices.DeleteFunc(list, func(h *host) bool { return slices.Contains(some, h) })
}

// fleet starts and ends nodes and cuts their links, and keeps the truth of its world up to date.
type fleet struct {
	*whole.World
	hosts     map[core.NodeID]*host
	strangers []*whole.Host // nodes that belong to no cluster
	fault     string        // the name of the newest fault
}

func (f *fleet) host(id core.NodeID) *host {
	if f.hosts[id] == nil {
		f.hosts[id] = &host{Host: f.Host(id), holds: map[string]core.Index{}}
	}
	return f.hosts[id]
}

// known returns the hosts that are not retired, ascending.
func (f *fleet) known() (list []*host) {
	for _, id := range f.IDs() {
		if h := f.host(id); !h.isRetired {
			list = append(list, h)
		}
	}
	return list
}

func (f *fleet) members() []*host {
	return slices.DeleteFunc(f.known(), func(h *host) bool { return h.isRemoved })
}

// running returns the members that answer.
func (f *fleet) running() []*host {
	f.reap()
	return slices.DeleteFunc(f.members(), func(h *host) bool { return !f.answers(h) })
}

// answers reports whether a node runs, and is neither hung nor unplugged.
func (f *fleet) answers(h *host) bool { return h.Node != nil && !f.isMute(h.ID) }

// isMute reports whether a node is hung or unplugged.
func (f *fleet) isMute(id core.NodeID) bool {
	n := f.Node(id)
	return n != nil && (n.State == rules.Hung || n.State == rules.Silent)
}

func (f *fleet) setState(h *host, state rules.State) {
	if n := f.Node(h.ID); n != nil {
		n.State = state
	}
}

// begin is called by a fault before it changes anything. The truth is vague from then on.
func (f *fleet) begin(h *host) {
	f.Round.Admitted = curable()
	f.Unsettle(fmt.Sprintf("%s (node %d)", f.fault, h.ID))
}

// disrupt is begin for a fault that may keep a node from its peers, unknown to the truth.
func (f *fleet) disrupt(h *host) {
	f.IsSlow = true
	f.begin(h)
}

// reap notes the nodes that have stopped by themselves.
func (f *fleet) reap() {
	f.Pass(0)
	for _, id := range f.IDs() {
		h := f.host(id)
		if err := h.Reap(); err != nil {
			h.exit = err
			f.setState(h, rules.Killed)
			f.Note("node %d exits: %v", id, err)
			f.judge(ruleCured).Holds("exits", f.Has("data-losses") || h.hasBadTLS(),
				"node %d has stopped by itself: %v", id, err)
		}
	}
}

// end kills a node, if it runs.
func (f *fleet) end(h *host) {
	f.reap()
	if h.Node == nil {
		return
	}
	wasMute := f.isMute(h.ID)
	f.setState(h, rules.Killed)
	f.Tell(fmt.Sprint("kill node ", h.ID))
	f.reap()
	h.Kill()
	if wasMute {
		f.rewire()
	}
}

// launch starts a node, unless it runs. It frees the disk first, since a start would wait for room.
func (f *fleet) launch(h *host) {
	f.reap()
	if h.Node != nil {
		return
	}
	h.freeSpace()
	if h.exit = h.TryStart(); h.exit != nil {
		f.Note("node %d refuses: %v", h.ID, h.exit)
		return
	}
	h.isEmpty = false
	f.setState(h, rules.Running)
	f.Tell(fmt.Sprint("node ", h.ID, " has started"))
}

func (f *fleet) reboot(h *host) {
	if h.Node != nil {
		f.end(h)
		f.launch(h)
	}
}

// rewire makes the faults of the network those of the truth and of the hosts.
func (f *fleet) rewire() {
	f.Network.Heal()
	for _, c := range f.Truth.Cuts {
		f.Cut(f.Host(c.From).IP, f.Host(c.To).IP)
	}
	for _, n := range f.Truth.Nodes {
		h := f.host(n.ID)
		if n.State == rules.Silent {
			f.Unplug(h.IP)
		}
		if h.isUnreached {
			f.Cut(netip.MustParseAddr(operatorIP), h.IP)
		}
	}
}

// isCut reports whether the messages of either node are lost on the way to the other.
func (f *fleet) isCut(a, b core.NodeID) bool {
	return slices.Contains(f.Truth.Cuts, rules.Cut{From: a, To: b}) ||
		slices.Contains(f.Truth.Cuts, rules.Cut{From: b, To: a}) || f.isMute(a) || f.isMute(b)
}

// hasBadLink reports whether some peer cannot reach a node.
func (f *fleet) hasBadLink(h *host) bool {
	return h.isAtOtherAddress() ||
		slices.ContainsFunc(f.known(), func(other *host) bool { return f.isCut(h.ID, other.ID) })
}

// isIntact reports whether no fault is present that may keep a command from succeeding.
func (f *fleet) isIntact() bool {
	f.reap()
	return !slices.ContainsFunc(f.known(), func(h *host) bool {
		return h.Node == nil || h.isHarmed || h.isRemoved || h.hasBadTLS() || f.hasBadLink(h) ||
			h.isFilled()
	})
}

// notice records what the strikes of other packages have done to the disks.
func (f *fleet) notice() {
	for _, h := range f.known() {
		h.wasFilled = h.wasFilled || h.isFilled()
		if _, err := os.Stat(h.Dir()); err != nil && f.Node(h.ID).State == rules.Running {
			h.isHarmed = true
		}
	}
}

// The rules of the operator.
const (
	ruleCured = "cured"
	ruleKept  = "kept"
	ruleTrue  = "true"
	ruleQuiet = "quiet"
)

var ruleTexts = map[string]string{
	ruleCured: `The remedies lead to "nothing is wrong", and then nothing is.`,
	ruleKept:  "No remedy destroys an acknowledged write that a disk has, or hides a loss.",
	ruleTrue:  "A finding is true of the nodes and machines that it names.",
	ruleQuiet: "A healthy cluster has no finding, and logs no error.",
}

func (f *fleet) judge(rule string) *rules.Judge { return f.Judge(rule, ruleTexts[rule]) }

// demand judges an observation, and ends the seed if it breaks a rule.
func (f *fleet) demand(rule, kind string, holds bool, format string, args ...any) {
	f.judge(rule).Holds(kind, holds, format, args...)
	if !holds {
		f.Abort()
	}
}
