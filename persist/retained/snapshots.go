package retained

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Snapshots returns Config.Snapshots for the node. A base that its Retain would remove stays, and
// can be opened, but is no longer listed. A Retain that keeps nothing ends the group, and also
// removes its pieces.
func (l *Log) Snapshots() core.Snapshots { return snapshots{l.config.Snapshots, l} }

type snapshots struct {
	core.Snapshots
	log *Log
}

// Create implements core.Snapshots.
func (s snapshots) Create(id core.GroupID, at core.Position) (core.SnapshotWriter, error) {
	g := s.log.group(id)
	g.files.Lock()
	defer g.files.Unlock()
	w, err := s.Snapshots.Create(id, at)
	if err != nil {
		return nil, err
	}
	g.creating = append(g.creating, at)
	return body{w, g, at}, nil
}

// List implements core.Snapshots.
func (s snapshots) List(id core.GroupID) ([]core.Position, error) {
	list, err := s.Snapshots.List(id)
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	pieces := s.log.groupLocked(id).pieces
	return slices.DeleteFunc(list, func(at core.Position) bool {
		isIt := func(p *piece) bool { return p.isReleased && p.base.Position == at }
		return slices.ContainsFunc(pieces, isIt)
	}), err
}

// Retain implements core.Snapshots.
func (s snapshots) Retain(id core.GroupID, keep ...core.Position) error {
	l, g := s.log, s.log.group(id)
	g.files.Lock()
	defer g.files.Unlock()
	if len(keep) == 0 {
		l.report(l.removeFirst(id, g, len(g.pieces)))
		l.mu.Lock()
		g.flood, g.status, g.began = flood{}, nil, 0
		l.mu.Unlock()
		return s.Snapshots.Retain(id)
	}
	all := slices.Clone(keep)
	l.mu.Lock()
	for _, p := range g.pieces {
		if !p.hasBase || p.base.Size == 0 {
			continue
		}
		all = append(all, p.base.Position)
		l.bytes -= p.bytes()
		p.isReleased = p.isReleased || !slices.Contains(keep, p.base.Position)
		l.bytes += p.bytes()
	}
	l.mu.Unlock()
	return s.Snapshots.Retain(id, all...)
}

// body is a snapshot that is being written. The removal of a base lists the bodies first, and must
// not remove one that is committed just after that.
type body struct {
	core.SnapshotWriter
	group *group
	at    core.Position
}

// Commit implements core.SnapshotWriter.
func (b body) Commit() (size int64, checksum uint64, err error) {
	defer b.end()
	return b.SnapshotWriter.Commit()
}

// Abort implements core.SnapshotWriter.
func (b body) Abort() {
	b.SnapshotWriter.Abort()
	b.end()
}

func (b body) end() {
	g := b.group
	g.files.Lock()
	defer g.files.Unlock()
	if i := slices.Index(g.creating, b.at); i >= 0 {
		g.creating = slices.Delete(g.creating, i, i+1)
	}
}
