package datadir

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/scripting"
)

// ErrSameName is returned by Restore if the new cluster needs another name than the old one.
var ErrSameName = errors.New("datadir: the cluster has the name of the backup")

// RestoreRequest describes a node of a new cluster whose state comes from a backup.
type RestoreRequest struct {
	File    string // the backup
	Dir     string // the data directory; it must be empty
	Cluster string // the name of the new cluster
	Members core.Membership
	// IsForming makes the node serve only once its cluster has three voters. The cluster may then
	// keep its name, if the backup has a history.
	IsForming bool
	// ResetTime sets the time of the log back to the time of the backup, if it is ahead.
	ResetTime bool
	Meter     *progress.Meter
	// Machines are the named machines that belong to the backup; nil: those that it lists.
	Machines []string
	// Groups describe those of Machines that the backup does not list, or that were replaced since.
	// The new cluster records their histories; see directory.Directory.Unrestored. For a group in the
	// state directory.Unrestored, History.From is the last entry of the state that the restore has
	// chosen, which a later restore then takes too; zero: the newest.
	Groups []*directory.Group
	// At is the time that the user has asked for, if any. The node keeps it for machine restore.
	At time.Time
	// Commit, unless it is nil, is called once the backup is loaded. Its error ends the restore.
	Commit func() error

	Store, Machine string // names of plugins; an empty Machine means the backup's plugin
	StoreOptions   map[string]string
	MachineOptions func(plugin string) map[string]string // nil: the defaults
	Env            plugins.Env                           // for both plugins, except Dir

	of backup.Meta // as the default machine
}

// Restored is the result of Restore.
type Restored struct {
	Meta    core.SnapshotMeta // with the members of the new cluster
	Digest  uint64            // of the state in the backup; zero: the machine has none
	History core.HistoryID    // the old cluster's history; zero: the backup has none
	Earlier core.HistoryID    // the one that History continues; zero: none
	Level   core.FeatureLevel // the old cluster's feature level
	Ahead   time.Duration     // how far the log's time is ahead of the time of the backup
	SetBack time.Duration     // how far ResetTime has moved the time of the log

	HasAccess bool // access control is on
	HasCalls  bool // a script has had a service, so outside calls are paused

	// Of is the machine of the backup, whose floor was dropped; empty: core.DefaultMachine.
	Of string
	// Machines are those in the backup's machine directory, which the new cluster does not have.
	Machines []string

	plugin string   // of the machine
	notes  []string // the lines of nodedir.UnrestoredName
}

// Restore creates the data directory of a node of a new cluster from a backup. It first reads the
// whole backup to check it. Every node of the new cluster is restored from the same file, with the
// same cluster and members.
//
// The identity is written last, and a node does not start without it. Errors: exit.ErrUsage,
// core.ErrCorrupt, and those of the plugins.
func Restore(r RestoreRequest) (Restored, error) {
	defer r.Meter.Clear()
	meta, err := files.VerifyBackup(r.File, r.Meter)
	switch {
	case err != nil:
		return Restored{}, nodedir.Damaged(err, r.File)
	case meta.Group != core.DefaultGroup && meta.Name == "":
		return Restored{}, exit.Usagef("%s is a backup of the machine with id %d; a node needs one "+
			"of machine default (id %d)", r.File, meta.Group, core.DefaultGroup)
	case meta.Cluster == core.ClusterIDOf(r.Cluster) && (!r.IsForming || meta.History.ID == 0):
		return Restored{}, exit.Mark(exit.Usagef("--cluster is %q, the same as in the backup: choose "+
			"another name, so that nodes of the old and the new cluster cannot connect to each other",
			r.Cluster), ErrSameName)
	}
	done := Restored{Meta: meta.Snapshot, History: meta.History.ID, Of: meta.Name}
	done.Level, done.Meta.Membership = meta.Snapshot.Membership.FeatureLevel(), r.Members
	done.Earlier = meta.History.After
	if r.ResetTime {
		done.SetBack = time.Duration(max(done.Meta.Time-meta.Taken, 0))
		done.Meta.Time -= int64(done.SetBack)
	}
	done.Ahead = time.Duration(max(done.Meta.Time-meta.Taken, 0))
	r.Env.Dir, r.of = filepath.Join(r.Dir, r.Store), meta
	if meta.Name != "" { // its script now runs in the plugin of the nodes
		r.of = backup.Meta{}
	}
	return done, r.create(&done)
}

// create fills the directory. After an error, it is empty again.
func (r *RestoreRequest) create(done *Restored) (err error) {
	fsys := vfs.OS()
	if err := fsys.MkdirAll(r.Dir); err != nil {
		return fmt.Errorf("make %s: %w", r.Dir, err)
	}
	held, err := lock(fsys, r.Dir)
	if err != nil {
		return err
	}
	defer func() { err = closeAll(err, held) }()
	if err := checkEmpty(r.Dir); err != nil {
		return err
	}
	if err = r.write(fsys, done); err == nil {
		if !r.At.IsZero() && len(done.Machines)+len(r.Machines) > 0 {
			done.notes = append(done.notes, nodedir.MomentNote(r.At))
		}
		err = nodedir.WriteUnrestored(fsys, r.Dir, done.notes)
	}
	if err == nil && done.plugin != defaults.Machine { // else it would use the store's directory
		err = fsys.MkdirAll(nodedir.Machine(r.Dir))
	}
	if err == nil && r.Commit != nil {
		err = r.Commit()
	}
	if err == nil {
		owner := nodedir.NewIdentity(r.Env.Node, r.Cluster, r.Store)
		owner.After = done.History // the first leader begins the new history
		owner.RestoredLevel, owner.Machine, owner.Forming = done.Level, done.plugin, r.IsForming
		owner.RestoredIndex, owner.Earlier = done.Meta.Index, done.Earlier
		err = owner.Write(fsys, r.Dir)
	}
	if err != nil {
		err = errors.Join(err, os.RemoveAll(r.Env.Dir), os.RemoveAll(nodedir.Snapshots(r.Dir)),
			os.RemoveAll(nodedir.Machine(r.Dir)), nodedir.WriteUnrestored(fsys, r.Dir, nil))
	}
	return err
}

// write writes the snapshot, and then the log that begins after it.
func (r *RestoreRequest) write(fsys vfs.FS, done *Restored) error {
	store, err := plugins.OpenStore(r.Store, r.Env, r.StoreOptions)
	if err != nil {
		return err
	}
	snapshots, own := store.(core.Snapshots)
	if !own {
		if snapshots, err = snapfile.Open(fsys, nodedir.Snapshots(r.Dir)); err != nil {
			return closeAll(fmt.Errorf("open snapshots: %w", err), store)
		}
	}
	if err = r.copyBody(snapshots, done); err == nil {
		err = r.load(snapshots, done)
	}
	if err == nil {
		hard := core.HardState{Term: done.Meta.Term, Commit: done.Meta.Index}
		u := core.Update{Group: core.DefaultGroup, Install: &done.Meta, Hard: hard}
		err = store.Write([]core.Update{u})
	}
	return closeAll(err, store)
}

// copyBody copies the state from the backup to a snapshot. If it has to change the state, it
// updates the size and the checksum in done.
func (r *RestoreRequest) copyBody(snapshots core.Snapshots, done *Restored) error {
	meta := &done.Meta
	file, err := os.Open(r.File)
	if err != nil {
		return err
	}
	defer file.Close()
	r.Meter.Step("restoring", files.Size(file), progress.Bytes)
	in, err := backup.NewReader(io.TeeReader(file, r.Meter), r.File)
	if err != nil {
		return err
	}
	out, err := snapshots.Create(core.DefaultGroup, meta.Position)
	if err != nil {
		return err
	}
	state := bufio.NewReader(in)
	head, _ := state.Peek(headBytes) // the next read returns its error
	if r.ResetTime || done.Of != "" || session.HasDirectory(head) || len(r.Machines) > 0 {
		err = r.copyChanged(out, state, done)
	} else {
		_, err = io.Copy(out, state)
	}
	if read := in.Meta().Snapshot; err == nil &&
		(read.Size != meta.Size || read.Checksum != meta.Checksum) {
		err = fmt.Errorf("%s changed while it was being read: %w", r.File, core.ErrCorrupt)
	}
	if err != nil {
		out.Abort()
		if errors.Is(err, machineplugin.ErrNoPlugin) {
			return err
		}
		return fmt.Errorf("copy the state: %w", err)
	}
	meta.Size, meta.Checksum, err = out.Commit()
	return err
}

// headBytes is what session.HasDirectory needs.
const headBytes = 8

// copyChanged copies a state without its floor, and with its machines as unrestored. With
// ResetTime, its sessions and keys are then no later than the log: later ones would keep all that
// follow them from expiring.
func (r *RestoreRequest) copyChanged(out io.Writer, in io.Reader, done *Restored) error {
	machine, err := r.loadFrom(in)
	if err != nil {
		return err
	}
	if done.SetBack == 0 || len(r.Members.Members) == 1 { // members compare what they have written
		done.Digest = machine.Digest()
	}
	awaited := r.awaited(machine.Directory(), done)
	machine.Detach(done.Of == "")
	machine.Await(done.Meta.Index, awaited)
	if r.ResetTime {
		machine.SetBack(done.Meta.Time)
	}
	snapshot, err := machine.Snapshot()
	if err == nil {
		_, err = snapshot.WriteTo(out)
		snapshot.Release()
	}
	return closeAll(err, machine)
}

// load restores the machine from the snapshot, as the node will, and completes done.
func (r *RestoreRequest) load(snapshots core.Snapshots, done *Restored) error {
	body, err := snapshots.Open(core.DefaultGroup, done.Meta.Position)
	if err != nil {
		return err
	}
	r.Meter.Step("loading the state", body.Size(), progress.Bytes)
	machine, err := r.loadFrom(io.TeeReader(io.NewSectionReader(body, 0, body.Size()), r.Meter))
	if err != nil {
		return closeAll(err, body)
	}
	done.Digest, done.plugin = cmp.Or(done.Digest, machine.Digest()), machine.Plugin
	done.HasAccess = machine.Access().Policy.Enabled
	if lua, ok := machine.Inner().(*scripting.Machine); ok {
		_, done.HasCalls = lua.Outbox()
	}
	return closeAll(nil, body, machine)
}

func (r *RestoreRequest) loadFrom(state io.Reader) (machineplugin.Machine, error) {
	choice := machineplugin.Choice{Name: r.Machine, Options: r.MachineOptions}
	env := r.Env
	env.Dir = nodedir.Machine(r.Dir)
	return choice.Load(r.of, state, env, nil)
}

// The notes about outside calls after a restore; see outbox.IsPaused.
const (
	// PausedNote is for a state that has Restored.HasCalls.
	PausedNote = "outgoing requests are paused, so that none is sent twice; check " +
		"tidelock calls list, then run tidelock calls resume"
	// CallsNote is for a state that was not loaded.
	CallsNote = "if a restored script makes outgoing requests, they are paused until " +
		"tidelock calls resume; do not resume them while the original runs"
)
