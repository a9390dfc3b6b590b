package advice

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// This file has the directed cases in which a node or its data are wrong or gone.

// stamped is marked with a command whose effect depends on the program of a node.
func stamped() string {
	return strings.NewReplacer(
		"return { name", `local stamp = library("stamp", 1)`+"\nreturn { name",
		"commands = {", "commands = {\n    stamp = function() marks:set(stamp.word(1)) end,",
	).Replace(marked())
}

// setProgram restarts some nodes together with another program.
func (in *incident) setProgram(p whole.Program, hosts ...*host) {
	for _, h := range hosts {
		in.end(h)
		in.programs.Set(h.ID, p)
	}
	for _, h := range hosts {
		in.launch(h)
	}
	in.Pass(settleTime)
}

// stamp calls that command of the machine with three replicas.
func (in *incident) stamp() {
	in.Await("stamp", func() error {
		_, err := in.running()[0].call(replicated, "stamp", settleTime)
		return err
	})
	in.Pass(2 * time.Second)
}

// outvoteState has one of three replicas compute another state.
func outvoteState(in *incident) {
	h := holders(in.operator, replicated)[2]
	in.setProgram(whole.ChangedLibrary, h)
	in.stamp()
	in.mustName(in.follow("cluster resync", h), replicated)
	in.cure()
	in.mustAnswer(replicated, "marks", "right")
}

// splitStates has the leader compute another state than the only other replica that runs.
func splitStates(in *incident) {
	all := holders(in.operator, replicated)
	wrong, right, away := all[0], all[1], all[2]
	in.setProgram(whole.ChangedLibrary, wrong)
	in.Must("cluster transfer", wrong.ID, "--on-machine", replicated)
	in.end(away)
	in.stamp()
	in.mustName(in.follow(fmt.Sprint("cluster resync ", wrong.ID), wrong, right), replicated)
	in.mustAnswer(replicated, "marks", "right")
	in.cure()
}

// changeAllPrograms restarts all nodes with a program that replays their logs differently.
func changeAllPrograms(remedy string) func(*incident) {
	return func(in *incident) {
		in.stamp()
		in.setProgram(whole.ChangedLibrary, in.members()...)
		in.ownActs = map[string]act{"revert_node": func(o *operator, s diagnose.Step) error {
			in.setProgram(whole.WithLibrary, o.about(s)...)
			return nil
		}}
		loss := in.follow(remedy, in.members()...)
		in.cure()
		if loss == nil {
			in.mustAnswer(replicated, "marks", "right")
		} else {
			in.mustName(loss, replicated)
			in.mustAnswer(replicated, "marks", "wrong")
		}
	}
}

// changeOneProgram is changeAllPrograms for one node.
func changeOneProgram(in *incident) {
	h := holders(in.operator, replicated)[2]
	in.stamp()
	in.setProgram(whole.ChangedLibrary, h)
	in.mustName(in.follow("cluster resync", h), replicated)
	in.cure()
	in.mustAnswer(replicated, "marks", "right")
}

// forkLogs has both sides of a fork commit entries of each machine.
func forkLogs(in *incident) {
	f := &fork{operator: in.operator, saved: map[string]bool{}}
	writes := func(n int) map[string]int {
		return map[string]int{core.DefaultMachine: n, replicated: n}
	}
	all := holders(in.operator, replicated)
	f.inject(all[0], all[1], all[2], side{0, writes(3)}, side{1, writes(1)})
	f.noteHolders()
	f.fork = f
	mustCure(in.operator, in.cause)
	f.checkMarks()
	in.isCured = true
}

// damageTable damages a table of pebble on the node with the only replica of a machine. The store
// cannot repair it.
func damageTable(in *incident) {
	h := holders(in.operator, single)[0]
	in.reboot(h) // the start writes a table
	in.write()
	tables, err := filepath.Glob(filepath.Join(h.Dir(), "pebble", "*.sst"))
	in.Check(err)
	file, err := os.OpenFile(tables[0], os.O_WRONLY, 0)
	in.Check(err)
	_, err = file.WriteAt([]byte("damage"), 16)
	in.Check(err)
	in.Check(file.Close())
	in.Pass(12 * time.Second)
	h.isHarmed = true
	in.follow("stop_clients", h)
	in.tally.givenUp = nil // "no write is lost if none follows the backups"
	in.cure()
}

// startInOtherCluster starts a member on an empty directory with another --cluster. If it is also
// given no peers, it begins a history of its own.
func startInOtherCluster(isAlone bool) func(*incident) {
	return func(in *incident) {
		h := except(in.members(), holders(in.operator, single)...)[0]
		in.write()
		in.end(h)
		h.wipe()
		in.clusters[h.ID] = "other"
		if isAlone {
			h.setPeers(nil)
		}
		in.launch(h)
		in.ownActs = map[string]act{
			"set_aside": onEach(func(o *operator, h *host) {
				o.end(h)
				h.wipe()
				delete(in.clusters, h.ID)
			}),
			"start_empty": func(o *operator, s diagnose.Step) error {
				if at := slices.Index(s.Flags, "--cluster"); at >= 0 {
					in.clusters[h.ID] = strings.Replace(s.Flags[at+1], "NAME", in.Name(), 1)
				}
				return startEmpty(o, s)
			},
		}
		if isAlone {
			in.follow(fmt.Sprint("set_aside", idsOf([]*host{h})), h)
		} else {
			in.follow("start_empty[", h)
		}
		in.cure()
	}
}

// emptyAll destroys all disks, and starts all nodes with --join.
func emptyAll(in *incident) {
	backup := filepath.Join(in.Dir, "backup")
	in.Must("cluster snapshot save", backup, "--all")
	saved := maps.Clone(in.tally.acknowledged)
	in.write()
	for _, h := range in.members() {
		in.end(h)
		h.wipe()
	}
	clear(in.tally.written) // no disk has them, and the restored machines use their indexes again
	for _, h := range in.members() {
		h.Join = true
		in.launch(h)
	}
	in.ownActs = map[string]act{"restore": func(o *operator, _ diagnose.Step) error {
		killAll(o)
		o.Restore(o.IDs(), backup)
		for _, h := range o.members() {
			o.launch(h)
		}
		for _, name := range []string{replicated, single} {
			o.Must("machine restore", name, backup)
		}
		return nil
	}}
	in.follow("restore", in.members()[1:]...) // the voters according to the first node
	for name, count := range saved {
		in.mustAnswer(name, "count", count)
	}
	in.cure()
}

// stuckTime is how long a creation or a drop waits for a node before that is a finding.
const stuckTime = 30 * time.Second

// recoverDuringCreation loses the majority while a machine is being created.
func recoverDuringCreation(in *incident) {
	survivor := holders(in.operator, single)[0]
	lost := except(in.members(), survivor)
	in.Must("cluster transfer", survivor.ID)
	in.write()
	in.end(lost[0])
	in.Check(in.Ask(survivor.ID, directory.Request{
		Verb: directory.Create, Name: hoard, Replicas: 3, Script: []byte(hoardScript),
	}, nil))
	for _, h := range lost {
		in.end(h)
		h.wipe()
	}
	in.take("no_quorum", "tidelock recover", lost...)
	in.mustName(in.follow("machine drop", append(lost, survivor)...), hoard)
	in.cure()
}

// blockDrop drops a machine while the node with the only replica of another is down.
func blockDrop(remedy string) func(*incident) {
	return func(in *incident) {
		h := holders(in.operator, single)[0]
		in.CreateMachine(hoard, hoardScript, 3)
		in.write()
		in.end(h)
		in.Pass(settleTime)
		in.Must("machine drop", hoard, "--confirm", hoard)
		in.Pass(stuckTime)
		if remedy != "start_node" {
			h.wipe()
			h.isRetired = true
		}
		in.follow(remedy, h)
		in.cure()
	}
}
