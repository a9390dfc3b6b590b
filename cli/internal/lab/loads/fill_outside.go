package loads

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// meetFullDisks lets other programs take the last byte of one, most or all disks, when the machine
// has some data. It checks what has to go on, and that deletions make room while they keep it.
func (l *fillLoad) meetFullDisks(w *whole.World) {
	least, most := l.room(w)
	l.space.Fill(rules.Filling{
		ValueBytes: l.valueBytes, Writers: 2, Least: least / 16, Most: least / 3, MayFit: true,
	}, l.serve)
	l.endIfViolated(w)
	ids := w.Shuffled()
	ids = ids[:whole.Pick(w, 1, len(ids)/2+1, len(ids))]
	w.Pass(w.Between(0, 3*time.Second))
	g := l.status(w)
	l.notePeak(g)
	isOnDisk := g.DiskBytes >= g.Size/2 // a deferred command is far shorter than its value
	w.Unsettle(fmt.Sprint("other programs fill the disks of ", ids))
	for _, id := range ids {
		w.Host(id).Volume.Fill(0)
	}
	w.Pass(w.Between(0, time.Second))
	l.space.Serve(len(ids) > 1 || l.small.Replicas == 1)
	w.Pass(time.Second)
	if free, size := w.Host(ids[0]).Volume.Space(""); free < size/8 { // compacting may have made room
		l.space.Explain(ids[0])
	}
	if len(ids) == len(w.IDs()) { // the machine has to be refused
		l.space.Fill(rules.Filling{ValueBytes: l.valueBytes, Writers: 1, Most: 2 * most}, nil)
	}
	l.endIfViolated(w)
	if id := w.Shuffled()[0]; w.Rand.IntN(3) > 0 {
		faults.End(w, "end a node", whole.Pick(w, rules.Killed, rules.Stopped), id)
		l.restart(w, id, slices.Contains(ids, id))
	}
	// Nothing is freed on a node without a replica, so the operator frees space, as refusals advise.
	// The same holds beside other loads, whose writes use up a reserve as small as these.
	d, err := w.List()
	for _, id := range ids {
		if err != nil || l.large.MaxSize != 0 || !holds(d, l.large.Name, id) || w.Loads() > 1 {
			w.Host(id).Disk.Release()
		}
	}
	w.Pass(time.Second)
	l.space.Verify()
	l.dropDeferred(w)
	l.space.DeleteAll()
	if isOnDisk {
		l.space.AwaitRoom(l.valueBytes)
	}
	for _, id := range ids {
		w.Host(id).Disk.Release()
	}
	w.AfterHeal(func() { l.empty(w) })
}

// holds reports whether a node has a replica of a machine.
func holds(d *directory.Directory, machine string, id core.NodeID) bool {
	g := d.Find(machine, directory.Ready)
	return machine == core.DefaultMachine || g != nil && slices.Contains(g.Replicas, id)
}

// restart starts a node. If its disk is full, it may have lost the files that keep space free, as
// one of an earlier version has never had them. It has to answer, and starts once there is room.
func (l *fillLoad) restart(w *whole.World, id core.NodeID, isFull bool) {
	h := w.Host(id)
	isBare := isFull && w.Rand.IntN(2) == 0
	if isBare {
		w.Note("node %d has no reserve", id)
		v := h.Disk.Mount(h.Dir(), 0)
		files, _ := filepath.Glob(filepath.Join(h.Dir(), "reserve*")) // the pattern is valid
		for _, file := range files {
			w.Check(v.Remove(file))
		}
		v.Fill(0)
	}
	w.Node(id).State = rules.Running
	w.Tell(fmt.Sprint("start node ", id))
	started := make(chan error, 1)
	go func() { started <- h.TryStart() }() // ends once the disk has room
	w.Pass(2 * time.Second)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	config := client.Config{Dial: w.Dial}
	if w.Users.Admin != "" {
		config.Credentials = &core.Credentials{Token: w.Users.Admin}
	}
	s, err := config.StatusAt(ctx, h.API)
	switch {
	case err != nil || len(started) > 0:
	case !isBare:
		err = fmt.Errorf("node %d does not start", id)
	case s.Disk == nil || s.Disk.State != core.DiskFull:
		err = fmt.Errorf("node %d waits, and its status does not say why: %+v", id, s.Disk)
	}
	l.space.Room.Succeeds("starts", err)
	if isBare && err == nil {
		l.space.Explain(id)
	}
	if isBare || err != nil {
		h.Disk.Release()
	}
	w.Check(<-started)
}
