package wal

import "github.com/tidelock-raft/tidelock/core"

// An idle group keeps the segments with its entries from being removed, even if the entries are
// few. Therefore, when more than half of the log is dead, each Write also moves live entries of the
// oldest segment, about as many bytes as it writes itself. So the log stays below 3 · live + a few
// segments, and the cost of a Write stays proportional to its length.
const (
	cleanSlack = 4        // dead segments that are tolerated
	cleanBytes = 16 << 10 // a Write may move at least this much
)

// cleaner is the progress of cleaning the oldest segment.
type cleaner struct {
	scan  *scanner
	end   end
	body  []byte // the unprocessed records of the current frame
	at    int64  // offset of body
	need  int64  // length of the next record to move if there was no room for it, else 0
	stuck uint64 // number of a segment that cannot be read; tried again once a group is removed
}

// dirty reports whether more than half of the log is dead.
func (l *Log) dirty() bool {
	segments := l.index.segments
	if len(segments) <= cleanSlack || segments[0].number == l.cleaner.stuck {
		return false
	}
	var size, live int64
	for _, s := range segments {
		size, live = size+s.size, live+s.live
	}
	return size > 2*live+cleanSlack*l.fitting.Load()
}

// clean adds live entries of the oldest segment to the frame in the builder: at most room bytes,
// and about length bytes. If an entry does not fit, cleaner.need has its length, and the next Write
// provides the room.
func (l *Log) clean(room, length int64) {
	if !l.dirty() {
		l.cleaner.need = 0 // or each Write would begin a segment with room that stays unused
		return
	}
	c, victim := &l.cleaner, l.index.segments[0]
	if c.scan == nil || c.scan.s != victim {
		scan, err := newScanner(victim)
		if err != nil {
			l.stuck(victim, err)
			return
		}
		*c = cleaner{scan: scan}
	}
	budget := max(length, cleanBytes)
	start := int64(len(l.builder.buf))
	room += start
	// The moved entries count as live until the frame is written. Nothing follows the last frame.
	for seen := int64(0); seen < 4*budget && int64(len(l.builder.buf))-start < victim.live; {
		if len(c.body) == 0 {
			c.at = c.scan.at + frameHeader
			f, body, err := l.nextToClean()
			if err != nil {
				l.stuck(victim, err)
				return
			}
			c.body, c.end = body, end{sequence: f.sequence + 1, chain: f.head}
			seen += frameRoom(int64(f.length))
		}
		if !l.move(victim, budget, room) {
			return
		}
	}
}

// move adds the live entries of the current frame to the builder. all is false if it has reached
// the budget or the room.
func (l *Log) move(victim *segment, budget, room int64) (all bool) {
	c := &l.cleaner
	for len(c.body) > 0 {
		r, rest, err := parseRecord(c.body)
		if err != nil || r.check() != nil {
			c.body = nil // impossible: the frame was verified and applied before
			return true
		}
		length := int64(r.slot.length)
		if l.alive(victim, c.at, &r) {
			written := int64(len(l.builder.buf))
			c.need = length
			if written > budget || written+length > room {
				return false
			}
			e := r.entry()
			l.builder.entry(recordMoved, r.group, &e)
			c.need = 0
		}
		c.at, c.body = c.at+length, rest
	}
	return true
}

// alive reports whether the index points to the record at off.
func (l *Log) alive(s *segment, off int64, r *record) bool {
	if r.kind != recordEntry && r.kind != recordMoved {
		return false
	}
	g := l.index.groups[r.group]
	if g == nil {
		return false
	}
	at := g.table.at(core.Index(r.word(0)))
	return at.length > 0 && uint64(at.segment) == s.number && int64(at.offset) == off
}

// stuck excludes an unreadable segment from cleaning. Its live entries stay there, and reads of
// them return the error.
func (l *Log) stuck(s *segment, err error) {
	l.cleaner = cleaner{stuck: s.number}
	l.config.Logger.Error("a segment cannot be cleaned and is kept", "path", s.path, "cause", err)
}
