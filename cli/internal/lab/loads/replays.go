package loads

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
)

// digestTime is how long a cluster at rest has to agree on a digest, and to save it.
const digestTime = 3 * time.Second

// replayLoad restarts all nodes with a library that has changed in a way that no example shows.
type replayLoad struct {
	*whole.World
	machine  *whole.Machine
	programs whole.Programs
}

func replays() []whole.Part {
	l := new(replayLoad)
	return []whole.Part{{
		Name: "changed-library", Kind: whole.Work, Odds: 15,
		OnlyBecause: "its subject is the start of a node",
		Needs:       []whole.Trait{whole.Kept, whole.LargeDisks},
		Claims:      []string{"the programs of the nodes"},
		Prepare:     func(w *whole.World) { l.machine = w.PlaceNamed("changed-library", whole.Noting) },
		Configure:   func(_ *whole.World, c *server.Config) { l.programs.Configure(c) },
		Start: func(w *whole.World) whole.Load {
			l.World = w
			w.Create(l.machine)
			return whole.Load{}
		},
		Strikes: []whole.Strike{{Name: "change a library", Weight: 10, AtRest: true, Begin: l.change}},
	}}
}

// change writes, restarts all nodes with the changed library, and then with the former one.
func (l *replayLoad) change(w *whole.World) bool {
	w.CheckReplays()
	w.Expect("replay_differs")
	w.Unsettle("change a library")
	var written core.Reply
	w.Await("a write to "+l.machine.Name, func() (err error) {
		written, err = l.send(w.IDs()[0], core.Request{Kind: core.RequestCommand}, "note")
		return err
	})
	w.Pass(digestTime)
	l.restartAll(whole.ChangedLibrary)
	w.Pass(rules.SettleTime)
	l.checkStopped(written.Index)
	l.restartAll(whole.WithLibrary)
	w.TakeReplayAlarms()
	for _, id := range w.IDs() {
		w.Await("a read with the former library", func() error { return l.read(id, core.Linearizable) })
	}
	return true
}

func (l *replayLoad) restartAll(program whole.Program) {
	faults.End(l.World, "replace all programs", rules.Killed, l.IDs()...)
	for _, id := range l.Shuffled() {
		l.programs.Set(id, program)
		faults.Restart(l.World, id)
		_ = l.read(id, core.Stale) // it may fail, but must not see the replay
	}
}

// checkStopped demands a difference of each replica that has replayed the entry at written.
func (l *replayLoad) checkStopped(written core.Index) {
	var census directory.Census
	l.Await("a survey", func() error {
		return l.Ask(l.IDs()[0], directory.Request{Verb: directory.Survey}, &census)
	})
	j, stopped := l.World.ReplayJudge(), 0
	for _, h := range census.Nodes {
		for _, r := range h.Replicas {
			if r.Name != l.machine.Name || r.SnapshotIndex >= written {
				continue
			}
			stopped++
			j.Holds("changed programs", r.Replay != nil && r.Replay.State == core.ReplayDiffers,
				"node %d has replayed entry %d with a changed library: %+v", h.Node, written, r.GroupStatus)
		}
	}
	for _, id := range l.IDs() {
		_ = l.read(id, core.Stale) // a replica with a later snapshot may answer
	}
	if stopped > 0 {
		why, _ := l.Operate(rules.SettleTime, "cluster", "why") // it fails for findings
		j.Holds("findings", strings.Contains(why, "accept-replay"), "cluster why says %s", why)
		logged := l.World.TakeReplayAlarms()
		j.Holds("log lines", len(logged) >= stopped, "%d replicas differ; logged: %v", stopped, logged)
	}
}

// read reads the machine through a node. An answer must have the words of the former library.
func (l *replayLoad) read(id core.NodeID, level core.ReadLevel) error {
	reply, err := l.send(id, core.Request{Kind: core.RequestQuery, Level: level}, "words")
	if err == nil {
		words := string(reply.Result.Value)
		j := l.World.ReplayJudge()
		j.Holds("reads", !strings.Contains(words, "wrong"), "node %d has %q", id, words)
	}
	return err
}

func (l *replayLoad) send(id core.NodeID, r core.Request, call string) (core.Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	n, err := l.Host(id).Machine(ctx, l.machine.Name)
	data, invalid := scripting.EncodeCall(call)
	if err = errors.Join(err, invalid); err != nil {
		return core.Reply{}, fmt.Errorf("node %d: %w", id, err)
	}
	r.Data = data
	return n.Do(ctx, r)
}
