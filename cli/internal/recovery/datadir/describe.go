package datadir

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const (
	// descriptionFormat adds Description.Awaits and logEnd.IsDamaged, which a reader must not ignore.
	// A description without them has plainFormat.
	descriptionFormat = 2
	plainFormat       = 1
	// maxDescriptionBytes bounds the file of a Description.
	maxDescriptionBytes = 16 << 20

	// markName is the file in which a directory has Description.Mark.
	markName     = "described"
	maxMarkBytes = 64
)

// Description is all that Recover needs to know of a data directory on another host.
type Description struct {
	Format  int            `json:"tidelock_directory"`
	Node    core.NodeID    `json:"node"`
	Cluster string         `json:"cluster"`
	History core.HistoryID `json:"history,omitzero"`
	After   core.HistoryID `json:"continues,omitzero"`
	Logs    []logEnd       `json:"logs"` // ascending by group; the first is core.DefaultGroup

	// Machines has the names of the machines that the default one lists, with or without a log here.
	Machines map[core.GroupID]string `json:"machines,omitempty"`

	// Mark is random, and the directory has it too. So a description fits only one copy of a
	// directory, and two clusters that are made of the same snapshots get different histories.
	Mark string `json:"mark,omitempty"`

	// Awaits are the nodes that may still have the history After; see readEarlierRecovery.
	Awaits []core.NodeID `json:"awaits,omitempty"`
}

// logEnd describes the log of a replica.
type logEnd struct {
	Group   core.GroupID   `json:"group"`
	Name    string         `json:"name"`
	History core.HistoryID `json:"history,omitzero"` // of a machine other than the default
	Epoch   uint64         `json:"epoch,omitzero"`   // the highest that the replica knows
	Term    core.Term      `json:"term"`             // the newest that the replica knows
	Last    core.Position  `json:"last"`
	Time    int64          `json:"time_ns,string"` // of Last
	Members []byte         `json:"members"`        // the newest core.Membership; empty: no entries

	// IsDamaged says that the log or its snapshot cannot be read. Last is zero if it is unknown.
	IsDamaged bool  `json:"damaged,omitzero"`
	damage    error // the cause, if the directory is on this host
}

// endsLike reports whether two logs have the same last entry, and so the same state. The time tells
// apart the entries of two leaders of one term, which copies can have.
func (l logEnd) endsLike(o logEnd) bool { return l.Last == o.Last && l.Time == o.Time }

// log returns the log of a group, which is zero if the directory has none.
func (d *Description) log(g core.GroupID) logEnd {
	if at := slices.IndexFunc(d.Logs, func(l logEnd) bool { return l.Group == g }); at >= 0 {
		return d.Logs[at]
	}
	return logEnd{}
}

// equal reports whether two descriptions are of the same state of a directory. It ignores Awaits,
// which earlier versions do not write, and so Format.
func (d *Description) equal(o Description) bool {
	o.Awaits, o.Format = d.Awaits, d.Format
	return bytes.Equal(encode(d), encode(o))
}

// Describe describes a data directory, and leaves a new mark in it. Its node does not start until
// the recovery is carried out there. Errors: exit.ErrUsage, core.ErrCorrupt.
func Describe(dir string, stores Stores) (d Description, err error) {
	if _, err := readPresentOwner(vfs.OS(), dir); err != nil {
		return d, err
	}
	held, err := lock(vfs.OS(), dir)
	if err != nil {
		return d, err
	}
	if d, err = describe(dir, stores); err == nil {
		err = vfs.WriteFile(vfs.OS(), filepath.Join(dir, nodedir.AwaitsName), nil)
	}
	if err == nil {
		d.Mark = rand.Text()
		err = vfs.WriteFile(vfs.OS(), filepath.Join(dir, markName), []byte(d.Mark))
	}
	return d, closeAll(err, held)
}

// describe returns the description of a locked directory, without its mark.
func describe(dir string, stores Stores) (found Description, err error) {
	owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
	if err != nil {
		return found, err
	}
	replicas, err := readReplicas(dir)
	if err != nil {
		return found, err
	}
	found = Description{
		Format: plainFormat, Node: owner.Node, Cluster: owner.Cluster, History: owner.History.ID,
		After: owner.After, Logs: []logEnd{{Group: core.DefaultGroup, Name: core.DefaultMachine}},
	}
	for _, r := range replicas {
		found.Logs = append(found.Logs,
			logEnd{Group: r.Group, Name: r.Name, History: r.History.ID, Epoch: r.Epoch})
	}
	data, err := openLocked(dir, stores)
	if _, hasNoLog := errors.AsType[noLogError](err); hasNoLog && wasRenamed(dir, stores) {
		return found, nil
	}
	if err != nil {
		return found, err
	}
	err = data.readLogs(&found)
	hasDamage := slices.ContainsFunc(found.Logs, func(l logEnd) bool { return l.IsDamaged })
	if hasDamage || len(found.Awaits) > 0 {
		found.Format = descriptionFormat
	}
	return found, closeAll(nodedir.Damaged(err, dir), data)
}

// readLogs sets the fields of a description that come from the store.
func (d *Data) readLogs(found *Description) (err error) {
	for i := range found.Logs {
		l := &found.Logs[i]
		switch err := nodedir.Damaged(d.readEnd(l), d.dir); {
		case err == nil, errors.Is(err, core.ErrNoGroup):
		case isLost(err):
			l.IsDamaged, l.damage = true, err
		default:
			return fmt.Errorf("machine %s: %w", l.Name, err)
		}
	}
	if first := found.Logs[0]; first.Last.Index == 0 || first.IsDamaged {
		return nil
	}
	if found.Machines, err = d.readMachines(); err != nil {
		return fmt.Errorf("read the list of machines: %w", err)
	}
	return d.readEarlierRecovery(found)
}

// readEnd sets the fields of l that come from the store, and checks the snapshot.
func (d *Data) readEnd(l *logEnd) error {
	state, err := d.Store.State(l.Group)
	l.Term = state.Hard.Term
	if err != nil || state.Last.Index == 0 {
		return err
	}
	members, err := nodedir.NewestMembersOf(d.Store, l.Group, state)
	if err != nil {
		return err
	}
	l.Last, l.Epoch = state.Last, max(l.Epoch, members.Epoch)
	l.Members, _ = members.AppendBinary(nil) // never fails
	if l.Time, err = nodedir.LastTime(d.Store, l.Group, state); err != nil {
		return err
	}
	return d.CheckSnapshot(l.Group)
}

// readMark returns the mark of a directory, or nothing.
func readMark(dir string) (string, error) {
	mark, err := vfs.ReadFile(vfs.OS(), filepath.Join(dir, markName), maxMarkBytes)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return string(mark), err
}

// readDescription reads the output of Describe from a file. Errors: exit.ErrUsage.
func readDescription(path string) (d Description, err error) {
	file, err := os.Open(path)
	if err != nil {
		return d, exit.Mark(err, exit.ErrUsage)
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, maxDescriptionBytes+1))
	switch {
	case err != nil:
		return d, err
	case len(content) > maxDescriptionBytes:
		err = fmt.Errorf("it has more than %d bytes", maxDescriptionBytes)
	default:
		if err = json.Unmarshal(bytes.TrimPrefix(content, []byte("\ufeff")), &d); err == nil {
			err = d.check()
		}
	}
	if err != nil {
		return d, exit.Usagef("%s is neither a data directory nor the output of tidelock recover "+
			"DIR --describe: %v", path, err)
	}
	return d, nil
}

// check checks a description that was read from a file.
func (d *Description) check() error {
	switch {
	case d.Format < plainFormat || d.Format > descriptionFormat:
		return fmt.Errorf("the description has format %d, but this binary reads formats up to %d; "+
			"use the same release on all hosts", d.Format, descriptionFormat)
	case d.Node == 0 || d.Cluster == "" || d.Mark == "" || len(d.Logs) == 0 ||
		d.Logs[0].Group != core.DefaultGroup:
		return errors.New("a field is missing")
	}
	for i, l := range d.Logs {
		if i > 0 && l.Group <= d.Logs[i-1].Group {
			return errors.New("the description is damaged: its machines are out of order")
		}
		if _, _, err := core.DecodeMembership(l.Members); err != nil && l.Last.Index > 0 {
			return err
		}
	}
	return nil
}
