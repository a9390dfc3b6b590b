package loads

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	// nearBytes is by how much an emptied machine may exceed the size of a new one.
	nearBytes = 1 << 10
	// shrinkTime is how long its files may take to shrink.
	shrinkTime = 10 * time.Second
)

// leave takes one of the ways out of a full machine. full is the node that has no room, or zero.
func (l *fillLoad) leave(w *whole.World, full core.NodeID) {
	w.Rest()
	isOnlySmall := full != 0 && w.Node(full) != nil &&
		!slices.ContainsFunc(w.IDs(), func(id core.NodeID) bool {
			return id != full && w.Host(id).Disk.Size <= w.Host(full).Disk.Size
		})
	switch n := w.Rand.IntN(4); {
	case l.large.Name == core.DefaultMachine || n < 2:
		l.space.AwaitDeferred()
		l.empty(w)
	case n == 2 && isOnlySmall && w.Has("replacements"):
		w.Note("move the machine off node %d", full)
		w.AwaitVoter(faults.Join(w))
		w.Must("cluster drain --wait 4s", full)
		l.space.AwaitRoom(l.valueBytes)
		l.empty(w)
		w.Must("cluster drain --cancel", full)
	default:
		l.drop(w)
	}
}

// empty deletes all keys, and checks that the machine is then like a new one.
func (l *fillLoad) empty(w *whole.World) {
	w.Pass(time.Second) // for the reports of disks that were freed
	w.Note("delete the keys")
	l.space.Verify()
	l.dropDeferred(w)
	l.notePeak(l.status(w))
	l.space.DeleteAll()
	l.space.AwaitRoom(l.valueBytes)
	l.space.DeleteAll()
	l.endIfViolated(w)
	w.AwaitCatchUp()
	most := l.fresh.Size + nearBytes + l.space.Large.Residue()
	g := l.status(w)
	j := w.Judge("shrunk", "The size of an emptied machine is near that of a new one. So are its "+
		"files, if that size is less than half of its peak.")
	j.Holds("sizes", g.Size <= most, "the emptied machine has the size %d, a new one %d",
		g.Size, l.fresh.Size)
	// Deletions make a snapshot due only below half of the peak; see core/engine/due.go. What outlives
	// them, such as the ids of webhook deliveries, may be more. The log then stays until it is long.
	if l.peakSize > 0 && g.Size >= l.peakSize/2 {
		w.Note("the size has gone from %d to %d", l.peakSize, g.Size)
		l.endIfViolated(w)
		return
	}
	most += l.fresh.DiskBytes + l.logBytes(w)
	for end := time.Now().Add(shrinkTime); g.DiskBytes > most && time.Now().Before(end); {
		w.Pass(time.Second)
		g = l.status(w)
	}
	j.Holds("files", g.DiskBytes <= most,
		"the files of the emptied machine have %d bytes, those of a new one %d", g.DiskBytes,
		l.fresh.DiskBytes)
	l.endIfViolated(w)
}

// notePeak is called with the status of the large machine before its keys are deleted.
func (l *fillLoad) notePeak(g core.GroupStatus) { l.peakSize = max(l.peakSize, g.Size) }

// logBytes is what the files of an emptied machine may have beside its state: the entries since its
// last snapshot, sessions, and the users and the machine directory of the default machine.
func (l *fillLoad) logBytes(w *whole.World) int64 { return w.Host(w.IDs()[0]).Disk.Size / 16 }

// dropDeferred drops the commands that are held for lack of room, so that none runs later.
func (l *fillLoad) dropDeferred(w *whole.World) {
	if !l.large.Entrance.IsDeferred() {
		return
	}
	w.Pass(rules.SettleTime) // for those that are still on their way
	command := "timers drop --held --command run_stow"
	if l.large.Entrance == rules.Answer {
		command = "calls drop --held --service " + rules.EchoService
	}
	_, _ = w.Try(command, "--on-machine", l.large.Name) // it fails if there is none
	l.space.Large.ForgetDeferred()
}

// drop replaces the machine by a new one.
func (l *fillLoad) drop(w *whole.World) {
	l.space.Verify()
	name := l.large.Name
	w.Expect("routes_unserved")
	_, err := w.Operate(whole.Patience, "machine", "drop", name, "--confirm", name)
	w.Note("drop the machine: %v", err)
	l.space.Empty.Succeeds("drops", err)
	l.endIfViolated(w)
	l.space.Large.Forget()
	w.Create(l.large)
	l.space.AwaitRoom(l.valueBytes)
	l.space.DeleteAll()
	l.endIfViolated(w)
}
