package rules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
)

func backupRule() rule {
	return rule{
		name: "2 backups", says: "A backup that says OK holds every write acknowledged before it began.",
		clients: []client{(*Workload).keepSaving}, check: checkBackups,
	}
}

// Backup is a backup that was reported as good.
type Backup struct {
	Span
	File        string
	IsScheduled bool
	Index       core.Index
	Head        Record // the last write in its state; not read from a scheduled backup
}

// backupPause is the mean time between two backups of the operator.
const backupPause = 4 * time.Second

// keepSaving saves backups. Mostly it names one node only, which may be cut off or behind.
func (w *Workload) keepSaving(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, backupPause) {
		p := w.period()
		endpoints := pick(r, p.Nodes).API
		if r.IntN(4) == 0 {
			endpoints = p.endpoints()
		}
		_ = w.saveBackup(ctx, endpoints) // a backup that fails promises nothing
	}
}

func (w *Workload) saveBackup(ctx context.Context, endpoints string) error {
	b := Backup{Span: Span{Begin: time.Now()}, File: filepath.Join(w.config.Dir, w.newID()+".snap")}
	_, err := w.Operate(ctx, "cluster", "snapshot", "save", b.File, "--endpoints", endpoints,
		"--on-machine", cmp.Or(w.named(), core.DefaultMachine))
	if err != nil {
		return err
	}
	b.End = time.Now()
	b.Index, b.Head, err = openBackup(b.File)
	w.recordError(err)
	w.note(func(h *History) { h.Backups = append(h.Backups, b) })
	return err
}

// LastBackup returns the file of the newest backup that the operator has saved in the present
// history of the cluster, or else that from which the history was restored.
func (w *Workload) LastBackup() (file string) {
	w.note(func(h *History) {
		for _, b := range h.Backups {
			if n, ok := h.epoch(b.Span); ok && n == len(h.Restores) {
				file = b.File
			}
		}
		if file == "" {
			file = h.Restores[len(h.Restores)-1].File
		}
	})
	return file
}

// Restored records that the cluster continues from a backup that was made after Start. Call it when
// all nodes of the old cluster have ended, and before one of the new cluster starts.
func (w *Workload) Restored(file string) {
	_, head, err := openBackup(file)
	w.recordError(err)
	w.note(func(h *History) { h.Restores = append(h.Restores, Restore{time.Now(), file, head}) })
}

// openBackup returns the index and the last write of a backup.
func openBackup(path string) (_ core.Index, head Record, _ error) {
	meta, err := loadBackup(path, func(m *session.Machine) error {
		text, err := queryText(m, "head")
		head = parseRecord(text)
		return err
	})
	return meta.Snapshot.Index, head, err
}

// loadBackup loads a backup into a machine, and calls read with it.
func loadBackup(path string, read func(*session.Machine) error) (_ backup.Meta, err error) {
	file, err := os.Open(path)
	if err != nil {
		return backup.Meta{}, err
	}
	defer file.Close()
	body, err := backup.NewReader(file, path)
	if err != nil {
		return backup.Meta{}, err
	}
	inner, err := plugins.OpenMachine("lua", plugins.Env{}, nil)
	if err != nil {
		return backup.Meta{}, err
	}
	machine := session.Wrap(inner)
	if err = machine.Restore(body); err == nil {
		err = read(machine)
	}
	if err = errors.Join(err, machine.Close()); err != nil {
		return backup.Meta{}, fmt.Errorf("load %s: %w", path, err)
	}
	return body.Meta(), nil
}

// queryText runs a query without arguments.
func queryText(m *session.Machine, function string) (string, error) {
	query, err := scripting.EncodeCall(function)
	if err != nil {
		return "", err
	}
	result := m.Query(query)
	if result.Failure != nil {
		return "", result.Failure
	}
	text, err := scripting.DecodeValue(result.Value)
	return fmt.Sprint(text), err
}

// listScheduled records the scheduled backups that are marked as verified.
func (w *Workload) listScheduled() error {
	dirs, err := os.ReadDir(w.config.BackupDir)
	if w.config.BackupDir == "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for i := 0; err == nil && i < len(dirs); i++ {
		dir := filepath.Join(w.config.BackupDir, dirs[i].Name())
		var list []archive.Backup
		list, err = archive.List(context.Background(), archive.Dir(dir))
		for _, b := range list {
			if !b.Verified {
				continue
			}
			file := filepath.Join(dir, b.Name)
			meta, failure := backup.Verify(file)
			err = errors.Join(err, failure)
			w.history.Backups = append(w.history.Backups, Backup{
				Span: Span{b.Time, b.Time}, File: file, IsScheduled: true, Index: meta.Snapshot.Index,
			})
		}
	}
	return err
}

func checkBackups(h *History, v *Verdict) {
	acks := h.acks()
	for _, b := range h.Backups {
		n, ok := h.epoch(b.Span)
		if !ok {
			continue
		}
		want := acks[n].before(b.Begin)
		if b.IsScheduled {
			v.judge("scheduled backups", b.Index >= want.Index, b.End, "%s ends at entry %d, before %v",
				filepath.Base(b.File), b.Index, want)
			continue
		}
		v.judge("saved backups", b.Head.Number >= want.Number && b.Index >= b.Head.Index, b.End,
			"%s ends at entry %d with %v, want at least %v", filepath.Base(b.File), b.Index, b.Head, want)
	}
	for _, r := range h.Restores {
		if n := r.Head.Number; h.Ledger != nil && n != 0 && h.survives(len(h.Restores)-1, r.Head) {
			v.judge("restores", 0 < n && n <= len(h.Ledger) && h.Ledger[n-1] == r.Head, r.At,
				"the restored cluster lacks %v of its backup", r.Head)
		}
	}
}
