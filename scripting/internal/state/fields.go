package state

import (
	"bytes"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// An index is an order by several fields. Its keys are the prefix of the owner, the rank of each
// field, and the key of the item. It leaves out items that lack a field.
//
// A Space accepts every write. Each index records which items break its rules in a journalled
// collection of faults, so that Fault needs no scan and gives the same answer however the index was
// built:
//
//	unfitFault, key of an item         a field is a table or a long string
//	duplicateFault, owner and ranks    several items of a unique index have them
const (
	unfitFault     = "\x00"
	duplicateFault = "\x01"
)

// ByFields returns the order by several fields, whose names have no zero bytes.
func ByFields(fields []string, isUnique bool) string {
	kind := byIndex
	if isUnique {
		kind = byUnique
	}
	return kind + strings.Join(fields, "\x00") + "\x00"
}

func isIndex(by string) bool {
	return strings.HasPrefix(by, byIndex) || strings.HasPrefix(by, byUnique)
}

// RankField is Rank for a field of an order by ByFields, which has booleans too.
func RankField(dst []byte, t value.Token) ([]byte, bool) {
	switch {
	case t.Kind == value.Bool && t.Bool:
		return append(dst, boolRank, 1), true
	case t.Kind == value.Bool:
		return append(dst, boolRank, 0), true
	}
	return Rank(dst, t)
}

// fit says whether an index has a value.
type fit uint8

const (
	fits   fit = iota
	lacks      // a field is missing
	breaks     // a field has no rank
)

// rankFields appends the ranks of the fields of an index.
func rankFields(dst []byte, by, val string) (_ []byte, f fit) {
	for rest := by[len(byIndex):]; rest != ""; {
		var name string
		name, rest, _ = strings.Cut(rest, "\x00")
		if more, ok := rankPlain(dst, scanField(val, name)); ok {
			dst = more
			continue
		}
		t, ok := fieldOf(val, name), false
		if t.Kind == value.Nil {
			f = lacks
		} else if dst, ok = RankField(dst, t); !ok {
			return dst, breaks
		}
	}
	return dst, f
}

// SamePlace reports whether an order treats two values of an item alike.
func SamePlace(by, key, a, b string) bool {
	if isEach(by) {
		return sameEntries(by, key, a, b)
	}
	x, hasA := RankOf(nil, by, key, a)
	y, hasB := RankOf(nil, by, key, b)
	if hasA || hasB {
		return hasA && hasB && bytes.Equal(x, y)
	}
	return !isIndex(by) || isUnfit(by, a) == isUnfit(by, b)
}

func isUnfit(by, val string) bool {
	if val == "" { // to read it would allocate an error for each field
		return false
	}
	var room [rankRoom]byte
	_, f := rankFields(room[:0], by, val)
	return f == breaks
}

// noteDuplicates records whether several items have the ranks of a row, given its key in the
// order.
func (s *Space) noteDuplicates(o *collection, entry []byte, row cell) {
	if !strings.HasPrefix(o.by, byUnique) {
		return
	}
	_, key := splitRow(s.key(row))
	ranks := text(entry[:len(entry)-len(key)])
	s.noteFault(o, duplicateFault, ranks, o.hasDuplicates(ranks))
}

// hasDuplicates reports whether several keys of an order begin with these ranks.
func (c *collection) hasDuplicates(ranks string) bool {
	at := cursor{t: &c.order}
	return at.seek(ranks, forwards) && at.move(forwards) && at.begins(ranks)
}

func (s *Space) noteFault(o *collection, kind, what string, is bool) {
	if !is && o.faults.live == 0 {
		return
	}
	var val []byte
	if is {
		val = []byte{1}
	}
	key := []byte(kind + what)
	s.setIn(o.faults, &Sought{Key: key, hash: s.keyHash(key)}, val)
}

// Fault returns the keys of items that break the rules of an order by ByFields: one with a field
// that is a table or a string longer than MaxRanked, or else two with equal fields if the order is
// unique. It returns nil if there are none. The keys are valid until the next Commit.
func (s *Space) Fault(of Order) (keys []string) {
	o := s.collections[of.Number].find(of.By)
	if o.faults == nil || o.faults.live == 0 {
		return nil
	}
	at := cursor{t: &o.faults.order}
	at.seek("", forwards)
	if key, ok := strings.CutPrefix(at.key(), unfitFault); ok {
		return []string{key}
	}
	entry := cursor{t: &o.order}
	for entry.seek(at.key()[len(duplicateFault):], forwards); len(keys) < 2; entry.move(forwards) {
		keys = append(keys, s.key(s.rowOf(entry.item())))
	}
	return keys
}
