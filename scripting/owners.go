package scripting

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// The state maps the key of an owner to the prefix of its rows, and not the other way; see rows.go.
// The functions here find the owners of rows for those who read them from outside the script.

// maxOwners is the number of owners after which a page of rows ends, even if it is empty.
const maxOwners = 50_000

// ownedPage reads up to n rows of a map within rows, by owner and then by key, from a cursor on.
// ids is the companion script.RowIDs of the owners, of which only those with a prefix are read.
func ownedPage(v *state.View, number, ids int, prefix string, from rowCursor, n int) (p rowPage) {
	p.owners = []string{}
	lo, visited := max(prefix, from.owner), 0
	for {
		owners := v.Page(nil, ids, lo, "", inventoryPage)
		for _, owner := range owners {
			if !strings.HasPrefix(owner.Key, prefix) || len(p.pairs) == n {
				return p
			}
			if visited++; visited > maxOwners {
				p.next = &rowCursor{owner: owner.Key}
				return p
			}
			row, first := script.RowOf(owner.Val), ""
			if owner.Key == from.owner {
				first = from.key
			}
			for _, pair := range v.Page(nil, number, row+first, row+state.BehindRank, n-len(p.pairs)) {
				pair.Key = pair.Key[len(row):]
				p.pairs, p.owners = append(p.pairs, pair), append(p.owners, owner.Key)
			}
		}
		if len(owners) < inventoryPage {
			return p
		}
		lo = owners[len(owners)-1].Key + "\x00"
	}
}

// rowCursor is where a page of rows begins. Its fields are keys of package state, or empty.
type rowCursor struct{ owner, key string }

// String returns the key in base64, after the owner and a dot if there is one.
func (c rowCursor) String() string {
	text := base64.RawURLEncoding.EncodeToString([]byte(c.key))
	if c.owner == "" {
		return text
	}
	return base64.RawURLEncoding.EncodeToString([]byte(c.owner)) + "." + text
}

// parseRowCursor reverses String.
func parseRowCursor(text string, isOwned bool) (c rowCursor, ok bool) {
	parts, fields := strings.Split(text, "."), []*string{&c.key}
	if isOwned && text != "" {
		fields = []*string{&c.owner, &c.key}
	}
	for i := 0; i < len(parts) && len(parts) == len(fields); i++ {
		key, err := base64.RawURLEncoding.DecodeString(parts[i])
		if err != nil || len(key) > 0 && state.CheckKey(string(key)) != nil {
			return c, false
		}
		*fields[i] = string(key)
	}
	return c, len(parts) == len(fields)
}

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

// writtenOwners returns the changes of the current command. The caller resets them.
func (o *observers) writtenOwners() *ownerChanges {
	c := &o.changes
	if len(o.writer.Owned) == 0 && !slices.ContainsFunc(o.space.Names(), isRowIDs) {
		return c
	}
	if c.now == nil {
		*c = ownerChanges{map[string]script.Owner{}, map[string]string{}, map[[2]string]string{}}
	}
	for _, owner := range o.writer.Owners {
		if _, ok := c.before[owner.Row]; !ok {
			c.before[owner.Row], c.now[owner.Row] = owner, string(owner.Key)
		}
	}
	o.space.Written(func(collection, key, val string) {
		if name, ok := strings.CutSuffix(collection, script.RowIDs); ok {
			c.rowsOf[[2]string{name, key}], c.now[script.RowOf(val)] = script.RowOf(val), key
		} else if strings.HasSuffix(collection, script.DeletedRows) && val != "" {
			row, _, _ := state.SplitKey(key)
			c.now[row] = ""
		}
	})
	return c
}

// describe completes the write of a key. It returns false if the row has gone with its owner.
func (c *ownerChanges) describe(w *Write, key string) bool {
	if state.IsWithin(key) {
		owner := c.now[rowPrefix(key)]
		if owner != "" {
			w.Owner = itemKey(owner)
		}
		return owner != ""
	}
	row, isReplaced := c.rowsOf[[2]string{w.Collection, key}]
	switch o, ok := c.before[row]; {
	case !isReplaced || w.Value == nil:
	case !ok || o.IsNew:
		w.IsCleared = true
	case string(o.Key) != key:
		w.From = itemKey(string(o.Key))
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
			walk(live, number, func(p state.Pair) { x.keys[script.RowOf(p.Val)] = strings.Clone(p.Key) })
		}
	}
	return x.keys[row]
}

func (x *ownerIndex) expire(now int64) {
	if now-x.used > ownerIndexTime {
		x.keys = nil
	}
}

// rowPrefix returns the part of a key that stands for its owner; it is empty without one.
func rowPrefix(key string) string {
	if !state.IsWithin(key) {
		return ""
	}
	return key[:1+state.RowIDSize]
}

// shownRow formats the key of a row for a message, with its owner. It may read all owners.
func shownRow(s *script.Script, v *state.View, number int, key string) string {
	shown, of := script.ShownKey(key), s.Collections[number].Of
	if of == 0 {
		return shown
	}
	ids, _ := s.Companion(of-1, script.RowIDs)
	owner := "a deleted row whose memory is not freed yet"
	walk(v, ids, func(p state.Pair) {
		if script.RowOf(p.Val) == rowPrefix(key) {
			owner = script.ShownKey(p.Key)
		}
	})
	return shown + " within " + owner
}
