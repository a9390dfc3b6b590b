package scripting

import (
	"encoding/base64"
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

// maxCursor bounds a cursor, which is a key of package state in base64.
const maxCursor = 2 * value.MaxKey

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
	number := slices.Index(v.v.Names(), name)
	from, err := base64.RawURLEncoding.DecodeString(cursor)
	switch failure := a.end(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case number < 0 || script.IsCompanion(name):
		return script.Failed(BadArguments, fmt.Sprintf("there is no collection %q", name))
	case limit < 1 || limit > maxListed:
		return script.Failed(BadArguments, fmt.Sprintf("limit is %d, want 1 to %d", limit, maxListed))
	case err != nil || cursor != "" && state.CheckKey(string(from)) != nil:
		return script.Failed(BadArguments, "the cursor is not one that a page has returned")
	}
	if prefix != "" {
		prefix = string(state.StringKey(nil, prefix))
	}
	pairs := v.v.Page(nil, number, max(prefix, string(from)), "", limit+1)
	pairs = slices.DeleteFunc(pairs, func(p state.Pair) bool {
		return !strings.HasPrefix(p.Key, prefix)
	})
	return core.Result{Value: encodeRows(pairs, limit)}
}

// encodeRows encodes up to limit pairs, and no further one beyond maxListedSize.
func encodeRows(pairs []state.Pair, limit int) []byte {
	var rows []byte
	n := 0
	for ; n < min(limit, len(pairs)) && len(rows) < maxListedSize; n++ {
		rows = value.AppendArray(rows, 2)
		if text, number, isString := state.SplitKey(pairs[n].Key); isString {
			rows = value.AppendString(rows, text)
		} else {
			rows = value.AppendNumber(rows, float64(number))
		}
		rows = append(rows, pairs[n].Val...)
	}
	dst := value.AppendMap(nil, 1)
	if n < len(pairs) {
		dst = value.AppendString(value.AppendMap(nil, 2), "next")
		dst = value.AppendString(dst, base64.RawURLEncoding.EncodeToString([]byte(pairs[n].Key)))
	}
	return append(value.AppendArray(value.AppendString(dst, "rows"), n), rows...)
}
