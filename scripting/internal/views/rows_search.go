package views

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

const (
	// keyOrder names the order that every collection has.
	keyOrder = "key"
	// maxEqual is the number of fields that an index may have.
	maxEqual = 4
)

// rowSearch has the further arguments of @rows.
type rowSearch struct {
	by              string
	isReverse       bool
	skip            int
	owner, from, to typed
	equal           []typed // without the empty ones at the end
}

// readSearch reads the rest of the arguments, if there are any.
func readSearch(a *requests.Arguments) *rowSearch {
	if a.Left() <= 0 {
		return nil
	}
	q := &rowSearch{by: a.Text(value.MaxKey), isReverse: a.Next(value.Bool).Bool, skip: int(a.Whole())}
	q.owner, q.from, q.to = typed(a.Text(maxTyped)), typed(a.Text(maxTyped)), typed(a.Text(maxTyped))
	for a.Left() > 0 && len(q.equal) < maxEqual {
		q.equal = append(q.equal, typed(a.Text(maxTyped)))
	}
	for len(q.equal) > 0 && q.equal[len(q.equal)-1] == "" {
		q.equal = q.equal[:len(q.equal)-1]
	}
	return q
}

// isPlain reports whether the search takes all rows by ascending key.
func (q *rowSearch) isPlain() bool {
	return q.by == keyOrder && !q.isReverse && q.skip == 0 && q.from == "" && q.to == "" &&
		len(q.equal) == 0
}

// search reads a page of a search, in time that grows with the logarithm of the number of rows.
func (l *listing) search(prefix string, q *rowSearch) (p rowPage, err error) {
	switch c, err := l.collection(), l.checkOwner(q); {
	case err != nil:
		return p, err
	case c.Of > 0 && q.owner == "":
		return l.byKey(l.ownerPrefix(typed(prefix))), nil
	case c.Of == 0 && l.separator != "" && q.isPlain():
		return l.folders(typed(prefix)), nil
	case l.from != rowCursor{}:
		return p, errors.New("this search takes skip, not a cursor")
	}
	return l.ranged(typed(prefix), q)
}

// checkOwner returns an error if a search has an owner too many, or lacks one.
func (l *listing) checkOwner(q *rowSearch) error {
	switch c := l.collection(); {
	case c.Of == 0 && q.owner != "":
		return fmt.Errorf("the rows of '%s' have no owner", c.Name)
	case c.Of > 0 && q.owner == "" && !q.isPlain():
		return fmt.Errorf("the rows of '%s' are ordered within each row of '%s'; name that owner",
			c.Name, l.s.Collections[c.Of-1].Name)
	}
	return nil
}

// about describes the collection, and the owner that q names if that is not nil.
func (l *listing) about(q *rowSearch) map[string]any {
	c, orders, inner := l.collection(), []any{}, []any{}
	for _, o := range searchable(c) {
		fields := make([]any, len(o.Fields))
		for i, name := range o.Fields {
			fields[i] = name
		}
		orders = append(orders, map[string]any{"name": o.Name, "fields": fields})
	}
	for _, other := range l.s.Collections {
		if other.Of == l.number+1 {
			inner = append(inner, other.Name)
		}
	}
	about := map[string]any{"orders": orders, "inner": inner, "single": c.Single, "filters": true}
	if t := l.s.RowType(l.number); t != nil {
		about["declared"] = declaredFields(t.Declared)
	}
	if c.Of > 0 {
		about["of"] = l.s.Collections[c.Of-1].Name
	}
	if q != nil && q.owner != "" {
		key, _ := l.ownerKey(q.owner) // the search has found it
		about["owner"] = script.ItemKey(key)
	}
	if c.Converts {
		_, about["converting"] = l.s.NextToConvert(l.v, l.number)
	}
	return about
}

// searchable returns the orders of a map by fields, as indexes.
func searchable(c *script.Collection) (all []script.Index) {
	if c.Order != "" && c.Order != keyOrder {
		all = append(all, script.Index{
			Name: c.Order, Fields: []string{c.Order}, By: state.ByField(c.Order),
		})
	}
	return append(all, c.Indexes...)
}

// ownerPrefix returns the stored key of the integer owner that a prefix names, if there is one, and
// else the beginning of those that are strings.
func (l *listing) ownerPrefix(prefix typed) string {
	owners := part{v: l.v, order: state.Order{Number: l.collection().Of - 1}, isKey: true}
	integer, start := owners.searched(prefix)
	if integer != "" {
		return integer
	}
	return start
}

// folders is byKey for a typed prefix.
func (l *listing) folders(prefix typed) rowPage {
	integer, start := part{v: l.v, order: state.Order{Number: l.number}, isKey: true}.searched(prefix)
	if integer == "" || l.from.key != "" {
		return l.byKey(start)
	}
	p := folderPage(l.v, l.number, start, "", l.separator, l.limit-1)
	p.pairs = append(l.v.Page(nil, l.number, integer, "", 1), p.pairs...)
	return p
}

// ranks is a range of an order.
type ranks struct{ lo, hi int }

// ranged reads the page of a search from the ranks of an order.
func (l *listing) ranged(prefix typed, q *rowSearch) (p rowPage, err error) {
	p.isRanged = true
	at, err := l.partOf(q)
	if err != nil {
		return p, err
	}
	found, err := at.selected(prefix, q)
	for _, r := range found {
		size, skip := r.size(), max(0, q.skip-p.count)
		first := r.lo + skip
		if q.isReverse {
			first = r.hi - 1 - skip
		}
		if n := min(size-skip, l.limit-len(p.pairs)); n > 0 {
			p.pairs = l.v.Slice(p.pairs, at.order, first, n, q.isReverse)
		}
		p.count += size
	}
	return p, err
}

func (r ranks) size() int { return max(0, r.hi-r.lo) }

// selected returns the ranks that a prefix and the bounds of a search select, in its direction.
func (p part) selected(prefix typed, q *rowSearch) ([]ranks, error) {
	bounds, err := p.between(q.from, q.to)
	if err != nil {
		return nil, err
	}
	found := []ranks{p.ranksOf("")}
	switch {
	case prefix != "" && !p.isKey:
		return nil, errors.New("a key can be searched for only in the order by key, or with all fields " +
			"of the index fixed")
	case prefix != "":
		integer, start := p.searched(prefix)
		found = []ranks{p.ranksOf(start)}
		if integer != "" {
			found = slices.Insert(found, 0, p.ranksOf(integer))
		}
	}
	if q.isReverse {
		slices.Reverse(found)
	}
	for i, r := range found {
		found[i] = ranks{max(r.lo, bounds.lo), min(r.hi, bounds.hi)}
	}
	return found, nil
}

// partOf returns the part of the keys of an order that follows the owner and the fixed fields.
func (l *listing) partOf(q *rowSearch) (at part, err error) {
	c, index := l.collection(), script.Index{Name: keyOrder}
	if orders := searchable(c); q.by != keyOrder {
		i := slices.IndexFunc(orders, func(o script.Index) bool { return o.Name == q.by })
		if i < 0 {
			names := []string{keyOrder}
			for _, o := range orders {
				names = append(names, o.Name)
			}
			return at, fmt.Errorf("'%s' has no order %.64q; there is %s", c.Name, q.by,
				strings.Join(names, ", "))
		}
		index = orders[i]
	}
	at = part{v: l.v, order: state.Order{Number: l.number, By: index.By}, index: index}
	if c.Of > 0 {
		if at.before, err = l.rowOf(q.owner); err != nil {
			return at, err
		}
	}
	if len(q.equal) > len(index.Fields) {
		return at, fmt.Errorf("%d fields are fixed, and the order '%s' has %d", len(q.equal),
			index.Name, len(index.Fields))
	}
	for i, text := range q.equal {
		if text == "" {
			return at, fmt.Errorf("to fix a later field of '%s', fix '%s' too", index.Name, index.Fields[i])
		}
		rank, err := at.exactly(text)
		if err != nil {
			return at, err
		}
		at.before += rank
	}
	at.isKey = len(q.equal) == len(index.Fields)
	return at, nil
}

// ownerKey returns the stored key of an owner.
func (l *listing) ownerKey(owner typed) (string, error) {
	owners := part{v: l.v, order: state.Order{Number: l.collection().Of - 1}, isKey: true}
	return owners.exactly(owner)
}

// rowOf returns the beginning of the stored keys of the rows within an owner.
func (l *listing) rowOf(owner typed) (string, error) {
	number := l.collection().Of - 1
	key, err := l.ownerKey(owner)
	if err != nil {
		return "", err
	}
	if _, ok := l.v.Get(number, []byte(key)); !ok {
		return "", fmt.Errorf("'%s' has no row %s", l.s.Collections[number].Name, script.ShownKey(key))
	}
	ids, _ := l.s.Companion(number, script.RowIDs)
	if id, ok := l.v.Get(ids, []byte(key)); ok {
		return script.RowOf(id), nil
	}
	return string(state.AppendRow(nil, make([]byte, state.RowIDSize))), nil // which no row has
}
