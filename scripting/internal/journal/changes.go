package journal

import (
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Change is what some writes have done to a row. Before and After may be equal.
type Change struct {
	Row
	Before, After Content
}

// Clone returns a copy that stays valid after the next commit.
func (c Change) Clone() Change {
	c.Owner, c.Key = strings.Clone(c.Owner), strings.Clone(c.Key)
	c.Before.Value, c.After.Value = strings.Clone(c.Before.Value), strings.Clone(c.After.Value)
	return c
}

// stored is a key in a collection of the state.
type stored struct{ collection, key string }

// move says who has owned the rows with a prefix before some writes, and who does now. The zero Row
// is nobody.
type move struct{ from, to Row }

// changing collects the changes of one journal.
type changing struct {
	*reading
	before  map[stored]string // the first value of each key that was written
	written []stored          // the rows, in the order of their first writes
	moves   map[string]move   // by prefix
	moved   []string          // the keys of moves, in order

	changes []Change
	at      map[Row]int // the positions in changes of inner rows that have moved
}

// Changes returns the rows that were written since a mark. Its strings are valid until the next
// commit or rollback. hints is script.Script.Owners.
func (r *Reader) Changes(space *state.Space, mark int, hints []script.Owner) []Change {
	if space.Mark() == mark {
		return nil
	}
	c := changing{reading: r.begin(space, hints), before: map[stored]string{}}
	space.Writes(mark, c.note)
	for _, row := range c.written {
		c.add(row)
	}
	for _, prefix := range c.moved {
		c.addUnwritten(prefix)
	}
	return c.changes
}

func (c *changing) note(w state.Write) {
	key := stored{w.Collection, w.Key}
	if _, ok := c.before[key]; ok {
		return
	}
	if collection, _, ok := hostOf(w.Collection); ok && !c.isWritten(stored{collection, w.Key}) {
		c.written = append(c.written, stored{collection, w.Key})
	}
	c.before[key] = w.Before
	if collection, ok := strings.CutSuffix(w.Collection, script.RowIDs); ok {
		owner := Row{Collection: collection, Key: w.Key}
		c.noteMove(script.RowOf(w.Before), func(m *move) { m.from = owner })
		c.noteMove(script.RowOf(c.get(w.Collection, w.Key)), func(m *move) { m.to = owner })
	}
}

func (c *changing) isWritten(row stored) bool {
	_, hasValue := c.before[row]
	_, hasExpiry := c.before[stored{row.collection + script.ExpiryTimes, row.key}]
	return hasValue || hasExpiry
}

func (c *changing) noteMove(prefix string, set func(*move)) {
	if prefix == "" {
		return
	}
	if c.moves == nil {
		c.moves, c.at = map[string]move{}, map[Row]int{}
	}
	m, ok := c.moves[prefix]
	if !ok {
		c.moved = append(c.moved, prefix)
	}
	set(&m)
	c.moves[prefix] = m
}

// add adds the change of a stored row.
func (c *changing) add(row stored) {
	before, after := contentOf(row, c.getBefore), contentOf(row, c.get)
	prefix := script.RowPrefix(row.key)
	name := Row{Collection: row.collection, Key: row.key[len(prefix):]}
	m, hasMoved := c.moves[prefix]
	switch {
	case prefix == "":
		c.changes = append(c.changes, Change{name, before, after})
	case !hasMoved:
		if owner, ok := c.ownerOf(prefix); ok { // else it had gone with its owner before
			name.Owner = owner.Key
			c.changes = append(c.changes, Change{name, before, after})
		}
	default:
		if name.Owner = m.from.Key; name.Owner != "" && before.Value != "" {
			c.changeOf(name).Before = before
		}
		if name.Owner = m.to.Key; name.Owner != "" && after.Value != "" {
			c.changeOf(name).After = after
		}
	}
}

// addUnwritten adds the rows that have changed only because their owner has.
func (c *changing) addUnwritten(prefix string) {
	if m := c.moves[prefix]; m.from == m.to || m.from.Key == "" {
		return
	}
	var page []state.Pair
	for number, name := range c.names {
		for lo := prefix; !script.IsCompanion(name); lo = page[len(page)-1].Key + "\x00" {
			page = c.live.Page(page[:0], number, lo, prefix+state.BehindRank, script.PageSize)
			if len(page) == 0 {
				break
			}
			for _, p := range page {
				if row := (stored{name, p.Key}); !c.isWritten(row) {
					c.add(row)
				}
			}
		}
	}
}

func (c *changing) changeOf(row Row) *Change {
	i, ok := c.at[row]
	if !ok {
		i, c.at[row] = len(c.changes), len(c.changes)
		c.changes = append(c.changes, Change{Row: row})
	}
	return &c.changes[i]
}

func (c *changing) getBefore(collection, key string) string {
	if val, ok := c.before[stored{collection, key}]; ok {
		return val
	}
	return c.get(collection, key)
}

func contentOf(row stored, get func(collection, key string) string) (c Content) {
	if c.Value = get(row.collection, row.key); c.Value == "" {
		return c
	}
	if expiry := get(row.collection+script.ExpiryTimes, row.key); expiry != "" {
		r := value.NewReader(script.Raw(expiry))
		t, _ := r.Next() // what is stored has been checked
		c.Expires = int64(t.Number)
	}
	return c
}
