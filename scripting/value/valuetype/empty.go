package valuetype

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// SettleEmpty rewrites, in place, each empty table of a canonical value for which the type admits
// only a list, or only an object. It leaves what does not have the type.
//
// Results of commands pass through it, so what it does must not change.
func (t *Type) SettleEmpty(canonical []byte) {
	r := value.NewReader(canonical)
	t.settle(&r, canonical)
}

// HasTables reports whether the type describes the contents of a table. Otherwise SettleEmpty
// changes nothing.
func (t *Type) HasTables() bool { return slices.ContainsFunc(t.Resolved(), (*Type).isTable) }

// Field returns the type of a field in the records that t lists, or nil.
func (t *Type) Field(name string) (field *Type) {
	for _, part := range t.Resolved() {
		if i := slices.Index(part.names, name); i >= 0 && field == nil {
			field = part.parts[i]
		} else if i >= 0 {
			field = field.or(part.parts[i])
		}
	}
	return field
}

func (t *Type) isTable() bool {
	return t.kind == array || t.kind == dictionary || t.kind == record || t.kind == tuple
}

// settle reads one value of src.
func (t *Type) settle(r *value.Reader, src []byte) {
	start := *r
	head, _ := r.Next()
	if head.Kind < value.Array {
		return
	}
	if head.Len == 0 {
		if isList, isObject := t.emptyForms(); isList && !isObject {
			src[start.Pos()] = msgpack.CodeFixArray
		} else if isObject && !isList {
			src[start.Pos()] = msgpack.CodeFixMap
		}
		return
	}
	table := t.tableAt(start)
	if table == nil {
		*r = start
		_ = r.Skip() // the value is valid
		return
	}
	for i := range head.Len {
		key := value.Token{Kind: value.Number, Number: float64(i + 1)}
		if head.Kind == value.Map {
			key, _ = r.Next()
		}
		if n := table.partFor(key); n >= 0 {
			table.parts[n].settle(r, src)
		} else {
			_ = r.Skip()
		}
	}
}

// emptyForms reports which forms of the empty table have the type.
func (t *Type) emptyForms() (isList, isObject bool) {
	for _, part := range t.appendResolved(make([]*Type, 0, fewAlternatives)) {
		isAny := part.is("any") || part.is("table")
		hasIndexes := part.kind == dictionary &&
			part.partFor(value.Token{Kind: value.Number, Number: 1}) >= 0
		hasNames := part.kind == dictionary &&
			slices.ContainsFunc(part.parts[0].Resolved(), (*Type).mayBeName)
		isList = isList || isAny || hasIndexes || part.kind == array || part.kind == tuple ||
			part.kind == dictionary && !hasNames
		isObject = isObject || isAny || hasNames || part.kind == record
	}
	return isList, isObject
}

// mayBeName reports whether a key of a resolved type may be the name of an object's member.
func (t *Type) mayBeName() bool {
	return t.kind != constant && !t.is("integer") && !t.is("number")
}

// tableAt returns the alternative that describes the table which r reads next: the only one for
// tables, or else the first that matches. It returns nil if there is none, or if any table will do.
func (t *Type) tableAt(r value.Reader) (table *Type) {
	n, parts := 0, t.appendResolved(make([]*Type, 0, fewAlternatives))
	for _, part := range parts {
		if part.is("any") || part.is("table") {
			return nil
		} else if part.isTable() {
			table, n = part, n+1
		}
	}
	if n < 2 {
		return table
	}
	head := r
	token, _ := head.Next()
	for _, part := range parts {
		if ahead := r; part.isTable() && part.beginsWith(token) && part.matchesContents(&ahead, nil) {
			return part
		}
	}
	return nil
}
