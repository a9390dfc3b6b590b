package wal

import (
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// How Open ties damage to one group.
//
// A frame that was durable, and in which some records fail their sums, is accepted if each of these
// is certainly an entry of a group other than core.DefaultGroup:
//
//  1. The header of the frame verifies, and the lengths of the records lead to its tail. So no
//     record is hidden.
//  2. The record has the kind of an entry, names a known group, and has an index and a term that
//     continue the log of that group. So it is no vote, and removes no entry.
//  3. Its sum fits no other known group.
//
// If the group still holds that entry, all reads of the group return the damage until it is removed
// or installed anew. No file is changed, and the segment is kept for as long as the entry.

// flaw is a damaged entry that Open has accepted.
type flaw struct {
	index core.Index
	slot  slot
	err   error
}

// flawed returns the frame at c.at, which next has refused, and the offsets in it of the records
// that fail their sums. ok reports whether it is a batch that meets condition 1.
func (c *scanner) flawed(e end) (f frame, body []byte, bad []int, ok bool) {
	f, ok, err := c.peek(c.at)
	if err != nil || !ok || f.kind != frameBatch || c.at == firstFrame || f.sequence != e.sequence ||
		f.previous != e.chain || c.at+frameHeader+int64(f.length) > c.limit {
		return f, nil, nil, false
	}
	if body, err = c.bytes(c.at+frameHeader, int64(f.length)); err != nil {
		return f, nil, nil, false
	}
	sum, count := f.previous, uint32(0)
	for at := 0; at < len(body); count++ {
		r, _, err := parseRecord(body[at:])
		if err != nil {
			return f, nil, nil, false
		}
		if _, _, err := checkedRecord(body[at:], sum); err != nil {
			bad = append(bad, at)
		}
		sum, at = r.slot.sum, at+int(r.slot.length)
	}
	return f, body, bad, count == f.records && sum == f.tail
}

// tolerate applies the damaged frame at c.at, which was durable, and moves behind it. If it returns
// false, the damage cannot be tied to groups, and the index is undefined.
func (r *recovery) tolerate(c *scanner) bool {
	f, body, bad, ok := c.flawed(r.end)
	if !ok {
		return false
	}
	for at, sum := 0, f.previous; at < len(body); {
		rec, _, _ := parseRecord(body[at:]) // flawed has parsed it
		off, isBad := c.at+frameHeader+int64(at), slices.Contains(bad, at)
		if isBad && !r.isEntryOfItsGroup(&rec, body[at:], sum) || r.apply(c.s, off, &rec) != nil {
			return false
		}
		if g := r.groups[rec.group]; isBad {
			i := rec.entry().Index
			found := c.s.corrupt(off, fmt.Errorf("entry %d of group %d: %w", i, rec.group, errSum))
			g.flaws, r.found = append(g.flaws, flaw{i, rec.slot, found}), append(r.found, found)
		}
		sum, at = rec.slot.sum, at+int(rec.slot.length)
	}
	c.at += frameRoom(int64(f.length))
	r.end = end{sequence: f.sequence + 1, chain: f.head, kind: f.kind, at: c.at}
	return true
}

// isEntryOfItsGroup checks conditions 2 and 3 for the record at the start of src, which follows
// sum. The index checks a moved entry itself.
func (x *index) isEntryOfItsGroup(r *record, src []byte, sum uint32) bool {
	g := x.groups[r.group]
	if g == nil || r.group == core.DefaultGroup || r.check() != nil ||
		r.kind != recordEntry && r.kind != recordMoved {
		return false
	}
	if e := r.entry(); r.kind == recordEntry &&
		(e.Index != g.Last.Index+1 || e.Term < g.Last.Term || e.Term > g.Hard.Term) {
		return false
	}
	renamed := slices.Clone(src[:r.slot.length-sumBytes])
	for id := range x.groups {
		little.PutUint64(renamed[recordHeader-8:], uint64(id))
		if crc32.Update(sum, castagnoli, renamed) == r.slot.sum {
			return false
		}
	}
	return true
}

// settleFlaws forgets the flaws of entries that were compacted. It returns that of an entry which
// was replaced, because its true index may have been lower.
func (x *index) settleFlaws() error {
	for _, id := range x.ids() {
		g := x.groups[id]
		g.flaws = slices.DeleteFunc(g.flaws, func(f flaw) bool { return f.index <= g.Start.Index })
		for _, f := range g.flaws {
			if g.table.at(f.index) != f.slot {
				return f.err
			}
		}
	}
	return nil
}

// damage returns the error for all reads of a group that has a flaw, else nil.
func (x *index) damage(id core.GroupID) error {
	if g := x.groups[id]; g != nil && len(g.flaws) > 0 {
		return g.flaws[0].err
	}
	return nil
}

// nextToClean is scanner.next for the cleaner, which also passes damaged records that are dead.
func (l *Log) nextToClean() (frame, []byte, error) {
	scan := l.cleaner.scan
	f, body, cause := scan.next(l.cleaner.end)
	if cause == nil {
		return f, body, nil
	}
	f, body, bad, ok := scan.flawed(l.cleaner.end)
	if !ok || slices.ContainsFunc(bad, func(at int) bool {
		r, _, _ := parseRecord(body[at:]) // flawed has parsed it
		return r.check() != nil || l.alive(scan.s, scan.at+frameHeader+int64(at), &r)
	}) {
		return f, nil, cause
	}
	scan.at += frameRoom(int64(f.length))
	return f, body, nil
}
