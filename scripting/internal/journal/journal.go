// Package journal reads the uncommitted writes of a state as changes of the rows of a script.
//
// The state stores the expiry of a row apart from its value, and names the owner of an inner row by
// an id, which a rename or a deletion of the owner moves or drops in constant time. Here a row is
// named as the script names it, so such a write changes each inner row.
//
// Changes gives the values before and after, for tools. Touches names what was written, also with
// an equal result; it is the one rule by which an undo finds a later write, on nodes and in the
// client.
package journal

import (
	"hash/fnv"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Row names a row. Its keys are those of package state, without the prefix of an owner.
type Row struct {
	Collection string
	Owner      string // the key of the row that owns this one; empty: none
	Key        string
}

// Content is the state of a row. The zero value is a missing row.
type Content struct {
	Value   string // encoded
	Expires int64  // in milliseconds; zero: never
}

// Aspect is the part of a row that a write has touched.
type Aspect uint8

// The aspects. Their numbers are in Touch.Hash, so they must never change.
const (
	Value     Aspect = iota // the row was written or deleted, or got an expiry
	Existence               // a row that may own others was created, deleted or replaced
	Inner                   // a row that it owns was touched
)

// Touch is an aspect of a row.
type Touch struct {
	Row
	Aspect Aspect
}

// Hash returns a hash that is the same in all programs. It is replicated, so it must never change.
func (t Touch) Hash() uint64 {
	h := fnv.New64a()
	b := append(make([]byte, 0, 128), byte(t.Aspect))
	b = value.AppendString(value.AppendString(value.AppendString(b, t.Collection), t.Owner), t.Key)
	_, _ = h.Write(b) // it never fails
	return h.Sum64()
}

// Reader reads the journal of a state. The zero value is ready. It caches the owners of inner rows,
// but its results do not depend on what it has read before.
type Reader struct {
	owners map[string]Row // by the prefix of their rows; may be out of date
}

// reading is one pass over a journal.
type reading struct {
	*Reader
	space     *state.Space
	mark      int // of the first write that is read
	live      *state.View
	names     []string
	hints     []script.Owner
	known     map[string]Row // the present owners by prefix; the zero Row: none
	isIndexed bool           // Reader.owners is up to date
	hasNoted  bool           // noteWritten has run
}

func (r *Reader) begin(space *state.Space, hints []script.Owner) *reading {
	return &reading{Reader: r, space: space, live: space.Live(), names: space.Names(), hints: hints}
}

// Touches calls f for what the writes since a mark, and the misses from a position on, have
// touched. It may report a Touch several times. Its strings are valid until the next commit. hints
// is script.Script.Owners.
func (r *Reader) Touches(
	space *state.Space, mark, misses int, hints []script.Owner, f func(Touch),
) {
	if space.Mark() == mark && len(space.Misses()) == misses {
		return
	}
	p := r.begin(space, hints)
	p.mark = mark
	touch := func(w state.Write) {
		collection, isExpiry, ok := hostOf(w.Collection)
		if !ok {
			return
		}
		if prefix := script.RowPrefix(w.Key); prefix != "" {
			if owner, ok := p.ownerOf(prefix); ok { // else the owner's Existence is touched
				f(Touch{Row{collection, owner.Key, w.Key[len(prefix):]}, Value})
				f(Touch{owner, Inner})
			}
			return
		}
		row := Row{Collection: collection, Key: w.Key}
		f(Touch{row, Value})
		if !isExpiry && p.isOwning(collection) && (w.Before == "" || p.get(collection, w.Key) == "") {
			f(Touch{row, Existence})
		}
	}
	space.Writes(mark, touch)
	for _, w := range space.Misses()[misses:] {
		touch(w)
	}
}

// hostOf returns the collection of the script to whose rows a collection of the state belongs. ok
// is false unless it has their values or their expiries.
func hostOf(name string) (collection string, isExpiry, ok bool) {
	collection, isExpiry = strings.CutSuffix(name, script.ExpiryTimes)
	return collection, isExpiry, !script.IsCompanion(collection)
}

// get returns the present value of a key in a collection of the state, or an empty string.
func (p *reading) get(collection, key string) string {
	number := slices.Index(p.names, collection)
	if number < 0 {
		return ""
	}
	val, _ := p.live.Get(number, script.Raw(key))
	return val
}

func (p *reading) isOwning(collection string) bool {
	return slices.ContainsFunc(p.names, func(name string) bool {
		of, ok := strings.CutSuffix(name, script.RowIDs)
		return ok && of == collection
	})
}

// ownerOf returns the row that now owns the rows with a prefix, if there is one.
func (p *reading) ownerOf(prefix string) (Row, bool) {
	owner, ok := p.known[prefix]
	if !ok {
		owner = p.findOwner(prefix)
		if p.known == nil {
			p.known = map[string]Row{}
		}
		p.known[prefix] = owner
	}
	return owner, owner != Row{}
}

func (p *reading) findOwner(prefix string) Row {
	if len(p.hints) > 0 {
		p.useHints()
		if owner, ok := p.known[prefix]; ok {
			return owner
		}
	}
	if owner := p.owners[prefix]; p.isIndexed || p.owns(owner, prefix) {
		return owner
	}
	gone := script.Text(state.StringKey(nil, prefix))
	for _, name := range p.names {
		if strings.HasSuffix(name, script.DeletedRows) && p.get(name, gone) != "" {
			return Row{}
		}
	}
	if !p.hasNoted {
		p.noteWritten()
		if owner, ok := p.known[prefix]; ok {
			return owner
		}
	}
	p.index()
	return p.owners[prefix]
}

// noteWritten notes the owners that the writes have renamed, and the deleted ones whose last rows
// they have freed. Each would otherwise cost a pass over all owners.
func (p *reading) noteWritten() {
	p.hasNoted = true
	if p.known == nil {
		p.known = map[string]Row{}
	}
	p.space.Writes(p.mark, func(w state.Write) {
		if strings.HasSuffix(w.Collection, script.DeletedRows) {
			prefix, _, _ := state.SplitKey(w.Key)
			p.known[prefix] = Row{}
		} else if collection, ok := strings.CutSuffix(w.Collection, script.RowIDs); ok {
			if id := p.get(w.Collection, w.Key); id != "" {
				p.known[script.RowOf(id)] = Row{Collection: collection, Key: w.Key}
			}
		}
	})
}

// useHints notes the owners that the call has used, unless they have lost their rows since.
func (p *reading) useHints() {
	if p.known == nil {
		p.known = map[string]Row{}
	}
	for _, name := range p.names {
		collection, ok := strings.CutSuffix(name, script.RowIDs)
		for i := 0; ok && i < len(p.hints); i++ {
			h := &p.hints[i]
			if owner := (Row{Collection: collection, Key: script.Text(h.Key)}); p.owns(owner, h.Row) {
				p.known[h.Row] = owner
			}
		}
	}
	p.hints = nil
}

func (p *reading) owns(owner Row, prefix string) bool {
	return owner.Key != "" && script.RowOf(p.get(owner.Collection+script.RowIDs, owner.Key)) == prefix
}

// index reads all owners.
func (p *reading) index() {
	p.owners, p.isIndexed = map[string]Row{}, true
	for number, name := range p.names {
		if collection, ok := strings.CutSuffix(name, script.RowIDs); ok {
			script.Walk(p.live, number, func(id state.Pair) {
				p.owners[script.RowOf(id.Val)] = Row{Collection: collection, Key: strings.Clone(id.Key)}
			})
		}
	}
}
