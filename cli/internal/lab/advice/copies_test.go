package advice

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// wantSetBack checks that why names an older copy without a look at its directory.
func wantSetBack(t *testing.T, o *operator, h *host, when string) {
	t.Helper()
	o.Pass(settleTime)
	r, err := o.console.why(asking{endpoints: o.known()})
	if err != nil || !slices.ContainsFunc(r.Findings, func(f diagnose.Finding) bool {
		return f.Cause == "set_back" && slices.Equal(f.Nodes, []core.NodeID{h.ID})
	}) {
		t.Errorf("%s: got %+v, %v, want set_back", when, r.Findings, err)
	}
}

// TestLeaderFindsACopyThatLacksOnlyTheLastWrites has a copy with the newest incarnation number.
func TestLeaderFindsACopyThatLacksOnlyTheLastWrites(t *testing.T) {
	for _, machine := range []string{core.DefaultMachine, replicated} {
		losing(1, 3).run(t, func(o *operator) {
			h := holders(o, single)[0]
			others := except(o.known(), h)
			o.Must("cluster transfer", others[0].ID, "--on-machine", machine)
			o.Pass(faults.ReportTime)
			o.reboot(h) // its next report is due in a second
			o.Pass(faults.ReportTime + 100*time.Millisecond)
			o.disrupt(h)
			putBack := o.copyDisk(h)
			o.Must("cluster health --on-machine", machine)
			o.Pass(300 * time.Millisecond)
			o.end(h)
			putBack()
			startOnCopy(o, h)
			for _, other := range others {
				if !slices.ContainsFunc(other.Status().Peers, func(p core.PeerStatus) bool {
					return p.Node == h.ID && p.OlderCopy.LostEntries
				}) {
					t.Errorf("%s: node %d knows %+v", machine, other.ID, other.Status().Peers)
				}
			}
			wantSetBack(t, o, h, "at first")
			killAll(o)
			o.launch(h)
			if !errors.Is(h.exit, core.ErrCorrupt) {
				t.Errorf("%s: alone, the copy starts with %v", machine, h.exit)
			}
			o.launch(others[1])
			wantSetBack(t, o, h, "without the leader that has found it")
			o.launch(others[0])
			o.Check(forgetEvidence(h.Dir()))
			startOnCopy(o, h) // the peers refuse it
			mustCure(o, "set_back")
		})
	}
}

// TestCopyOfARunningLeaderIsRefused has writes that no other node has seen, and no leader that
// remembers the node.
func TestCopyOfARunningLeaderIsRefused(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := holders(o, single)[0]
		o.Must("cluster transfer", h.ID)
		o.Pass(faults.ReportTime)
		o.disrupt(h)
		putBack := o.copyDisk(h)
		o.Must("cluster health --on-machine", single)
		o.Pass(faults.ReportTime)
		killAll(o)
		putBack()
		for _, other := range except(o.known(), h) {
			o.launch(other)
		}
		o.Pass(settleTime)
		startOnCopy(o, h)
		wantSetBack(t, o, h, "after its start")
		mustCure(o, "set_back")
	})
}

func TestCopyOfARunningNodeIsCured(t *testing.T) {
	for seed := range uint64(2) {
		losing(seed+1, 3).run(t, func(o *operator) {
			if !setBackRunning(o, holders(o, single)[0]) {
				t.Fatal("the strike has declined")
			}
			mustCure(o, "set_back")
		})
	}
}

func TestOnlyReplicaServesWithoutTheOtherNodes(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := holders(o, single)[0]
		o.disrupt(h)
		killAll(o)
		o.launch(h)
		if _, err := h.call(single, "count", 1500*time.Millisecond); err == nil {
			t.Error("it serves before the others could answer")
		}
		if _, err := h.call(single, "count", 2*time.Second); err != nil {
			t.Errorf("after the wait: %v", err)
		}
		isWarned := func() bool {
			r, _ := o.console.why(asking{endpoints: o.known()}) // after an error it has no findings
			return slices.ContainsFunc(r.Findings, func(f diagnose.Finding) bool {
				return f.Cause == "unconfirmed" && strings.Contains(f.Text, single)
			})
		}
		if !isWarned() {
			t.Error("why does not say that the directory may be an older copy")
		}
		o.launch(except(o.known(), h)[0])
		o.Pass(settleTime)
		if isWarned() {
			t.Error("why still warns after a peer has accepted the node")
		}
	})
}

// TestCopyThatWasStartedAloneIsRefused has a copy whose numbers are above those that its peers
// know, and no leader that remembers the node.
func TestCopyThatWasStartedAloneIsRefused(t *testing.T) {
	losing(1, 3).run(t, func(o *operator) {
		h := holders(o, single)[0]
		o.Pass(faults.ReportTime)
		o.disrupt(h)
		putBack := o.copyDisk(h)
		o.Must("cluster health --on-machine", single)
		o.Pass(faults.ReportTime)
		killAll(o)
		putBack()
		o.Pass(time.Minute)
		for range 3 {
			o.launch(h)
			o.Pass(time.Second)
			o.end(h)
		}
		for _, other := range except(o.known(), h) {
			o.launch(other)
		}
		o.Pass(settleTime)
		r, _ := o.console.why(asking{endpoints: o.known(), data: h}) // as above
		if !slices.ContainsFunc(r.Findings, func(f diagnose.Finding) bool {
			return f.Cause == "set_back"
		}) {
			t.Errorf("why --data finds %+v", r.Findings)
		}
		startOnCopy(o, h)
		mustCure(o, "down")
	})
}

// forgetEvidence rewrites the incarnations as version 0.4 does.
func forgetEvidence(dir string) error {
	runs, err := nodedir.ReadRuns(vfs.OS(), dir)
	if err != nil {
		return err
	}
	runs.Older, runs.Spans = core.OlderCopy{}, nil
	return runs.Write(vfs.OS(), dir)
}
