package retained

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// maxPieces bounds the files of a node, because a start reads the end of each.
const maxPieces = 4096

// Limit removes the oldest chains until Bytes is at most room, and keeps to that until the next
// call. Config.MaxBytes holds in any case.
func (l *Log) Limit(room int64) {
	l.mu.Lock()
	l.room = max(room, 0)
	l.mu.Unlock()
	l.trim()
}

// trim removes the oldest chains while a limit is exceeded, and reports whether all are kept then.
func (l *Log) trim() bool {
	for {
		l.mu.Lock()
		fits := l.bytes <= min(l.room, l.config.MaxBytes) && l.pieces <= maxPieces
		var oldest []*piece
		if !fits {
			oldest = l.oldestChain()
		}
		l.mu.Unlock()
		if oldest == nil {
			return fits
		}
		l.removeThrough(oldest[len(oldest)-1])
	}
}

// oldestChain returns a copy of the chain that has ended first, or nil. The caller holds mu.
func (l *Log) oldestChain() (oldest []*piece) {
	for _, g := range l.groups {
		chain := firstChain(g.pieces)
		n := len(chain)
		if n > 0 && (oldest == nil || chain[n-1].written < oldest[len(oldest)-1].written) {
			oldest = chain
		}
	}
	return slices.Clone(oldest)
}

func firstChain(pieces []*piece) []*piece {
	n := min(len(pieces), 1)
	for n < len(pieces) && !pieces[n].hasBase {
		n++
	}
	return pieces[:n]
}

// Expire removes the chains that end before Config.Keep ago, and brings Status up to date.
func (l *Log) Expire() {
	for {
		l.mu.Lock()
		oldest := l.oldestChain()
		l.mu.Unlock()
		n := len(oldest)
		if n == 0 || l.config.Now()-oldest[n-1].written <= int64(l.config.Keep) {
			break
		}
		l.removeThrough(oldest[n-1])
	}
	ids, _ := l.config.Store.Groups() // the node reports errors of the store
	for _, id := range ids {
		l.refreshStatus(id)
	}
}

// Purge removes the chains of a group that begin before an index, with the bodies of their bases.
// The store must have recorded a snapshot at or after the index, or Copy could add another.
func (l *Log) Purge(id core.GroupID, before core.Index) (err error) {
	defer l.refreshStatus(id)
	g := l.group(id)
	g.files.Lock()
	defer g.files.Unlock()
	for len(g.pieces) > 0 && g.pieces[0].base.Index < before {
		err = errors.Join(err, l.removeFirst(id, g, len(firstChain(g.pieces))))
	}
	names, failure := l.config.FS.List(l.config.Dir)
	if errors.Is(failure, fs.ErrNotExist) {
		return err
	}
	for _, name := range names { // an earlier removal may have failed
		var group, base uint64
		if _, other := fmt.Sscanf(name, nameFormat, &group, &base); other == nil &&
			core.GroupID(group) == id && core.Index(base) < before {
			err = errors.Join(err, l.config.FS.Remove(l.path(name)))
		}
	}
	return errors.Join(err, failure, l.config.FS.SyncDir(l.config.Dir))
}

// removeThrough removes the chains of a group up to the one with this piece.
func (l *Log) removeThrough(last *piece) {
	g := l.group(last.group)
	g.files.Lock()
	defer g.files.Unlock()
	var err error
	for len(g.pieces) > 0 && g.pieces[0].base.Index <= last.base.Index {
		err = errors.Join(err, l.removeFirst(last.group, g, len(firstChain(g.pieces))))
	}
	l.report(err)
}

// removeFirst removes the first n pieces of a group. The caller holds g.files. After an error, the
// next start removes what is left.
func (l *Log) removeFirst(id core.GroupID, g *group, n int) (err error) {
	var bodies []core.Position
	var bytes int64
	l.mu.Lock()
	gone := g.pieces[:n]
	g.pieces, l.pieces = slices.Clone(g.pieces[n:]), l.pieces-n
	for _, p := range gone {
		bytes += p.bytes()
		if p.isReleased {
			bodies = append(bodies, p.base.Position)
		}
	}
	l.bytes -= bytes
	l.mu.Unlock()
	for _, p := range gone {
		if failure := l.config.FS.Remove(l.path(p.name())); !errors.Is(failure, fs.ErrNotExist) {
			err = errors.Join(err, failure)
		}
	}
	if bodies == nil {
		return err
	}
	held, failure := l.config.Snapshots.List(id)
	if failure == nil {
		isGone := func(at core.Position) bool { return slices.Contains(bodies, at) }
		keep := append(slices.DeleteFunc(held, isGone), g.creating...)
		failure = l.config.Snapshots.Retain(id, keep...)
	}
	return errors.Join(err, failure)
}
