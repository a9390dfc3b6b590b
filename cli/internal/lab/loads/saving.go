package loads

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// savingLoad saves all machines, and follows the writes of its own. Those are not in
// World.Replicas, so no other part changes their numbers of replicas.
type savingLoad struct {
	first    *whole.Machine
	fleet    *rules.Fleet
	names    int  // counts the machines that a strike has created
	isSaving bool // in this round
}

// savings returns that load, and one that also loses all disks in the end. No other load could
// follow that restore, and it cannot follow that of another part.
func savings() []whole.Part {
	restoring := saving("restore-all", 10, (*savingLoad).loseAll)
	restoring.Needs = append(restoring.Needs, whole.WAL, whole.LargeDisks)
	restoring.Breaks = []whole.Trait{whole.Kept}
	return []whole.Part{saving("saving", 20, nil), restoring}
}

func saving(
	name string, odds int, restore func(*savingLoad, *whole.World) *rules.ClusterRestore,
) whole.Part {
	l := new(savingLoad)
	return whole.Part{
		Name: name, Kind: whole.Work, Odds: odds, Needs: []whole.Trait{whole.Kept},
		OnlyBecause: "its subject is a command of the operator",
		Prepare:     func(w *whole.World) { l.first = w.Place(name, rules.Script(1)) },
		Start: func(w *whole.World) whole.Load {
			l.start(w)
			return whole.Load{Tell: l.fleet.Tell, Finish: func() []rules.Verdict {
				w.Check(l.fleet.Save())
				var r *rules.ClusterRestore
				if restore != nil {
					r = restore(l, w)
				}
				return []rules.Verdict{l.fleet.Finish(r).Check()}
			}}
		},
		Strikes: []whole.Strike{{Name: "save all machines", Weight: 20, Begin: l.save}},
	}
}

// start creates machines, one of them under a name that was used before.
func (l *savingLoad) start(w *whole.World) {
	l.fleet = rules.NewFleet(w.Create(l.first), w.Truth)
	w.Cleanup(l.fleet.Stop)
	first := &rules.Life{Name: l.first.Name, MaxSize: l.first.MaxSize}
	first.Replicas = w.Replicas[first.Name]
	delete(w.Replicas, first.Name)
	l.fleet.Follow(first)
	l.create(w, "saved-a")
	l.create(w, "saved-b")
	w.Pass(w.Between(0, setups.BackupEvery))
	w.Check(l.fleet.Drop(context.Background(), "saved-a"))
	l.create(w, "saved-a")
}

func drawLife(w *whole.World, name string) *rules.Life {
	return &rules.Life{
		Name: name, Replicas: whole.Pick(w, replicaCounts(w)...),
		MaxSize: whole.Pick[int64](w, 0, 1<<30, 2<<30),
	}
}

// create creates a machine while there is no fault, and starts its client.
func (l *savingLoad) create(w *whole.World, name string) {
	life := drawLife(w, name)
	w.Rest()
	w.Create(&whole.Machine{
		Name: name, Script: rules.Script(1), Replicas: life.Replicas, MaxSize: life.MaxSize,
	})
	delete(w.Replicas, name)
	l.fleet.Follow(life)
}

// save saves the cluster a few times, until the faults of the round end. Each file has to have the
// machines of all loads.
func (l *savingLoad) save(w *whole.World) bool {
	if l.isSaving {
		return false
	}
	l.isSaving = true
	w.Tell("save all machines")
	before, since := w.Look().Directory, len(l.fleet.Saves())
	l.fleet.StartSaving()
	w.OnHeal(l.fleet.StopSaving)
	w.AfterHeal(func() {
		l.isSaving = false
		checkSaved(w, l.fleet.Saves()[since:], before)
	})
	if w.Rand.IntN(2) == 0 {
		w.Disturb()
	}
	if w.Rand.IntN(2) == 0 {
		l.createAndDrop(w)
	}
	w.Pass(w.Between(0, 2*time.Second))
	return true
}

// checkSaved checks that some backups have each machine that existed before them, and still does.
func checkSaved(w *whole.World, saves []rules.ClusterBackup, before *directory.Directory) {
	j := w.Judge("saved machines", "A backup of the cluster has the machines of all loads.")
	for _, g := range w.Rest().Groups {
		if old := before.Group(g.ID); old == nil || old.State != directory.Ready {
			continue
		}
		for _, b := range saves {
			_, has := b.Machines[g.Name]
			j.Holds("machines", has, "%s lacks machine %s", filepath.Base(b.File), g.Name)
		}
	}
}

// createAndDrop creates and drops machines. Both may time out, and take effect later.
func (l *savingLoad) createAndDrop(w *whole.World) {
	w.Unsettle("create and drop machines")
	for range 1 + w.Rand.IntN(3) {
		l.names++
		life := drawLife(w, fmt.Sprint("brief", l.names))
		ctx, cancel := context.WithTimeout(context.Background(), 4*time.Second)
		err := l.fleet.Create(ctx, life)
		if err == nil {
			w.Pass(w.Between(0, time.Second))
			err = l.fleet.Drop(ctx, life.Name)
		}
		cancel()
		w.Note("  %s: %.300v", life.Name, err)
		if err != nil {
			return // a machine that is left is like those of other loads
		}
	}
}

// chooseBackup returns one of the files, or the scheduled backups.
func (l *savingLoad) chooseBackup(w *whole.World) rules.ClusterBackup {
	if w.BackupDir == "" || !w.Keeps(whole.ExactClocks) { // their names have the time of day
		return whole.Pick(w, l.fleet.Saves()...)
	}
	b := rules.ClusterBackup{File: "file://" + filepath.Join(w.BackupDir, w.Name()), Fresh: time.Now()}
	w.Pass(2*setups.BackupEvery + w.Between(0, setups.BackupEvery))
	// The newest backup of the default machine may know of neither change.
	l.create(w, "saved-c")
	w.Check(l.fleet.Drop(context.Background(), "saved-b"))
	w.Pass(time.Millisecond)
	b.Begin = time.Now()
	w.Pass(setups.BackupEvery / 2)
	b.End = time.Now()
	return b
}

// lastingUsers describes the users of the setup access. Other loads may add users after a backup.
func lastingUsers(w *whole.World) string {
	var users []map[string]any
	w.Check(json.Unmarshal([]byte(w.Must("user list --output json")), &users))
	return fmt.Sprint(slices.DeleteFunc(users, func(u map[string]any) bool {
		return u["name"] != "root" && u["name"] != "app"
	}))
}

// restoreCommand leaves out the endpoint, since World.Restore does not give the nodes' addresses.
var restoreCommand = regexp.MustCompile(`tidelock (machine restore --all .* --cluster \S+)`)

// loseAll destroys all nodes, and restores them and the machines as tidelock restore says.
func (l *savingLoad) loseAll(w *whole.World) *rules.ClusterRestore {
	r := &rules.ClusterRestore{From: l.chooseBackup(w)}
	r.UsersBefore = lastingUsers(w)
	w.Unsettle("lose all disks, and restore " + r.From.File)
	faults.End(w, "lose all disks", rules.Killed, w.IDs()...)
	l.fleet.Stop()
	w.AwaitMachines()
	next := restoreCommand.FindStringSubmatch(w.Restore(w.IDs(), r.From.File))
	w.Heal()
	for _, id := range w.IDs() {
		w.AwaitVoter(id)
	}
	restore := func(limit time.Duration) (err error) {
		if next != nil { // otherwise the checker reports the machines that are missing
			_, err = w.Operate(limit, strings.Fields(strings.ReplaceAll(next[1], "'", ""))...)
		}
		return err
	}
	_ = restore(w.Between(1, time.Second) >> w.Rand.IntN(5)) // it is interrupted
	w.Check(restore(whole.Patience))
	r.At, r.UsersAfter = time.Now(), lastingUsers(w)
	var err error
	r.Found, err = l.fleet.Machines()
	w.Check(err)
	w.Check(l.fleet.WriteToAll(r.Found))
	w.Check(restore(whole.Patience))
	r.Again, err = l.fleet.Machines()
	w.Check(err)
	return r
}
