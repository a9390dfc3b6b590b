package wal

import "github.com/tidelock-raft/tidelock/core"

const (
	moveBytes = 256 << 10 // of the entries in a frame, unless one is longer
	moveSlots = 64 << 10  // that are examined for a frame
)

// mover empties the oldest segments, for tidy and for Repair. It finds the live entries by the
// index and checks them one by one, so damage to other records does not matter.
type mover struct {
	log   *Log
	until uint64 // the newest segment to be emptied; zero: none
	from  cursor // the entries before it have been moved
}

// cursor is the position of an entry in the order of groups and indexes.
type cursor struct {
	group core.GroupID
	index core.Index
}

// movable is a live entry in a segment that is being emptied.
type movable struct {
	cursor
	slot  slot
	entry core.Entry
}

// load is the entries of one frame.
type load struct {
	list   []movable
	bytes  int64  // of their records
	next   cursor // after them
	isLast bool
}

// read returns the next entries to move. Without Log.writing, it may return the errors of an entry
// that a Write has removed meanwhile.
func (m *mover) read() (load, error) {
	found := m.find()
	for i := range found.list {
		e := &found.list[i]
		read, err := m.log.Entries(nil, e.group, e.index, e.index+1, moveBytes)
		if err != nil {
			return load{}, err
		}
		e.entry = read[0]
	}
	return found, nil
}

// find is read without the data.
func (m *mover) find() (found load) {
	l := m.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.active().number == m.until { // Writes may add entries before the cursor
		return load{next: m.from}
	}
	seen, limit := 0, min(moveBytes, l.fitting.Load()/4) // so that a frame needs no larger segment
	for _, id := range l.index.ids() {
		g := l.index.groups[id]
		if id < m.from.group {
			continue
		}
		at := cursor{id, g.Start.Index + 1}
		if id == m.from.group {
			at.index = max(at.index, m.from.index)
		}
		for ; at.index <= g.Last.Index; at.index++ {
			if seen++; seen > moveSlots || found.bytes >= limit {
				found.next = at
				return found
			}
			if s := g.table.at(at.index); uint64(s.segment) <= m.until {
				found.list = append(found.list, movable{cursor: at, slot: s})
				found.bytes += int64(s.length)
			}
		}
	}
	found.isLast = true
	return found
}

// write writes a frame with those of the entries that are still where they were found, and moves
// the cursor. The caller holds Log.writing.
func (m *mover) write(found load) error {
	l := m.log
	live, length := found.list[:0], int64(0)
	for _, e := range found.list {
		if g := l.index.groups[e.group]; g != nil && g.table.at(e.index) == e.slot {
			live, length = append(live, e), length+int64(e.slot.length)
		}
	}
	if len(live) > 0 {
		if err := l.makeRoom(frameRoom(length)); err != nil {
			return err
		}
		l.builder.reset(l.end.chain)
		for i := range live {
			l.builder.entry(recordMoved, live[i].group, &live[i].entry)
		}
		if err := l.append(frameBatch); err != nil {
			return err
		}
	}
	m.from = found.next
	return nil
}
