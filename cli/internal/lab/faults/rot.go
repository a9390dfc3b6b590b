package faults

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// rot damages the files of nodes, and does what the manual asks of the operator.
type rot struct {
	*whole.World
	store string // the directory of the store
	log   repairLog
}

func damagedFiles() whole.Part {
	r := new(rot)
	return whole.Part{
		Name: "damaged-files", Kind: whole.Fault, Odds: 30, Needs: []whole.Trait{whole.SameMachines},
		Causes:  []string{"replica_replaced", "files_damaged", "files_repaired"},
		Prepare: r.prepare, Configure: r.configure,
		Strikes: []whole.Strike{
			{Name: "damage replicas", Weight: 7, AtRest: true, Begin: r.damageReplicas},
			{Name: "damage any file", Weight: 2, AtRest: true, Begin: r.damageAnyFile},
			{Name: "flip a bit in a small file", Weight: 3, AtRest: true, Begin: r.flipSmallFile},
			{Name: "damage a running node", Weight: 4, AtRest: true, Begin: r.damageRunning},
			{Name: "flip a bit in a frame header", Weight: 2, AtRest: true, Begin: r.flipFrameHeader},
		},
	}
}

func olderCopies() whole.Part {
	return whole.Part{
		Name: "older-copies", Kind: whole.Fault, Odds: 25, Needs: []whole.Trait{whole.SameMachines},
		Strikes: []whole.Strike{
			{Name: "put an older copy back", Weight: 3, AtRest: true, Begin: putOlderCopyBack},
			{Name: "start on a copy of a running node", Weight: 3, AtRest: true, Begin: startOnRunningCopy},
		},
	}
}

func (r *rot) prepare(w *whole.World) {
	r.World = w
	r.log.reset()
}

func (r *rot) configure(_ *whole.World, c *server.Config) {
	r.store = cmp.Or(c.Store.Name, "wal")
	c.SnapshotEntries = cmp.Or(c.SnapshotEntries, 20) // or a seed would end before the first
	own := repairHandler{&r.log, replica{node: c.ID}}
	c.Log = slog.New(slog.NewMultiHandler(c.Log.Handler(), own))
}

func (r *rot) judge() *rules.Judge {
	return r.Judge("damage", "Damage to one replica costs that replica only. It is reported, and "+
		"replaced under a new disk id once a majority works without it.")
}

// begin announces damage to a machine, or without a name to any. At the end of the round it checks
// which replicas have new disk ids.
func (r *rot) begin(event, machine string) {
	r.log.reset()
	before, earlier := disksAtRest(r.World)
	r.Unsettle(event)
	r.AfterHeal(func() {
		after, d := disksAtRest(r.World)
		j, found, deleted := r.judge(), r.log.replicas(logFound), r.log.replicas(logDeleting)
		for _, p := range deleted {
			j.Holds("new disks", after[p] != before[p] || after[p] == 0,
				"%s: %v was deleted, and still has the disk %v", event, p, before[p])
			j.Holds("reports in the log", slices.Contains(found, p),
				"%s: %v was deleted, and the log names no damage", event, p)
		}
		for p, disk := range after {
			g := d.Find(p.machine, directory.Ready)
			if old := earlier.Group(g.ID); machine != "" && old != nil && old.Epoch == g.Epoch {
				j.Holds("votes", disk == before[p] || p.machine == machine && slices.Contains(deleted, p),
					"%s: %v has lost its vote", event, p)
			}
		}
	})
}

// disksAtRest waits for rest, and returns the disk ids of all replicas of named machines.
func disksAtRest(w *whole.World) (map[replica]core.DiskID, *directory.Directory) {
	var census directory.Census
	w.Rest()
	w.Await("survey the replicas", func() (err error) {
		census, err = w.Unrest()
		return err
	})
	disks := map[replica]core.DiskID{}
	for _, h := range census.Nodes {
		for _, r := range h.Replicas {
			for _, m := range r.Members {
				if r.Role == "leader" {
					disks[replica{r.Name, m.ID}] = m.Disk
				}
			}
		}
	}
	return disks, census.Directory
}

// damageAnyFile damages a file of a stopped node that has no only replica.
func (r *rot) damageAnyFile(w *whole.World) bool {
	id, ok := expendable(w)
	if !ok {
		return false
	}
	r.begin(fmt.Sprint("damage a file of node ", id), "")
	End(w, "stop it", rules.Stopped, id)
	names := slices.Concat(filesOf(w, id, r.store+"/*"), SnapshotsOf(w, id, core.DefaultGroup))
	d, name := whole.Pick(w, Damages...), whole.Pick(w, names...)
	if w.Rand.IntN(4) == 0 {
		small := slices.Concat(filesOf(w, id, nodedir.ReplicasName), filesOf(w, id, nodedir.DigestsName),
			[]string{nodedir.RunsName})
		d, name = whole.Pick(w, Damages[1:]...), whole.Pick(w, small...) // see flipSmallFile
	}
	w.Note("%s %s", d.Name, name)
	DamageFiles(w, id, d, name)
	if startOrRejoin(w, id) == nil {
		replaceSuspectDisk(w, id)
	}
	return true
}

// replaceSuspectDisk lets a node that has started on a damaged file come to rest, and then empties
// its directory. Otherwise it could find the damage when a later fault leaves no other majority.
func replaceSuspectDisk(w *whole.World, id core.NodeID) {
	for end := time.Now().Add(whole.Patience); time.Now().Before(end); w.Pass(time.Second / 4) {
		if err := w.Host(id).Reap(); errors.Is(err, core.ErrCorrupt) {
			w.Note("node %d exits: %v", id, err)
			rejoin(w, id)
			Restart(w, id)
			return
		} else if err != nil {
			w.Check(fmt.Errorf("node %d stopped unexpectedly: %w", id, err))
		}
		if _, err := w.Unrest(); err == nil {
			break
		}
	}
	w.Rest()
	End(w, "replace the disk", rules.Killed, id)
	w.Host(id).LoseDisk()
	Restart(w, id)
}

// putOlderCopyBack sets the directory of a node back, whose replicas may have moved away since.
func putOlderCopyBack(w *whole.World) bool {
	id, ok := expendable(w)
	if !ok {
		return false
	}
	w.Unsettle(fmt.Sprint("copy the directory of node ", id))
	putBack := CopyDisk(w, id)
	if w.Rand.IntN(2) == 0 && !w.Truth.LacksRoom() && w.Keeps(whole.Kept) {
		_, _ = w.Try("cluster drain --wait 4s", id) // it fails without a node to move to
		w.Rest()
		w.Must("cluster drain --cancel", id)
	} else {
		w.Pass(w.Between(0, 5*time.Second))
	}
	End(w, "put the older copy back", whole.Pick(w, rules.Killed, rules.Stopped), id)
	putBack()
	rejoin(w, id)
	Restart(w, id)
	w.Pass(time.Second) // until then, a leader may count the replicas that the node had
	return true
}

// startOrRejoin starts a node. If that refuses its data, it rejoins, and the refusal is returned.
func startOrRejoin(w *whole.World, id core.NodeID) (refusal error) {
	w.Node(id).State = rules.Running
	w.Tell(fmt.Sprint("start node ", id))
	if refusal = w.Host(id).TryStart(); !errors.Is(refusal, core.ErrCorrupt) {
		w.Check(refusal)
		return nil
	}
	w.Note("  %v", refusal)
	rejoin(w, id)
	w.Host(id).Start()
	return refusal
}

// rejoin does what tidelock rejoin does. The operator removes what that sets aside when the faults
// end, or from a small disk at once.
func rejoin(w *whole.World, id core.NodeID) {
	h := w.Host(id)
	done, err := datadir.Rejoin(h.Dir(), nil)
	w.Check(err)
	w.Note("rejoin node %d: it keeps %v, and empties %v", id, done.Kept, done.Emptied)
	remove := func() {
		for _, dir := range []string{h.Dir(), nodedir.Snapshots(h.Dir())} {
			paths, _ := filepath.Glob(filepath.Join(dir, "*.before-rejoin-*")) // the pattern is valid
			for _, path := range paths {
				w.Check(os.RemoveAll(path))
			}
		}
	}
	if h.Disk == nil {
		w.OnHeal(remove)
		return
	}
	remove()
	// Rejoin does not see the size of this disk, and preallocates a new log as for a large one.
	if used := h.Disk.Mount(h.Dir(), 0).Used(); used > (h.Disk.Size-h.Disk.Base)/4*3 {
		h.Disk.Size += used
	}
}
