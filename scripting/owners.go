package scripting

import (
	"encoding/base64"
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

// writtenOwners returns the keys of the owners within which the current command may have written,
// by the prefix of their rows.
func (m *Machine) writtenOwners() map[string]string {
	if len(m.writer.Owners) == 0 {
		return nil
	}
	owners := map[string]string{}
	for _, o := range m.writer.Owners {
		owners[o.Row] = string(o.Key)
	}
	m.space.Written(func(collection, key, val string) { // of owners that were renamed
		if val != "" && strings.HasSuffix(collection, script.RowIDs) {
			owners[script.RowOf(val)] = key
		}
	})
	return owners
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
