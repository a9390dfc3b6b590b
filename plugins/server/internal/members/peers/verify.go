package peers

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

// VerifierConfig describes the node that verifies its peers. Join and Claimed may be nil.
type VerifierConfig struct {
	Records *records.Records
	Dir     string                      // the data directory
	Machine string                      // the name of the plugin
	Join    []core.NodeID               // the nodes of the cluster to join
	Addr    func(core.NodeID) core.Addr // where messages to a node go; empty: unknown
	Group   func() core.GroupStatus     // the status of core.DefaultGroup
	Log     *slog.Logger

	Standing *Standing // shared with the Witness

	// End stops the node. The reason is a *JoinError, or matches core.ErrCorrupt.
	End func(reason error)
	// Claimed reports a node of another history that has dialled this one, whose history continues
	// no other.
	Claimed func(by core.NodeID)
}

// JoinError says that a node does not fit the cluster that it is to join.
type JoinError struct {
	Field string // of server.Config: Join or Machine
	Text  string
}

// Error returns the text.
func (e *JoinError) Error() string { return e.Text }

// NewVerifier returns a verifier that compares peers with the records of the data directory. It
// stops the node if a peer proves that the directory must not be used.
//
// Only the process that answers at the address of a peer, and so receives its messages, changes the
// record of that peer. Any other may be a copy. It is heard, because it may also be the peer itself
// at an address that this node has yet to learn, and it is recorded once this node dials it.
func NewVerifier(c VerifierConfig) core.PeerVerifier { return &verifier{c} }

type verifier struct{ VerifierConfig }

// Identity implements core.PeerVerifier.
func (v *verifier) Identity(to core.NodeID) core.PeerIdentity { return v.Records.PeerIdentity(to) }

// VerifyPeer implements core.PeerVerifier.
func (v *verifier) VerifyPeer(
	peer core.NodeID, is core.PeerIdentity, ask func(core.Addr) (core.PeerIdentity, error),
) error {
	own := v.Identity(peer)
	if !own.SameHistory(is) || v.Records.History().DescendsFrom(is.History) {
		v.stranger(peer, own, is, ask)
		if isOriginal := own.After == 0; isOriginal && ask != nil && v.Claimed != nil {
			v.Claimed(peer)
		}
		return fmt.Errorf("%w: this node has %s, node %d has %s; one of them is of another cluster, "+
			"or has missed a restore or recovery; run tidelock cluster why", core.ErrOtherHistory,
			historyText(own), peer, historyText(is))
	}
	if runsOther(is, own) {
		return v.otherMachine(peer, is, ask)
	}
	isAtAddress, conflict := v.locate(peer, is, ask)
	if conflict == nil {
		if err := v.forgotten(peer, own, is, isAtAddress); err != nil {
			return err
		}
	}
	if err := cmp.Or(v.setBack(peer, is, isAtAddress), conflict); err != nil {
		return err
	}
	if own.History != 0 && is.History == own.History {
		v.Standing.hasPeer.Store(true)
	}
	now, known := incarnationOf(is), v.Records.Heard()[peer]
	switch {
	case now.Disk == known.Disk && now.Run == known.Run || is.Disk == 0:
		return nil
	case isAtAddress:
		return v.Records.Hear(peer, now)
	case v.Addr(peer) != "" && v.Standing.mayLog():
		v.Log.Warn("a node has connected, but does not answer at its address. If it has moved, run "+
			"tidelock cluster address; if it runs on a copy of a data directory, stop it",
			"peer", uint64(peer), "addr", v.Addr(peer))
	}
	return nil
}

// askFunc returns the identity of the node that answers at an address.
type askFunc = func(core.Addr) (core.PeerIdentity, error)

// locate reports whether a peer is the process that answers at its address. ask is nil if this node
// has dialled it there. A node of another history or machine counts as no answer.
//
// Errors: core.ErrRunsTwice if another process answers; a temporary one instead, if only the peer
// has the disk that this node knows.
func (v *verifier) locate(peer core.NodeID, is core.PeerIdentity, ask askFunc) (bool, error) {
	if ask == nil {
		return true, nil
	}
	there, err := ask(v.Addr(peer))
	switch own := v.Identity(peer); {
	case errors.Is(err, core.ErrRunsTwice):
		return false, err
	case err != nil || there.Disk == 0:
		return false, nil
	case incarnationOf(there) == incarnationOf(is):
		return true, nil
	case !there.SameHistory(own) || !there.SameHistory(is) || runsOther(there, own):
		return false, nil
	case there.Disk != is.Disk && is.Disk == own.HeardDisk:
		return false, fmt.Errorf("a process with an unknown data directory (id %v) answers at the "+
			"address of node %d, which runs elsewhere with its own (id %v)", there.Disk, peer, is.Disk)
	}
	return false, fmt.Errorf("%w: one process (directory id %v, run %d) answers at the address of "+
		"node %d, and another (directory id %v, run %d) has connected", core.ErrRunsTwice, there.Disk,
		there.Run, peer, is.Disk, is.Run)
}

// runsOther reports whether a peer is known to run another machine than this node.
func runsOther(is, own core.PeerIdentity) bool {
	return is.Machine != 0 && is.Machine != own.Machine
}

// incarnationOf returns the incarnation that a peer reports for itself.
func incarnationOf(is core.PeerIdentity) nodedir.PeerRun {
	return nodedir.PeerRun{Disk: is.Disk, Run: is.Run}
}

// setBack returns core.ErrSetBack if the directory of a peer is an older copy. It records the
// evidence if that copy has taken the place of the peer.
func (v *verifier) setBack(peer core.NodeID, is core.PeerIdentity, isAtAddress bool) error {
	known := v.Records.Heard()[peer]
	switch {
	case !v.isOlder(peer, is):
		return nil
	case known.Older.LostEntries:
		return fmt.Errorf("%w: %v", core.ErrSetBack, known.Older)
	}
	var failed error
	if isAtAddress && !hasLostRuns(is) {
		_, failed = v.Records.Accuse(core.OlderCopy{
			Node: peer, Disk: is.Disk, Witness: v.Records.Identity().Node,
		})
	}
	return errors.Join(fmt.Errorf("%w: the data directory of node %d ends with its run %d, but this "+
		"node has already seen its run %d", core.ErrSetBack, peer, is.Before, known.Newest()), failed)
}

// isOlder reports whether the directory of a peer is older than this node knows it.
func (v *verifier) isOlder(peer core.NodeID, is core.PeerIdentity) bool {
	switch known := v.Records.Heard()[peer]; {
	case is.Disk == 0 || is.Disk != known.Disk:
		return false
	case known.Older.LostEntries:
		return true
	case is.Run == known.Run || is.Before >= known.Newest():
		return false
	}
	return true
}

// hasLostRuns reports whether a node that was heard before has started without its record of
// incarnations. Records.Revoke then leaves the number 1.
func hasLostRuns(is core.PeerIdentity) bool { return is.Before <= 1 }

// isToJoin reports whether a peer that does not fit this node stands for the cluster to join: it
// has the id and the address of one of its nodes, and this node has met none of its own history.
func (v *verifier) isToJoin(peer core.NodeID, is core.PeerIdentity, ask askFunc) bool {
	if !slices.Contains(v.Join, peer) || v.Standing.hasPeer.Load() {
		return false
	}
	isAtAddress, _ := v.locate(peer, is, ask)
	return isAtAddress
}

// stranger stops this node if a peer with another history belongs to the cluster to join. A peer
// that the recovery or restore of this node's history has left out does not.
//
// A node that has been a member may only have met the new owner of an address. It stops only if
// the peer continues its history or dials it, and after its own peers have had time to answer.
func (v *verifier) stranger(peer core.NodeID, own, is core.PeerIdentity, ask askFunc) {
	isLeftOut := own.History != 0 && own.After != 0 && own.After == is.History
	if isLeftOut || !v.isToJoin(peer, is, ask) {
		return
	}
	text := fmt.Sprintf("%s holds the data of another cluster: %s, and node %d has %s. To join as an "+
		"empty node, move the directory away", v.Dir, historyText(own), peer, historyText(is))
	if own.History != 0 && is.After == own.History {
		text += ", and keep it: the cluster was recovered or restored without this node, which may " +
			"have the only copy of a machine"
	}
	if own.History == 0 && own.After != 0 && own.After == is.History {
		text = fmt.Sprintf("%s was recovered or restored, but node %d still has the former history %v. "+
			"If that node is a survivor, stop it, and finish tidelock recover on its host; if it is "+
			"lost, it must not run. Keep this directory, which may have the only copy of a machine",
			v.Dir, peer, is.History)
	}
	wasMember := own.History != 0 && v.Records.HasHeardPeers()
	if !wasMember || (is.After == own.History || ask != nil) && v.Standing.hasWaited() {
		v.End(&JoinError{"Join", text})
	} else if v.Standing.mayLog() {
		v.Log.Error("a node of another cluster, or from before or after a recovery or restore, has "+
			"the address of a peer. Either that address is outdated, or "+text, "peer", uint64(peer),
			"addr", v.Addr(peer))
	}
}

// otherMachine returns the refusal of a peer with another machine. It stops this node if the peer
// belongs to the cluster to join, and this node has not joined it yet.
func (v *verifier) otherMachine(peer core.NodeID, is core.PeerIdentity, ask askFunc) error {
	text := fmt.Sprintf("this node runs machine %s, node %d %s", v.Machine, peer,
		machineText(is.Machine))
	if v.Records.Identity().History.ID == 0 && !v.Records.HasHeardPeers() &&
		v.isToJoin(peer, is, ask) {
		v.End(&JoinError{"Machine", text})
	}
	return fmt.Errorf("%w: %s; start all nodes with the same binary and the same --machine",
		core.ErrOtherMachine, text)
}

// historyText describes the history of a node.
func historyText(is core.PeerIdentity) string {
	if is.History == 0 {
		return fmt.Sprintf("what follows history %v", is.After)
	}
	return fmt.Sprintf("history %v", is.History)
}

// Refused implements core.PeerVerifier. The identity of the peer shows whether this directory is an
// older copy.
func (v *verifier) Refused(by core.NodeID, is core.PeerIdentity, reason error) {
	own := v.Identity(by)
	switch {
	case errors.Is(reason, core.ErrOtherHistory):
		v.stranger(by, own, is, nil)
	case errors.Is(reason, core.ErrOtherMachine):
		_ = v.otherMachine(by, is, nil) // the transport reports the refusal
	case errors.Is(reason, core.ErrRunsTwice):
		if v.Standing.hasServed.Load() && isServing(v.Group()) {
			return // a majority reaches this process, so the peer has met a copy
		}
		v.End(nodedir.Corrupt(v.runsTwice(by, is.HeardDisk != 0 && is.HeardDisk != own.Disk)))
	default:
		_ = v.setBack(by, is, true)        // the peer may have refused because it is the older copy
		_ = v.forgotten(by, own, is, true) // may stop the node
	}
}

// runsTwice returns the reason to stop for a node whose id another process has.
func (v *verifier) runsTwice(by core.NodeID, hasOtherDisk bool) error {
	if hasOtherDisk {
		return fmt.Errorf("another process runs as this node: node %d reaches it at the node's address. "+
			"It has started on an empty directory, and has taken the id. To go on with %s, which may "+
			"have the only replica of a machine, stop that process, move its directory away, and start "+
			"this node again. Otherwise move this directory away", by, v.Dir)
	}
	return fmt.Errorf("another process runs as this node: node %d reaches it at the node's address. "+
		"Stop one of them, and never use two copies of a data directory; this one is %s. To make "+
		"copies a cluster of their own: tidelock recover DIR… --copy NAME --plan", by, v.Dir)
}

// machineText names the machine of a peer, if this program has it.
func machineText(id core.MachineID) string {
	for _, p := range plugins.List(plugins.Machine) {
		if core.MachineIDOf(p.Name) == id {
			return "machine " + p.Name
		}
	}
	return "a machine that is not built into this binary"
}
