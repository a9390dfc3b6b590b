package diagnose

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// replayIs reports whether the comparison of a replica's replay is in some state.
func (r *Replica) replayIs(state string) bool {
	return r.Group != nil && r.Group.Replay != nil && r.Group.Replay.State == state
}

// withReplay returns the replicas whose comparison is in some state.
func (v *View) withReplay(state string) []*Replica {
	return slices.DeleteFunc(slices.Clone(v.answered()), func(r *Replica) bool {
		return !r.replayIs(state)
	})
}

// lacksLeaderByReplay reports whether there is no leader because too many voters refuse to vote:
// they wait for the comparison of their replay, or it has shown a difference.
func (v *View) lacksLeaderByReplay() bool {
	votes := func(r *Replica) bool {
		return r.Group != nil && !r.replayIs(core.ReplayPending) && !r.replayIs(core.ReplayDiffers)
	}
	return v.Leader == nil && v.RemoteLeader == nil && v.spare(v.Answers) >= 0 && v.spare(votes) < 0
}

var causeReplayDiffers = declareCause(cause{
	name: "replay_differs", severity: Error, subject: subjectDamage,
	page:  "docs/operate/recover.md#a-replay-differs",
	scope: ofMachine, mergeKey: byNodes, sparesReplicas: true,
	meaning: "A node's replay gives another state than its earlier run.",
})

// replayDiffers detects replicas that do not serve, because their replay has given another state
// than their earlier run.
func replayDiffers(v *View) []Finding {
	list := v.withReplay(core.ReplayDiffers)
	if len(list) == 0 {
		return nil
	}
	f := finding(Error, causeReplayDiffers, list, "the replay on %s gives another state at index %d "+
		"than the run before it: the machine is not served there, and its files are unchanged",
		names(list), list[0].Group.Replay.Index)
	for _, r := range list {
		f.saw("node %d: %s", r.ID, describeReplay(r.Group.Replay))
	}
	f.saw("likely causes: a library has changed without a new version; a machine in Go has changed " +
		"what a command does, or is not deterministic; another release of Tidelock replays differently")
	f.advise(do(actRevert, "restart %s with the previous binary", names(list)).
		at(f.Nodes...))
	if v.Leader != nil && v.Leader.Group.Replay == nil {
		newAdviser(v, &f).adviseToResync(when(ifChosen, f.Nodes[:1], "node %d runs the same binary as "+
			"the leader", list[0].ID), list[0])
	}
	var steps []Step
	for _, r := range list {
		accept := run("tidelock accept-replay DIR --on-machine %s", core.DefaultMachine).at(r.ID)
		steps = append(steps, stop(r.ID), copyData(r.ID), accept, start(r.ID))
	}
	f.Advise(Remedy{
		If:    when(ifChosen, f.Nodes, "you want all nodes to run the new binary"),
		Loses: &Loss{Machines: []string{core.DefaultMachine}}, KeepsData: true, Steps: steps,
	})
	return []Finding{f}
}

// describeReplay says where the difference has arisen.
func describeReplay(s *core.ReplayStatus) string {
	if s.From == s.Index {
		return fmt.Sprintf("the digest differs after loading the snapshot at index %d", s.Index)
	}
	return fmt.Sprintf("the digest differs after replaying the entries %d to %d", s.From+1, s.Index)
}

var causeDigestChanged = declareCause(cause{
	name: "digest_changed", severity: Warning, subject: subjectDamage,
	page:  "docs/operate/recover.md#a-replay-differs",
	scope: ofMachine, mergeKey: byNodes,
	meaning: "A machine computes its own digest, and a replay has changed that digest.",
})

// digestChanged detects a difference in a digest that the machine defines, and may have redefined.
func digestChanged(v *View) []Finding {
	list := v.withReplay(core.ReplayWarning)
	if len(list) == 0 {
		return nil
	}
	f := finding(Warning, causeDigestChanged, list, "the replay on %s gives another digest than the "+
		"run before it: the machine has changed its digest, or what its commands do", names(list))
	for _, r := range list {
		f.saw("node %d: %s", r.ID, describeReplay(r.Group.Replay))
	}
	f.adviseIf(when(ifChosen, f.Nodes, "the authors of the new binary have changed only how the "+
		"machine computes its digest"),
		do(actWait, "do nothing: the warning ends with the next start of the node"))
	f.adviseIf(when(ifChosen, f.Nodes, "they have not, or you do not know"),
		do(actRevert, "restart %s with the previous binary now, because the next snapshot makes the "+
			"new state permanent", names(list)).at(f.Nodes...))
	return []Finding{f}
}

var causeReplaying = declareCause(cause{
	name: "replaying", severity: Error, subject: subjectNodes,
	page:  "docs/operate/troubleshoot.md#by-symptom",
	scope: ofMachine, mergeKey: byNodes, isTransient: true, sparesReplicas: true,
	meaning: "A machine has no leader until its nodes have replayed their logs.",
})

// replaying detects a machine that has no leader until its replicas have compared their replays.
func replaying(v *View) []Finding {
	list := v.withReplay(core.ReplayPending)
	if len(list) == 0 || !v.lacksLeaderByReplay() {
		return nil
	}
	f := finding(Error, causeReplaying, list, "there is no leader until the log is replayed on %s, "+
		"and compared with the run before", names(list))
	for _, r := range list {
		f.saw("node %d has applied entry %d of %d", r.ID, r.Group.AppliedIndex, r.Group.Replay.Index)
	}
	f.advise(askAgain("in a few seconds"))
	return []Finding{f}
}

// acceptOn makes the commands of a finding accept the replay of another machine than the default.
func (f *Finding) acceptOn(name string) {
	for _, r := range f.Remedies {
		for _, s := range r.Steps {
			if len(s.Command) > 1 && s.Command[1] == "accept-replay" {
				s.Command[len(s.Command)-1] = name
			}
		}
	}
}
