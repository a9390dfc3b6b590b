package lua

import "slices"

// RangeOptions are the options that narrow a range of rows. A table remembers that nil was written
// for one of them. Scripts cannot observe that, but the host can; see Rules.WrittenNils.
var RangeOptions = [...]string{"from", "to", "prefix", "after", "through", "skip", "limit"}

// fieldSet has one bit for each of RangeOptions.
type fieldSet uint8

// optionBit returns the set that has only the key k, or the empty set if k is no option.
func optionBit(k Value) fieldSet {
	if k.IsString() {
		if i := slices.Index(RangeOptions[:], k.Text()); i >= 0 {
			return 1 << i
		}
	}
	return 0
}

// NilField returns the first of RangeOptions that is missing because a constructor or an
// assignment wrote nil, or because it was null in a decoded object.
func (t *Table) NilField() (name string, ok bool) {
	if t.nils == 0 && t.nulls == nil {
		return "", false
	}
	for i, name := range RangeOptions {
		wasNull := t.nulls != nil && !t.nulls.Names.Field(name).IsNil()
		if (wasNull || t.nils&(1<<i) != 0) && t.Field(name).IsNil() {
			return name, true
		}
	}
	return "", false
}

// EndsInNil reports whether nil was written behind the end of the list, as by {a, nil} or by
// t[3] = nil. Scripts cannot observe that.
func (t *Table) EndsInNil() bool { return len(t.list) < int(t.lastNil) }

// noteNil records that nil was written at a position, from 1, behind the end of the list.
func (t *Table) noteNil(position int) { t.lastNil = max(t.lastNil, uint8(min(position, 255))) }
