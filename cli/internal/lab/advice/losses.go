package advice

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// lossesPart has the faults whose remedies may give up data, and replace members.
func (o *operator) lossesPart() whole.Part {
	return whole.Part{
		Name: "data-losses", Kind: whole.Fault, Odds: 60, Requires: []string{"tally"},
		Meets:   companions(),
		Prepare: func(w *whole.World) { w.Options.Latency, w.Options.ApplyDelay = time.Millisecond, 0 },
		Configure: func(_ *whole.World, c *server.Config) {
			c.Tick, c.SnapshotEntries = 50*time.Millisecond, 20 // few ticks make a seed cheap
		},
		Strikes: []whole.Strike{
			o.strike("destroy a disk", 3, loseDisk),
			o.strike("replace a host", 3, replaceHost),
			o.strike("lose a majority", 2, loseMajority),
			o.strike("put an older copy back", 2, setBack),
			o.strike("put a copy of a running node back", 2, setBackRunning),
			o.strike("damage the snapshots of a replica", 3, damageSnapshot),
			o.strike("damage the list of replicas", 3, damageList),
			o.strike("remove by force", 3, removeByForce),
			o.strike("lose the incarnations", 1, loseIncarnations),
		},
	}
}

// learnerPart adds a node that does not vote.
func (o *operator) learnerPart() whole.Part {
	return whole.Part{
		Name: "learner", Odds: 40, Requires: []string{"data-losses"}, Meets: companions(),
		Start: func(w *whole.World) whole.Load {
			h := o.host(w.NewMember().ID)
			h.isLearner = true
			w.AwaitMember(h.ID, true, "cluster add", h.ID, h.PeerAddr(), "--learner")
			h.Start()
			w.Tell("add a learner")
			w.Rest()
			return whole.Load{}
		},
	}
}

// mayLose reports whether the operator may follow remedies that give up data.
func (f *fleet) mayLose() bool { return f.Has("data-losses") }

func (f *fleet) voters() []*host {
	return slices.DeleteFunc(f.members(), func(h *host) bool { return h.isLearner })
}

// mayHarm reports whether a voter with all its data is left without some nodes. Otherwise only a
// backup of the whole cluster would help.
func (f *fleet) mayHarm(victims ...*host) bool {
	return !slices.ContainsFunc(victims, func(h *host) bool { return h.isHarmed }) &&
		slices.ContainsFunc(except(f.voters(), victims...), func(h *host) bool { return !h.isHarmed })
}

// copyDisk is faults.CopyDisk, and also puts back what is known about the directory.
func (f *fleet) copyDisk(h *host) (putBack func()) {
	copied, holds := faults.CopyDisk(f.World, h.ID), maps.Clone(h.holds)
	return func() {
		copied()
		h.holds, h.exit = holds, nil
	}
}

// launchHarmed starts a node that has lost data, and gives it the time to exit.
func (f *fleet) launchHarmed(h *host) {
	h.isHarmed = true
	f.launch(h)
	f.Pass(time.Second)
	f.reap()
}

// damage damages files of a stopped node, and starts it. Copies may be kept.
func (f *fleet) damage(h *host, how faults.Damage, keepsCopies bool, names ...string) {
	if keepsCopies {
		h.spare = f.copyDisk(h)
	}
	mend := faults.DamageFiles(f.World, h.ID, how, names...)
	if keepsCopies {
		h.mend = mend
	}
	f.launchHarmed(h)
}

func loseDisk(o *operator, h *host) bool { return destroy(o, h) }

func destroy(o *operator, victims ...*host) bool {
	if !o.mayHarm(victims...) {
		return false
	}
	o.disrupt(victims[0])
	for _, h := range victims {
		o.end(h)
		h.wipe()
	}
	return true
}

// replaceHost starts a node as before on a new host, whose firewall may lack a rule.
func replaceHost(o *operator, h *host) bool {
	if slices.ContainsFunc(o.known(), func(h *host) bool { return h.isHarmed }) || !destroy(o, h) {
		return false // two empty nodes with --peers may begin a cluster, as the manual says
	}
	if o.Rand.IntN(2) == 0 {
		faults.Cut(o.World, "isolate it", []core.NodeID{h.ID}, o.IDs())
	}
	o.launchHarmed(h)
	return true
}

func loseMajority(o *operator, h *host) bool {
	others := except(o.voters(), h)
	return destroy(o, append([]*host{h}, others[:(len(others)+1)/2]...)...)
}

// setBack replaces a directory by a copy from before its last start. The newest may be kept.
func setBack(o *operator, h *host) bool {
	if !o.isIntact() {
		return false // the others have to see the start
	}
	o.disrupt(h)
	o.end(h)
	putBack := o.copyDisk(h)
	o.launch(h)
	o.Pass(settleTime)
	_ = o.tally.writeAll(time.Second, 0) // there may be an election
	o.Pass(time.Second)
	o.end(h)
	if o.Rand.IntN(2) == 0 {
		h.spare = o.copyDisk(h)
	}
	o.tally.setBack(h, putBack)
	o.launchHarmed(h)
	return true
}

// setBackRunning replaces a directory by a copy from its last run. The newest may be kept.
func setBackRunning(o *operator, h *host) bool {
	if !o.isIntact() || len(o.known()) < 2 {
		return false // the others have to hear of the writes
	}
	o.disrupt(h)
	o.Pass(settleTime)
	putBack, last := o.copyDisk(h), h.Group().LastIndex
	_ = o.tally.writeAll(time.Second, 0) // there may be an election
	o.Pass(time.Second)
	if h.Group().AppliedIndex <= last {
		return true
	}
	o.Pass(faults.ReportTime)
	o.end(h)
	if o.Rand.IntN(2) == 0 {
		h.spare = o.copyDisk(h)
	}
	o.tally.setBack(h, putBack)
	startOnCopy(o, h)
	return true
}

// startOnCopy starts a node on an older copy that its peers can detect. It must stop, and not serve
// a machine before.
func startOnCopy(o *operator, h *host) {
	h.isHarmed = true
	o.launch(h)
	j := faults.CopiesJudge(o.World)
	if h.Node != nil {
		count, err := h.call(single, "count", time.Second)
		known, isNumber := count.(int64)
		j.Holds("reads", err != nil || isNumber && int(known) >= o.tally.acknowledged[single],
			"machine %s serves %v of %d writes", single, count, o.tally.acknowledged[single])
	}
	o.Pass(faults.ReportTime)
	o.reap()
	j.Holds("exits", errors.Is(h.exit, core.ErrCorrupt), "node %d on an older copy: got %v", h.ID,
		h.exit)
}

func damageSnapshot(o *operator, h *host) bool {
	if h.Node == nil || !o.mayHarm(h) {
		return false
	}
	name, group := whole.Pick(o.World, o.tally.machines...), core.DefaultGroup
	if name != core.DefaultMachine {
		var census directory.Census
		o.Check(o.Ask(h.ID, directory.Request{Verb: directory.Survey, Stale: true}, &census))
		group = census.Directory.Find(name, directory.Ready).ID
	}
	if len(faults.SnapshotsOf(o.World, h.ID, group)) == 0 {
		return false
	}
	o.disrupt(h)
	o.end(h)
	how, names := whole.Pick(o.World, faults.Damages...), faults.SnapshotsOf(o.World, h.ID, group)
	o.damage(h, how, o.Rand.IntN(4) == 0, names...)
	delete(h.holds, name)
	return true
}

func damageList(o *operator, h *host) bool {
	o.tally.observe()
	if !o.mayHarm(h) || h.holds[single]+h.holds[replicated] == 0 {
		return false
	}
	o.disrupt(h)
	o.end(h)
	o.damage(h, whole.Pick(o.World, faults.Damages[1:]...), o.Rand.IntN(4) == 0, nodedir.ReplicasName)
	return true
}

func loseIncarnations(o *operator, h *host) bool {
	if !o.isIntact() {
		return false // the others have to know the last start
	}
	o.disrupt(h)
	o.Pass(time.Second)
	o.end(h)
	o.damage(h, faults.Damages[len(faults.Damages)-1], o.Rand.IntN(4) == 0, nodedir.RunsName)
	return true
}

// removeByForce removes a node while it is down. It may come back.
func removeByForce(o *operator, h *host) bool {
	if !o.isIntact() || !h.isLearner && len(o.voters()) < 3 {
		return false // the others have to commit the removal
	}
	o.disrupt(h)
	o.end(h)
	o.Pass(5 * time.Second)
	o.remove(h)
	if o.Rand.IntN(3) > 0 {
		o.launch(h)
	}
	return true
}

func (f *fleet) remove(h *host) {
	h.isRemoved = true
	f.Must("cluster remove", h.ID, "--force")
}

// deleteSetAside deletes the files that rejoin and recover have set aside for the operator.
func (f *fleet) deleteSetAside() {
	for _, h := range f.known() {
		for _, pattern := range []string{"*.before-*", "*/*.before-*"} {
			paths, err := filepath.Glob(filepath.Join(h.Dir(), pattern))
			f.Check(err)
			for _, path := range paths {
				f.Check(os.RemoveAll(path))
			}
		}
	}
}
