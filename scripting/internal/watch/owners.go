package watch

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// The state maps the key of an owner to the prefix of its rows, and not the other way. The types
// here find the owners of the rows that were written.

// ownerChanges says what a command has done to owners. Rows are named by their prefixes.
type ownerChanges struct {
	before map[string]script.Owner // the earlier owners of the rows that the command used
	now    map[string]string       // the current owner keys of these rows; empty: deleted
	rowsOf map[[2]string]string    // by collection and key whose rows the command replaced
}

// maxIdleOwners is the number of owners beyond which ownerChanges drops its maps. Clearing a map
// takes time in proportion to the most that it has had.
const maxIdleOwners = 8

// reset ends a command.
func (c *ownerChanges) reset() {
	if len(c.now) > maxIdleOwners || len(c.rowsOf) > maxIdleOwners {
		*c = ownerChanges{}
	}
	clear(c.before)
	clear(c.now)
	clear(c.rowsOf)
}

// collect notes the changes of the current command. The caller resets them.
func (c *ownerChanges) collect(s *script.Script, space *state.Space) {
	if len(s.Owned) == 0 && !slices.ContainsFunc(space.Names(), isRowIDs) {
		return
	}
	if c.now == nil {
		*c = ownerChanges{map[string]script.Owner{}, map[string]string{}, map[[2]string]string{}}
	}
	for _, owner := range s.Owners {
		if _, ok := c.before[owner.Row]; !ok {
			c.before[owner.Row], c.now[owner.Row] = owner, string(owner.Key)
		}
	}
	space.Written(func(collection, key, val string) {
		if name, ok := strings.CutSuffix(collection, script.RowIDs); ok {
			c.rowsOf[[2]string{name, key}], c.now[script.RowOf(val)] = script.RowOf(val), key
		} else if strings.HasSuffix(collection, script.DeletedRows) && val != "" {
			row, _, _ := state.SplitKey(key)
			c.now[row] = ""
		}
	})
}

// describe completes the write of a key. It returns false if the row has gone with its owner.
func (c *ownerChanges) describe(w *Write, key string) bool {
	if state.IsWithin(key) {
		owner := c.now[script.RowPrefix(key)]
		if owner != "" {
			w.Owner = script.ItemKey(owner)
		}
		return owner != ""
	}
	row, isReplaced := c.rowsOf[[2]string{w.Collection, key}]
	switch o, ok := c.before[row]; {
	case !isReplaced || w.Value == nil:
	case !ok || o.IsNew:
		w.IsCleared = true
	case string(o.Key) != key:
		w.From = script.ItemKey(string(o.Key))
	}
	return true
}

func isRowIDs(collection string) bool { return strings.HasSuffix(collection, script.RowIDs) }

// ownerIndexTime is how long an ownerIndex is kept after its last use, in nanoseconds of log time.
const ownerIndexTime = 60e9

// ownerIndex maps prefixes of rows to the keys of their owners, for the writes of a conversion or
// a migration. It is built on demand, and again when it is out of date.
type ownerIndex struct {
	keys map[string]string
	used int64
}

// find returns the key of the owner of a prefix, or "" if that is deleted.
func (x *ownerIndex) find(space *state.Space, row string, now int64) string {
	live, owner := space.Live(), x.keys[row]
	x.used = now
	for number, name := range space.Names() {
		if !isRowIDs(name) {
			continue
		}
		if _, isGone := live.Get(number+1, state.StringKey(nil, row)); isGone { // script.DeletedRows
			return ""
		}
		if id, _ := live.Get(number, script.Raw(cmp.Or(owner, row))); script.RowOf(id) == row {
			return owner
		}
	}
	x.keys = map[string]string{}
	for number, name := range space.Names() {
		if isRowIDs(name) {
			script.Walk(live, number, func(p state.Pair) {
				x.keys[script.RowOf(p.Val)] = strings.Clone(p.Key)
			})
		}
	}
	return x.keys[row]
}

func (x *ownerIndex) expire(now int64) {
	if now-x.used > ownerIndexTime {
		x.keys = nil
	}
}
