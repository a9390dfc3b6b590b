package scripting

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The queries that read the state of any script, without running it.
const (
	collectionsQuery = names.Collections
	rowsQuery        = names.Rows
)

// maxCursor bounds the text of a rowCursor.
const maxCursor = 3 * value.MaxKey

// listCollections answers collectionsQuery.
func (v *view) listCollections(a *arguments) core.Result {
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}
	}
	names, sizes := slices.DeleteFunc(v.v.Names(), script.IsCompanion), v.v.Sizes()
	dst := value.AppendArray(nil, len(names))
	for _, name := range names {
		dst = value.AppendString(value.AppendString(value.AppendMap(dst, 2), "name"), name)
		dst = value.AppendNumber(value.AppendString(dst, "rows"), float64(sizes[name]))
	}
	return core.Result{Value: dst}
}

// listRows answers rowsQuery.
func (v *view) listRows(a *arguments) core.Result {
	name, prefix, cursor := a.text(state.MaxName), a.text(value.MaxKey), a.text(maxCursor)
	limit := int(a.whole())
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(Error, err.Error())
	}
	number := v.s.Number(name)
	if number < 0 {
		return script.Failed(BadArguments, fmt.Sprintf("there is no collection %q", name))
	}
	of := v.s.Collections[number].Of
	from, ok := parseRowCursor(cursor, of > 0)
	switch {
	case limit < 1 || limit > maxListed:
		return script.Failed(BadArguments, fmt.Sprintf("limit is %d, want 1 to %d", limit, maxListed))
	case !ok:
		return script.Failed(BadArguments, "the cursor is not one that a page has returned")
	}
	if prefix != "" {
		prefix = string(state.StringKey(nil, prefix))
	}
	var p rowPage
	if ids, ok := v.s.Companion(of-1, script.RowIDs); ok {
		p = ownedPage(v.v, number, ids, prefix, from, limit+1)
	} else {
		p.pairs = slices.DeleteFunc(v.v.Page(nil, number, max(prefix, from.key), "", limit+1),
			func(p state.Pair) bool { return !strings.HasPrefix(p.Key, prefix) })
	}
	return core.Result{Value: p.encode(limit)}
}

// rowPage has rows of a collection.
type rowPage struct {
	pairs  []state.Pair
	owners []string   // the key of the owner of each pair; nil: the collection has no owner
	next   *rowCursor // where rows after pairs may begin; nil: unknown
}

// encode encodes up to limit pairs, and no further one beyond maxListedSize.
func (p *rowPage) encode(limit int) []byte {
	var rows, owners []byte
	n, fields := 0, 1
	for ; n < min(limit, len(p.pairs)) && len(rows)+len(owners) < maxListedSize; n++ {
		rows = appendKey(value.AppendArray(rows, 2), itemKey(p.pairs[n].Key))
		if rows = append(rows, p.pairs[n].Val...); p.owners != nil {
			owners = appendKey(owners, itemKey(p.owners[n]))
		}
	}
	if n < len(p.pairs) {
		if p.next = (&rowCursor{key: p.pairs[n].Key}); p.owners != nil {
			p.next.owner = p.owners[n]
		}
	}
	var dst []byte
	if p.next != nil {
		dst, fields = value.AppendString(value.AppendString(dst, "next"), p.next.String()), fields+1
	}
	if p.owners != nil {
		dst, fields = append(value.AppendArray(value.AppendString(dst, "owners"), n), owners...), fields+1
	}
	dst = value.AppendArray(value.AppendString(dst, "rows"), n)
	return slices.Concat(value.AppendMap(nil, fields), dst, rows)
}

// appendKey appends a result of itemKey.
func appendKey(dst []byte, key any) []byte {
	if n, ok := key.(int64); ok {
		return value.AppendNumber(dst, float64(n))
	}
	return value.AppendString(dst, key.(string))
}
