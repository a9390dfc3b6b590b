package faults

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// ReportTime is how long a node needs to tell its peers of a write, and they to record that.
const ReportTime = 3 * time.Second

// closingTime is how long a node that ends lets its requests finish.
const closingTime = 5 * time.Second

// CopiesJudge returns the judge of the rule about older copies.
func CopiesJudge(w *whole.World) *rules.Judge {
	return w.Judge("copies", "A node on an older copy of its directory stops, at every start, and "+
		"why names it.")
}

// startOnRunningCopy copies the directory of a node that runs, lets the node write, and starts it
// on the copy. The operator runs rejoin only after the node has stopped.
func startOnRunningCopy(w *whole.World) bool {
	id, ok := expendable(w)
	if !ok {
		return false
	}
	w.Unsettle(fmt.Sprint("copy the directory of the running node ", id))
	h, j := w.Host(id), CopiesJudge(w)
	putBack := CopyDisk(w, id)
	copied, err := nodedir.ReadRuns(vfs.OS(), h.Dir())
	w.Check(err)
	last := h.Group().LastIndex
	_, _ = w.Try("cluster health") // it commits an entry, unless the disks are full
	w.Pass(time.Second)
	hasWritten := h.Group().AppliedIndex > last
	w.Pass(ReportTime)
	isKnown := isKnownBeyond(w, id, copied.Last)
	j.Holds("reports", isKnown || !hasWritten || h.Disk != nil,
		"node %d has written, and some peers know only its incarnation %d", id, copied.Last)
	End(w, "put the copy back", whole.Pick(w, rules.Killed, rules.Stopped), id)
	putBack()
	if isKnown && h.Disk == nil { // a full disk may keep the node from recording the evidence
		checkRefused(w, id)
	}
	rejoin(w, id)
	Restart(w, id)
	w.Pass(time.Second) // until then, a leader may count the replicas that the node had
	return true
}

// isKnownBeyond reports whether all peers of a node know a later incarnation number of it.
func isKnownBeyond(w *whole.World, id core.NodeID, number uint32) bool {
	isBeyond := func(p core.PeerStatus) bool { return p.Node == id && p.Incarnation > number }
	return !slices.ContainsFunc(w.IDs(), func(peer core.NodeID) bool {
		return peer != id && !slices.ContainsFunc(w.Host(peer).Status().Peers, isBeyond)
	})
}

// checkRefused starts a node on an older copy, and leaves it stopped.
func checkRefused(w *whole.World, id core.NodeID) {
	h, j := w.Host(id), CopiesJudge(w)
	h.Start()
	w.Pass(ReportTime)
	exit := h.Reap()
	if exit == nil {
		w.Pass(closingTime)
		exit = h.Reap()
	}
	j.Holds("exits", errors.Is(exit, core.ErrCorrupt), "node %d on an older copy: got %v", id, exit)
	h.Kill()
	why, _ := w.Operate(commandTime, "cluster", "why", "--data", h.Dir()) // it fails for findings
	j.Holds("findings", strings.Contains(why, "error set_back"),
		"node %d is an older copy, and why says %s", id, why)
	refusal := h.TryStart()
	j.Holds("later starts", errors.Is(refusal, core.ErrCorrupt),
		"node %d at its second start on an older copy: got %v", id, refusal)
	h.Kill()
}
