package rules

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

//go:embed payer.lua
var payer string

// NamedScript returns the script of a named machine. It calls the service bank.
func NamedScript() string {
	return strings.Replace(payer, "machine = {}", "machine = (function()\n"+ledger+"end)()", 1)
}

// NamedHistory is what a workload has seen of a named machine, beside the rest of its History.
type NamedHistory struct {
	Copies   []Copy      // one for each of History.Restores
	Resumes  []time.Time // when calls resume began, ascending
	Attempts []Attempt   // ascending
	Files    []Contents  // of the backups that the operator has saved
	Final    Contents    // read after History.Last, once all calls had the time to end
}

// Copy is a machine that was restored or recovered.
type Copy struct {
	Backup *Contents // of its file; nil: it was recovered
	Found  Contents  // read from it before its calls were resumed
	// Alone is a time after which no request of an earlier machine arrives at the service.
	Alone time.Time
}

// Named is a workload on a machine other than the default one, and on the machines that take its
// place. It needs exact clocks. One goroutine calls these methods:
//
//	n.Switch(name, file) or n.Recovering(survivor) // begins the next history
//	n.Inspect(history)                             // once its machine works
//	n.Alone()                                      // once the earlier machine is gone
//	n.Resume(false)                                // at any time after Inspect, or not at all
type Named struct {
	*Workload
	epochs map[core.HistoryID]int // the number of restores before each history
}

// StartNamed starts clients on a new machine with NamedScript, in a cluster without faults. The
// service bank of the nodes has to lead to the result, as an http.Handler.
func StartNamed(c Config, t Truth, name string, history core.HistoryID) (*Named, error) {
	n := &Named{newWorkload(c, t), map[core.HistoryID]int{history: 0}}
	n.machine, n.history.Named = name, &NamedHistory{}
	if err := n.setUp(); err != nil {
		return nil, fmt.Errorf("set up machine %s: %w", name, err)
	}
	n.startClients()
	return n, nil
}

// Save saves a backup while there is no fault.
func (n *Named) Save() error {
	return insist(func() error { return n.saveBackup(context.Background(), n.period().endpoints()) })
}

// Switch records that a machine continues from a backup of the present history, or from the file of
// the last Switch. If it has the present name, call Switch after the old machine is deleted, and
// before the new one is created. Otherwise call it once the new one is ready.
func (n *Named) Switch(name, file string) {
	if name != n.named() { // both machines run, and no client may repeat a write in the other
		n.clients.stop()
		time.Sleep(time.Nanosecond) // their calls precede the switch
		defer n.startClients()
	}
	contents, err := contentsOfBackup(file)
	n.recordError(err)
	n.Restored(file)
	n.note(func(h *History) {
		n.machine, h.Named.Copies = name, append(h.Named.Copies, Copy{Backup: &contents})
	})
}

// Recovering records that the machine continues from a replica. Call it when no other is left and
// no node has a leader of it, and before the recovery. What the survivor has applied must be kept.
func (n *Named) Recovering(survivor Node) error {
	c := n.newCaller(nil)
	defer c.close()
	head, err := c.insist(survivor, func() Request {
		return Request{Function: "head", IsQuery: true, IsStale: true}
	})
	n.note(func(h *History) {
		h.Restores = append(h.Restores, Restore{At: time.Now(), Head: head.Record})
		h.Named.Copies = append(h.Named.Copies, Copy{})
	})
	return err
}

// Inspect reads the contents of the newest machine, which has a history, while there is no fault.
func (n *Named) Inspect(history core.HistoryID) error {
	found, err := n.contents()
	n.note(func(h *History) {
		n.epochs[history], h.Named.Copies[len(h.Restores)-1].Found = len(h.Restores), found
	})
	return err
}

// Alone records that no request of an earlier machine than the newest can still arrive.
func (n *Named) Alone() {
	n.note(func(h *History) { h.Named.Copies[len(h.Restores)-1].Alone = time.Now() })
}

// Resume lets the newest machine send its calls, while there is no fault. A copy whose original
// still runs needs isForced.
func (n *Named) Resume(isForced bool) error {
	n.note(func(h *History) { h.Named.Resumes = append(h.Named.Resumes, time.Now()) })
	words := []string{"calls", "resume"}
	if isForced {
		words = append(words, "--force")
	}
	return insist(func() error {
		_, err := n.operateOn(context.Background(), words...)
		return err
	})
}

// drainTime bounds the wait for the last answers. A call is repeated after at most 5 minutes, and
// the service answers one of its first maxRefusals+1 requests.
const drainTime = (maxRefusals + 2) * 5 * time.Minute

// Finish is called once all faults are healed, and calls are resumed. It ends the clients, waits
// for the outside calls, and returns what was seen.
func (n *Named) Finish() *History {
	n.clients.stop()
	err := n.writeLast()
	var final Contents
	for end, pause := time.Now().Add(drainTime), time.Second; err == nil; pause += pause / 4 {
		if final, err = n.contents(); final.isAnswered() || time.Now().After(end) {
			break
		}
		time.Sleep(pause)
	}
	n.recordError(errors.Join(err, n.readBackups()))
	var history History
	n.note(func(h *History) { // the service may go on
		named := *h.Named
		history, history.Named = *h, &named
		history.Ledger, named.Final = final.Records, final
	})
	return &history
}

// Stop ends the clients, unless Finish has done so.
func (n *Named) Stop() { n.clients.stop() }

// readBackups reads the saved backups, and lists the scheduled ones.
func (n *Named) readBackups() error {
	h := &n.history // no client runs, and the service adds only attempts
	for _, b := range h.Backups {
		contents, err := contentsOfBackup(b.File)
		if err != nil {
			return err
		}
		h.Named.Files = append(h.Named.Files, contents)
	}
	scheduled, err := n.scheduled()
	for _, b := range scheduled {
		if epoch, ok := h.epoch(b.Span); ok && epoch == b.epoch { // or its machine was replaced
			h.Backups = append(h.Backups, b.Backup)
		}
	}
	return err
}

// LastScheduled returns the newest scheduled backup of the present history, or nothing.
func (n *Named) LastScheduled() (string, error) {
	scheduled, err := n.scheduled()
	var last Backup
	for _, b := range scheduled {
		if b.epoch == len(n.epochs)-1 && b.Index > last.Index {
			last = b.Backup
		}
	}
	return last.File, err
}

type scheduledBackup struct {
	Backup
	epoch int
}

// scheduled returns the verified backups in Config.BackupDir, which is that of the cluster.
func (n *Named) scheduled() (all []scheduledBackup, _ error) {
	if n.config.BackupDir == "" {
		return nil, nil
	}
	root := filepath.Join(n.config.BackupDir, "machines")
	dirs, err := os.ReadDir(root)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, d := range dirs {
		dir := filepath.Join(root, d.Name())
		list, err := archive.List(context.Background(), archive.Dir(dir))
		if err != nil {
			return nil, err
		}
		for _, b := range list {
			if !b.Verified {
				continue
			}
			file := filepath.Join(dir, b.Name)
			meta, err := backup.Verify(file)
			if err != nil {
				return nil, err
			}
			if epoch, ok := n.epochs[meta.History.ID]; ok {
				all = append(all, scheduledBackup{Backup{
					Span: Span{b.Time, b.Time}, File: file, IsScheduled: true, Index: meta.Snapshot.Index,
				}, epoch})
			}
		}
	}
	return all, nil
}
