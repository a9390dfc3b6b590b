// Package rowdiff counts the rows and the fields in which two forms of a collection differ, for the
// reports of a push, and finds what a migration loses. Package replay describes differences.
package rowdiff

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The limits of a Counter. Keys of tables may be data, so there may be any number of names.
const (
	maxNames  = 1024         // that are counted apart
	maxNested = maxNames / 2 // beyond so many names, a new nested field counts as its parent
	maxWidth  = 64           // a nested table with more string keys counts as one field
	maxDepth  = 4            // of the tables whose fields are named
	maxName   = 40           // bytes of a key in a name
)

// Counter counts the differences in one collection.
type Counter struct {
	sum    reserved.CollectionWrites
	fields []field
	byName map[string]int // positions in fields
	path   []byte         // the name of the current field
}

// field has the counts of a name.
type field struct {
	reserved.FieldWrites
	last [kinds]int64 // the number of the row that was counted last; a list repeats names in a row
}

// kind is what happens to a field.
type kind int

const (
	added kind = iota
	changed
	removed
	kinds
)

// New returns a Counter for what a function does to a collection.
func New(by, collection string) *Counter {
	sum := reserved.CollectionWrites{By: by, Collection: collection}
	return &Counter{sum: sum, byName: map[string]int{}}
}

// Row counts a row by its stored values. An empty one stands for a missing row.
func (c *Counter) Row(before, after string) {
	c.sum.Rows++
	switch {
	case before == after:
	case before == "":
		c.sum.Added++
	case after == "":
		c.sum.Deleted++
	default:
		c.sum.Changed++
		c.compareTables(openTable(script.Raw(before), withoutNulls),
			openTable(script.Raw(after), withoutNulls), 1)
	}
}

// Skip notes that a row is not counted.
func (c *Counter) Skip() { c.sum.IsSample = true }

// Writes returns the counts, for reserved.Writes.Add.
func (c *Counter) Writes() reserved.CollectionWrites {
	sum := c.sum
	for _, f := range c.fields {
		sum.Fields = append(sum.Fields, f.FieldWrites)
	}
	return sum
}

// compareTables counts the fields in which two tables differ. It returns false unless it has found
// some, and has named all.
func (c *Counter) compareTables(a, b table, depth int) bool {
	found, named, parent := 0, 0, len(c.path)
	for a.val != nil || b.val != nil {
		key, was, now := nextPair(&a, &b)
		if bytes.Equal(was, now) {
			continue
		}
		c.path = appendKey(c.path, key)
		found++
		if c.compareFields(was, now, depth) {
			named++
		}
		c.path = c.path[:parent]
	}
	return found > 0 && named == found
}

// nextPair reads the field with the least key from two tables. A table that lacks it gives nil.
func nextPair(a, b *table) (key value.Token, was, now []byte) {
	key, was, now = a.key, a.val, b.val
	switch order := a.compare(b); {
	case order < 0:
		now = nil
		a.next()
	case order > 0:
		key, was = b.key, nil
		b.next()
	default:
		a.next()
		b.next()
	}
	return key, was, now
}

// compareFields counts the current field, whose values differ. It returns the result of count.
func (c *Counter) compareFields(was, now []byte, depth int) bool {
	switch {
	case was == nil:
		return c.count(added, depth)
	case now == nil:
		return c.count(removed, depth)
	}
	a, b := openTable(was, withoutNulls), openTable(now, withoutNulls)
	return depth < maxDepth && a.isNarrow && b.isNarrow && c.compareTables(a, b, depth+1) ||
		c.count(changed, depth)
}

// count counts the current field. It returns false for a nested one that there is no room for.
func (c *Counter) count(k kind, depth int) bool {
	at, ok := c.byName[string(c.path)]
	switch {
	case ok:
	case depth > 1 && len(c.fields) >= maxNested:
		return false
	case len(c.fields) >= maxNames:
		increment(&c.sum.Others, k)
		return true
	default:
		name := string(c.path)
		at, c.byName[name] = len(c.fields), len(c.fields)
		c.fields = append(c.fields, field{FieldWrites: reserved.FieldWrites{Field: name}})
	}
	if f := &c.fields[at]; f.last[k] != c.sum.Rows {
		f.last[k] = c.sum.Rows
		increment(&f.FieldWrites, k)
	}
	return true
}

func increment(f *reserved.FieldWrites, k kind) {
	*[kinds]*int64{&f.Added, &f.Changed, &f.Removed}[k]++
}

// appendKey appends a key to the name of a field. All integers are alike.
func appendKey(path []byte, key value.Token) []byte {
	if key.Kind != value.String {
		return append(path, "[]"...)
	}
	if len(path) > 0 {
		path = append(path, '.')
	}
	name := script.Text(key.Bytes)
	if len(name) > maxName {
		return append(strconv.AppendQuote(path, name[:maxName]), "..."...)
	}
	for _, c := range key.Bytes {
		if (c|' ' < 'a' || c|' ' > 'z') && (c < '0' || c > '9') && c != '_' {
			return strconv.AppendQuote(path, name)
		}
	}
	return append(path, cmp.Or(name, `""`)...)
}

// table reads the fields of a stored value in the order of their keys. A value that is no table has
// none. What is stored has been checked, so errors are not.
type table struct {
	key      value.Token
	val      []byte // nil: no field is left
	isNarrow bool   // it is a list, or another table of at most maxWidth fields

	src    []byte
	r      value.Reader
	left   int
	isList bool
	nulls  nulls
}

// nulls says whether a table reads the fields that are null.
type nulls bool

const withNulls, withoutNulls nulls = true, false

func openTable(src []byte, n nulls) table {
	t := table{src: src, nulls: n, r: value.NewReader(src), key: value.Token{Kind: value.Number}}
	head, _ := t.r.Next()
	t.left, t.isList = head.Len, head.Kind == value.Array
	t.isNarrow = t.isList || head.Kind == value.Map && head.Len <= maxWidth
	t.next()
	return t
}

func (t *table) next() {
	for t.val = nil; t.val == nil && t.left > 0; t.left-- {
		if t.isList {
			t.key.Number++
		} else {
			t.key, _ = t.r.Next()
		}
		from := t.r.Pos()
		_ = t.r.Skip()
		if val := t.src[from:t.r.Pos()]; t.nulls == withNulls || string(val) != Null {
			t.val = val
		}
	}
}

// compare compares the keys of two tables. The end of a table is behind every key.
func (t *table) compare(other *table) int {
	switch {
	case t.val == nil:
		return 1
	case other.val == nil:
		return -1
	}
	a, b := &t.key, &other.key
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Number, b.Number),
		bytes.Compare(a.Bytes, b.Bytes))
}
