package language

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of indexes.
const (
	maxIndexes = 8 // of a map
	maxFields  = 4 // of an index
)

// declareIndexes reads the option indexes of state.map.
func (s *interpreter) declareIndexes(f *lua.Frame, c *script.Collection, v lua.Value) {
	const example = `{by_owner = {"owner", "created"}, mail = {"mail", unique = true}}`
	t := v.Table()
	if t == nil || t.Len() > 0 {
		f.Raisef("state.map: indexes must be a table like %s", example)
	}
	f.Charge(t.Places(), 0)
	for k, v := range t.All {
		switch name := shownValue(k); {
		case len(c.Indexes) == maxIndexes:
			f.Raisef("state.map: more than %d indexes", maxIndexes)
		case !k.IsString() || !script.IsName(k.Text()):
			f.Raisef("state.map: the name of an index is letters, digits, _ or -, at most %d, not '%s'",
				state.MaxName, name)
		case name == byKey || name == c.Order:
			f.Raisef("state.map: '%s' names another order of the map; give the index another name", name)
		case v.Table() == nil:
			f.Raisef("state.map: the index '%s' must be a list of fields, as in %s", name, example)
		}
		x := s.declareIndex(f, strings.Clone(k.Text()), v.Table())
		for _, other := range c.Indexes {
			if other.By == x.By {
				f.Raisef("state.map: the indexes '%s' and '%s' are the same", other.Name, x.Name)
			}
		}
		c.Indexes = append(c.Indexes, x)
	}
}

// declareIndex reads {field, ..., unique = true, each = field}.
func (s *interpreter) declareIndex(f *lua.Frame, name string, t *lua.Table) script.Index {
	x := script.Index{Name: name}
	if t.Len() == 0 || t.Len() > maxFields {
		f.Raisef("state.map: the index '%s' has %d fields, want 1 to %d", name, t.Len(), maxFields)
	}
	f.Charge(20+t.Places(), 512)
	for k, v := range t.All {
		switch {
		case k.IsString() && k.Text() == "unique":
		case k.IsString() && k.Text() == "each" && s.Rules.Additions8:
		case len(x.Fields) == t.Len() && s.Rules.Additions8:
			f.Raisef("state.map: the index '%s' has no option '%s'; there are unique and each", name,
				shownValue(k))
		case len(x.Fields) == t.Len():
			f.Raisef("state.map: the index '%s' has no option '%s'; there is unique", name, shownValue(k))
		case !v.IsString() || v.Text() == "" || len(v.Text()) > state.MaxName ||
			strings.Contains(v.Text(), "\x00") || slices.Contains(x.Fields, v.Text()):
			f.Raisef("state.map: the fields of the index '%s' must be different names of 1 to %d bytes, "+
				"not '%s'", name, state.MaxName, shownValue(v))
		default:
			x.Fields = append(x.Fields, strings.Clone(v.Text()))
		}
	}
	isUnique, each := s.flag(f, t, "state.map", "unique"), t.Field("each")
	x.By = state.ByFields(x.Fields, isUnique)
	if each.IsNil() {
		return x
	}
	if x.Each = 1 + slices.Index(x.Fields, shownValue(each)); x.Each == 0 || !each.IsString() {
		f.Raisef("state.map: each must name a field of the index '%s', not '%s'", name, shownValue(each))
	}
	x.By = state.ByEach(x.Fields, x.Each-1, isUnique)
	return x
}

// checkIndexes raises an error if the last write breaks the rules of an index. The error undoes the
// write, so the indexes of a running script have no other fault.
func (s *interpreter) checkIndexes(f *lua.Frame, number int) {
	if s.isMigrating() {
		return
	}
	c := &s.Collections[number]
	for i := range c.Indexes {
		x := &c.Indexes[i]
		switch len(s.Space.Fault(state.Order{Number: number, By: x.By})) {
		case 0:
		case 1:
			f.Raisef("this value cannot be stored: %s", script.UnfitMessage(c, x))
		default: // the other row may be none of the caller's business
			s.raiseFailure(f, lua.String(script.Duplicate), lua.String(fmt.Sprintf(
				"another row of '%s' has the same fields in the unique index '%s'", c.Name, x.Name)))
		}
	}
}

// indexOf returns the index that the option by names, or nil if that may be another order.
func (s *interpreter) indexOf(
	f *lua.Frame, c *script.Collection, by lua.Value, method string,
) *script.Index {
	if c.Indexes == nil || by.IsNil() {
		return nil
	}
	for i := range c.Indexes {
		if by.IsString() && by.Text() == c.Indexes[i].Name {
			return &c.Indexes[i]
		}
	}
	if by.IsString() && (by.Text() == byKey || by.Text() == c.Order) {
		return nil
	}
	f.Raisef("%s: the map '%s' has no index '%s'; there is %s", method, c.Name, shownValue(by),
		strings.Join(orderNames(c), ", "))
	return nil
}

// orderNames returns what the option by may be for a map, except byScan.
func orderNames(c *script.Collection) []string {
	names := []string{byKey}
	for _, o := range c.Orders() {
		if o.By != state.ByHash {
			names = append(names, script.Clip(o.Name, state.MaxName))
		}
	}
	return names
}

// fixFields reads the option prefix.
func (s *interpreter) fixFields(f *lua.Frame, c *choice, prefix lua.Value, method string) {
	if c.index == nil {
		f.Raisef("%s: prefix fixes the first fields of an index; name one with by", method)
	}
	t, most := prefix.Table(), len(c.index.Fields)
	if t != nil {
		f.Charge(2*rankLookupSteps+t.Places()/8, 0)
	}
	if t == nil || t.Len() == 0 || t.Len() > most || t.Count() != t.Len() {
		f.Raisef("%s: prefix must be a list of 1 to %d values, none of them nil, for the fields %s",
			method, most, strings.Join(c.index.Fields, ", "))
	}
	s.checkPrefix(f, t, c.index, method)
	s.key = append(s.key[:0], c.prefix...)
	for i := range t.Len() {
		s.key = s.appendField(f, s.key, t.Index(i+1), "the values of prefix")
	}
	f.Charge(0, 2*len(s.key))
	c.prefix, c.fixed, c.values = string(s.key), t.Len(), t
}

// appendField appends the rank of a value in an index.
func (s *interpreter) appendField(f *lua.Frame, dst []byte, v lua.Value, what string) []byte {
	t := fieldToken(v)
	f.Charge(2+min(len(t.Bytes), state.MaxRanked)/4, 0)
	dst, ok := state.RankField(dst, t)
	if !ok {
		f.Raisef("an index has booleans, numbers, and strings of at most %d bytes; %s must be such, "+
			"not %s", state.MaxRanked, what, v.TypeName())
	}
	return dst
}

// fieldToken is scalar for a field of an index, which may be a boolean.
func fieldToken(v lua.Value) value.Token {
	if v.Kind() == lua.KindBool {
		return value.Token{Kind: value.Bool, Bool: v.Truth()}
	}
	return scalar(v)
}

// listPage is m:page{...}: it returns what range does, and a cursor if the limit has left rows out.
func (s *interpreter) listPage(f *lua.Frame, args []lua.Value) []lua.Value {
	all := s.newRowList(f, true)
	c := s.choose(f, args, "page")
	if c.n == 0 && c.more {
		f.Raisef("page: limit must be an integer from 1 on, not 0")
	}
	var last state.Pair
	s.each(f, c, func(p state.Pair) bool {
		all.add(f, c.order.Number, p)
		last = p
		return true
	})
	if !c.more {
		return f.Give(all.value(), lua.Value{})
	}
	return f.Give(all.value(), lua.String(s.cursorOf(f, c, last)))
}

// A cursor is a key of an order without the prefix of the owner, in unpadded base64url:
//
//	0   CRC-32 of the name of the order (state.Order.By) and the key   4 bytes, big endian
//	4   the key: the ranks of a row, and its own key
//
// The checksum only detects mistakes. A forged cursor is a position like any other, and choose
// keeps it within the range.
const (
	cursorHead = 4
	maxCursor  = 64 << 10 // above the longest key of an order, encoded
)

func cursorSum(by string, key []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(script.Raw(by)), crc32.IEEETable, key)
}

// cursorOf returns the cursor of a row.
func (s *interpreter) cursorOf(f *lua.Frame, c choice, row state.Pair) string {
	s.key = append(s.key[:0], row.Key...)
	if c.order.By != "" {
		f.Charge(c.rankSteps(row.Val), 0)
		s.key, _ = c.entryOf(s.key[:0], row.Key, row.Val)
	}
	key := s.key[len(s.row):]
	f.Charge(10+len(key)/8, 32+3*len(key))
	head := binary.BigEndian.AppendUint32(nil, cursorSum(c.order.By, key))
	return base64.RawURLEncoding.EncodeToString(append(head, key...))
}

// rankOfCursor returns the rank at which the rows after a cursor begin, or end if c goes back. The
// cursor is the value of an option. It leaves the key of that border in s.key.
func (s *interpreter) rankOfCursor(f *lua.Frame, c choice, option string, cursor lua.Value) int {
	var b []byte
	var err error
	if cursor.IsString() && len(cursor.Text()) <= maxCursor {
		f.Charge(10+rankLookupSteps+len(cursor.Text())/8, len(cursor.Text()))
		b, err = base64.RawURLEncoding.DecodeString(cursor.Text())
	}
	if err != nil || len(b) <= cursorHead ||
		binary.BigEndian.Uint32(b) != cursorSum(c.order.By, b[cursorHead:]) {
		s.raiseFailure(f, lua.String(script.BadArguments),
			lua.String(option+" must be nil, or a cursor that page has returned for the same order"))
	}
	s.key = append(append(s.key[:0], s.row...), b[cursorHead:]...)
	if !c.back {
		s.key = append(s.key, 0)
	}
	rank, _ := state.Unrecorded(s.View).Place(c.order, script.Text(s.key))
	return rank
}
