package wal

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Loss describes what Salvage could not read of a group.
type Loss struct {
	Err error // the damage; a *core.CorruptError unless the disk has failed

	// Last is the last entry of the log. Unless IsExact, the log may have had another end, or a later
	// vote.
	Last    core.Index
	IsExact bool

	// Sure is the last entry that no damaged record can have replaced. Those after it, up to
	// State.Last, are right if the group had no other voter.
	Sure core.Index
}

// Salvage is OpenReadOnly for a log that Open refuses, or that has groups which cannot be read. It
// reads all that is intact, also after missing and unreadable segments. The log of each group ends
// before its first entry that is missing. A group whose snapshot is not known stays unreadable.
// losses has the groups that may lack something.
func Salvage(fsys vfs.FS, dir string) (l *Log, losses map[core.GroupID]Loss, err error) {
	list, err := numbers(fsys, dir)
	if err != nil {
		return nil, nil, fmt.Errorf("open log: %w", err)
	}
	r := recovery{tolerates: true}
	r.groups, r.keepsUnsure = map[core.GroupID]*group{}, true
	unopened, err := r.openAny(fsys, dir, list)
	if err != nil {
		closeFiles(r.segments)
		return nil, nil, fmt.Errorf("open log: %w", err)
	}
	for i, s := range r.segments {
		done, err := false, unopened[s]
		if err == nil {
			done, err = r.segment(s, r.segments[i+1:])
		}
		if err != nil {
			r.loseAll(s, err)
			r.end = end{kind: frameSeal}
		} else if done {
			break
		}
	}
	if len(list) > 0 {
		r.compact(r.settle(r.absent(dir)))
	}
	losses = map[core.GroupID]Loss{}
	for id, g := range r.groups {
		if g.loss != nil {
			losses[id] = g.truncate()
		}
	}
	return r.readOnly(fsys, dir), losses, nil
}

// maxMissingSegments bounds the segments that Salvage passes between two files.
const maxMissingSegments = 1 << 16

// openAny opens the segments. Those that cannot be opened get no file, and are returned.
func (r *recovery) openAny(fsys vfs.FS, dir string, list []uint64) (map[*segment]error, error) {
	unopened := map[*segment]error{}
	add := func(number uint64, err error) {
		s := &segment{header: header{number: number}, path: filepath.Join(dir, segmentName(number))}
		s.refs.Store(1)
		r.segments, unopened[s] = append(r.segments, s), err
	}
	for i, number := range list {
		if i > 0 && number-list[i-1] > maxMissingSegments {
			return nil, missing(dir, list[i-1]+1, ErrMissing)
		}
		for n := list[max(i-1, 0)] + 1; n < number; n++ {
			add(n, missing(dir, n, ErrMissing))
		}
		switch s, err := r.openSegment(fsys.Open, dir, number); {
		case errors.Is(err, ErrVersion):
			return nil, err
		case err != nil:
			add(number, err)
		default:
			r.segments = append(r.segments, s)
		}
	}
	return unopened, nil
}

// truncate makes a group with a loss readable, if its snapshot is known.
func (g *group) truncate() Loss {
	lost := Loss{Err: g.loss.err, Last: g.Last.Index, IsExact: g.loss.lacks&(lacksEnd|lacksHard) == 0}
	if g.Last.Index > g.Snapshot.Index && g.table.at(g.Last.Index).length == 0 {
		lost.IsExact = false // it may be the entry that pinLosses has added
	}
	if g.loss.lacks&lacksSnapshot != 0 && g.Snapshot.Membership.Members == nil ||
		g.Start.Index > g.Snapshot.Index {
		return lost
	}
	g.Start, g.Last = g.intactStart(), g.Snapshot.Position
	for g.Last.Index < lost.Last && g.table.at(g.Last.Index+1).length > 0 {
		g.Last = core.Position{Index: g.Last.Index + 1, Term: g.table.at(g.Last.Index + 1).term}
	}
	g.Hard.Commit = min(g.Hard.Commit, g.Last.Index)
	if g.Hard.Term < g.Last.Term {
		g.Hard.Term, g.Hard.Vote = g.Last.Term, 0
	}
	lost.Sure = g.Last.Index
	if g.loss.unsure > 0 {
		lost.Sure = max(min(lost.Sure, g.loss.unsure-1), g.Snapshot.Index)
	}
	g.loss = nil
	return lost
}

// intactStart returns Start, or the position of the snapshot if an entry up to it is missing.
func (g *group) intactStart() core.Position {
	for i := g.Start.Index + 1; i <= g.Snapshot.Index; i++ {
		if g.table.at(i).length == 0 {
			return g.Snapshot.Position
		}
	}
	return g.Start
}
