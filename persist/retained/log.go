package retained

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Config describes the retained log of a data directory. Read needs the first five fields, Open
// all of them.
type Config struct {
	FS        vfs.FS
	Dir       string      // of the pieces; it is created with the first
	Disk      core.DiskID // of the data directory; pieces of another may be of another history
	Store     core.Store
	Snapshots core.Snapshots

	Keep     time.Duration // how far back to reach; zero: nothing is retained
	MaxBytes int64         // of all pieces and the bodies of their bases
	Now      func() int64  // Unix ns
	Log      *slog.Logger
}

// Log is the retained log of all groups of a node. Its methods may be called from several
// goroutines.
type Log struct {
	config Config

	mu      sync.Mutex // is not held during I/O
	groups  map[core.GroupID]*group
	pieces  int
	bytes   int64 // the sum of piece.bytes, and the pieces that are being written
	room    int64 // see Limit
	lastErr string
}

// group is the part of a Log for one group.
type group struct {
	// files is held while pieces and bodies are added or removed. It is locked before Log.mu.
	files    sync.Mutex
	creating []core.Position // the bodies that are being written

	// Log.mu guards the rest. To change pieces takes both locks.
	pieces []*piece // ascending; the first has a base
	flood  flood
	status *core.RetainedLog
	began  int64 // the first time in the store; zero: not read yet
}

// Read returns the retained log of a stopped node, for Ranges and Entries. It changes no file. It
// leaves out the pieces whose description is damaged, and returns their errors too.
func Read(c Config) (_ *Log, damage error) {
	l, _, damage := load(c)
	return l, damage
}

// Open returns the retained log of a node that starts. It reads only the end of each piece, and
// removes those that are of no use.
func Open(c Config) *Log {
	l, useless, damage := load(c)
	if c.Keep == 0 {
		l.Limit(0)
	}
	for _, name := range useless {
		damage = errors.Join(damage, c.FS.Remove(l.path(name)))
	}
	if c.Keep == 0 {
		_ = c.FS.Remove(c.Dir) // it is missing, or has files of another program
	}
	l.report(damage)
	return l
}

// load reads the descriptions of the pieces. It also returns the names of the other files that this
// package has written.
func load(c Config) (l *Log, useless []string, damage error) {
	l = &Log{config: c, groups: map[core.GroupID]*group{}, room: math.MaxInt64}
	names, err := c.FS.List(c.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return l, nil, err
	}
	for _, name := range names { // ascending by group and index
		var id, index uint64
		if _, err := fmt.Sscanf(name, nameFormat, &id, &index); err != nil {
			continue
		}
		var p *piece
		if !strings.HasSuffix(name, temporary) {
			p, err = l.readFoot(name)
			damage = errors.Join(damage, err)
		}
		if p == nil || p.name() != name || !l.isUseful(p) {
			useless = append(useless, name)
			continue
		}
		g := l.group(p.group)
		g.pieces, l.pieces, l.bytes = append(g.pieces, p), l.pieces+1, l.bytes+p.size
	}
	return l, useless, damage
}

// isUseful reports whether a piece belongs to a log of the store, and can be replayed after those
// that are loaded.
func (l *Log) isUseful(p *piece) bool {
	state, err := l.config.Store.State(p.group)
	if err != nil || p.disk != l.config.Disk || p.base.Index > state.Snapshot.Index {
		return false
	}
	if p.hasBase && p.base.Size > 0 {
		held, err := l.config.Snapshots.List(p.group) // an earlier version removes old bodies
		p.hasBase = err != nil || slices.Contains(held, p.base.Position)
	}
	before := l.group(p.group).pieces
	return p.hasBase || len(before) > 0 && p.follows(before[len(before)-1])
}

func (l *Log) readFoot(name string) (*piece, error) {
	f, err := l.config.FS.Open(l.path(name))
	if err != nil {
		return nil, err
	}
	defer f.Close() // it is only read
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	buf := make([]byte, min(size, maxFieldBytes+footBytes))
	if n, err := f.ReadAt(buf, size-int64(len(buf))); n < len(buf) {
		return nil, cmp.Or(err, io.ErrUnexpectedEOF)
	}
	p, err := decodeFoot(buf, size)
	if err != nil {
		return nil, &core.CorruptError{Path: l.path(name), Offset: -1, Err: err}
	}
	return p, nil
}

func (l *Log) path(name string) string { return filepath.Join(l.config.Dir, name) }

// group returns a group, and adds it if needed.
func (l *Log) group(id core.GroupID) *group {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.groupLocked(id)
}

func (l *Log) groupLocked(id core.GroupID) *group {
	g := l.groups[id]
	if g == nil {
		g = new(group)
		l.groups[id] = g
	}
	return g
}

// Bytes returns the space that Limit can free.
func (l *Log) Bytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytes
}

// Bodies returns the snapshots that exist only for the retained log.
func (l *Log) Bodies() (total core.FileTotal) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range l.groups {
		for _, p := range g.pieces {
			if p.isReleased {
				total.Files, total.Bytes = total.Files+1, total.Bytes+uint64(p.base.Size)
			}
		}
	}
	return total
}

// report logs an error, unless it is nil or the same as the last.
func (l *Log) report(err error) {
	if err == nil {
		return
	}
	l.mu.Lock()
	isNew := err.Error() != l.lastErr
	l.lastErr = err.Error()
	l.mu.Unlock()
	if isNew {
		l.config.Log.Warn("the retained log is incomplete: this node cannot replay some earlier moments",
			"err", err)
	}
}
