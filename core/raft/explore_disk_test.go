package raft_test

import (
	"reflect"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// This file has the logs and disks of the explorer. A log is one number, so a disk is cheap to
// copy and to compare.

// logID names a whole log, from index 1 on. Zero is the empty log.
type logID int32

// logTree numbers logs. The parent of a log is the same log without its last entry.
type logTree struct {
	ends []logEnd // by logID
	ids  map[logKey]logID
}

type logEnd struct {
	parent logID
	entry  core.Entry
}

// logKey is a logEnd in comparable form.
type logKey struct {
	parent logID
	term   core.Term
	kind   core.EntryKind
	data   string
}

func newLogTree() *logTree { return &logTree{ends: make([]logEnd, 1), ids: map[logKey]logID{}} }

func (t *logTree) last(l logID) core.Position { return t.ends[l].entry.Position }

// extend returns the log that consists of l and the entries.
func (t *logTree) extend(l logID, entries []core.Entry) logID {
	for _, e := range entries {
		key := logKey{l, e.Term, e.Kind, string(e.Data)}
		if t.ids[key] == 0 {
			t.ids[key] = logID(len(t.ends))
			t.ends = append(t.ends, logEnd{l, e})
		}
		l = t.ids[key]
	}
	return l
}

// upTo returns l without the entries after index i.
func (t *logTree) upTo(l logID, i core.Index) logID {
	for t.last(l).Index > i {
		l = t.ends[l].parent
	}
	return l
}

func (t *logTree) hasPrefix(l, prefix logID) bool {
	return t.upTo(l, t.last(prefix).Index) == prefix
}

// match reports whether two logs are equal up to each position that both have (Raft §5.3).
func (t *logTree) match(a, b logID) bool {
	a, b = t.upTo(a, t.last(b).Index), t.upTo(b, t.last(a).Index)
	for ; a != b; a, b = t.ends[a].parent, t.ends[b].parent {
		if t.last(a) == t.last(b) {
			return false
		}
	}
	return true
}

// diskIDsPerNode makes a disk ID, which is printed in hexadecimal, begin with the ID of its node.
const diskIDsPerNode = 0x10

// firstDiskID returns the disk with which a node begins. Its replacements have the next IDs.
func firstDiskID(id core.NodeID) core.DiskID { return core.DiskID(id)*diskIDsPerNode + 1 }

// diskImage is the content of a disk. It implements raft.Log.
type diskImage struct {
	logs     *logTree
	id       core.DiskID
	hard     core.HardState
	log      logID
	start    core.Index         // the entries up to here are compacted
	snapshot *core.SnapshotMeta // its Size is the logID of the entries that it covers
}

func (d *diskImage) Term(i core.Index) (core.Term, error) {
	switch {
	case i < d.start:
		return 0, core.ErrCompacted
	case i > d.logs.last(d.log).Index:
		return 0, core.ErrUnavailable
	}
	return d.position(i).Term, nil
}

func (d *diskImage) Entries(dst []core.Entry, lo, hi core.Index, _ int) ([]core.Entry, error) {
	switch {
	case lo <= d.start:
		return dst, core.ErrCompacted
	case hi-1 > d.logs.last(d.log).Index:
		return dst, core.ErrUnavailable
	}
	for i := lo; i < hi; i++ {
		dst = append(dst, d.logs.ends[d.logs.upTo(d.log, i)].entry)
	}
	return dst, nil
}

// position returns the position of entry i, or of the last entry if the log is shorter.
func (d *diskImage) position(i core.Index) core.Position {
	return d.logs.last(d.logs.upTo(d.log, i))
}

func (d *diskImage) state() core.State {
	return core.State{
		Hard: d.hard, Start: d.position(d.start), Last: d.logs.last(d.log), Snapshot: *d.snapshot,
	}
}

func (d *diskImage) write(u core.Update) {
	if u.Install != nil {
		d.log, d.start, d.snapshot = logID(u.Install.Size), u.Install.Index, u.Install
	}
	if u.Hard.Term != 0 {
		d.hard = u.Hard
	}
	if len(u.Entries) > 0 {
		d.log = d.logs.extend(d.logs.upTo(d.log, u.Entries[0].Index-1), u.Entries)
	}
	if u.Snapshot != nil {
		d.snapshot = u.Snapshot
	}
	d.start = max(d.start, u.Compact)
}

func (d *diskImage) appendState(b []byte) []byte {
	return raft.AppendValue(b, reflect.ValueOf(struct {
		id              core.DiskID
		hard            core.HardState
		log             logID
		start, snapshot core.Index
	}{d.id, d.hard, d.log, d.start, d.snapshot.Index}))
}
