package views

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of a page of rows, timers or calls are those of a page of events.
const (
	maxListed     = watch.MaxListed
	maxListedSize = watch.MaxListedSize
)

// maxCursor bounds the text of a rowCursor.
const maxCursor = 3 * value.MaxKey

// Collections answers @collections.
func (v *View) Collections(a *requests.Arguments) core.Result {
	if failure := a.End(); failure != nil {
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

// Rows answers @rows.
func (v *View) Rows(a *requests.Arguments) core.Result { return v.readRows(a, nil) }

// readRows reads the arguments of @rows, and answers with the rows that pass f, unless that is
// nil.
func (v *View) readRows(a *requests.Arguments, f *filter) core.Result {
	longest := maxCursor
	if f != nil {
		longest = maxEntryCursor
	}
	name, prefix, cursor := a.Text(state.MaxName), a.Text(value.MaxKey), a.Text(longest)
	limit, separator := int(a.Whole()), ""
	if a.Left() > 0 {
		separator = a.Text(value.MaxKey)
	}
	search := readSearch(a)
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(script.Error, err.Error())
	}
	l := listing{v: v.v, s: v.s, number: v.s.Number(name), limit: limit, separator: separator}
	if l.number < 0 {
		return script.Failed(script.BadArguments, fmt.Sprintf("there is no collection %q", name))
	}
	if limit < 1 || limit > maxListed {
		return script.Failed(script.BadArguments,
			fmt.Sprintf("limit is %d, want 1 to %d", limit, maxListed))
	}
	p, err := l.read(prefix, cursor, search, f)
	if err != nil {
		return script.Failed(script.BadArguments, err.Error())
	}
	return core.Result{Value: p.encode(limit)}
}

var errCursor = errors.New("the cursor is not one that a page has returned")

// read reads a page. q and f may be nil.
func (l *listing) read(prefix, cursor string, q *rowSearch, f *filter) (p rowPage, err error) {
	var ok bool
	switch l.from, ok = parseRowCursor(cursor, l.collection().Of > 0); {
	case f != nil:
		p, err = l.filtered(typed(prefix), cursor, cmp.Or(q, &rowSearch{by: keyOrder}), f)
	case !ok:
		return p, errCursor
	case q == nil:
		return l.byKey(stringPrefix(prefix)), nil
	default:
		p, err = l.search(prefix, q)
	}
	if err != nil {
		return p, err
	}
	p.expires, p.changed = l.stamps(p.pairs, script.ExpiryTimes), l.stamps(p.pairs, script.LastChanges)
	p.about, err = value.FromAny(nil, l.about(q))
	return p, err
}

// stamps returns the encoded value of a companion, or false, for each row. It returns nil if the
// collection lacks that companion.
func (l *listing) stamps(rows []state.Pair, what string) [][]byte {
	at, ok := l.s.Companion(l.number, what)
	if !ok {
		return nil
	}
	all := make([][]byte, len(rows))
	for i, row := range rows {
		all[i] = value.AppendBool(nil, false)
		if stamp, ok := l.v.Get(at, script.Raw(row.Key)); ok {
			all[i] = script.Raw(stamp)
		}
	}
	return all
}

// listing reads one page of a collection.
type listing struct {
	v         *state.View
	s         *script.Script
	number    int
	limit     int
	separator string
	from      rowCursor
}

func (l *listing) collection() *script.Collection { return &l.s.Collections[l.number] }

// stringPrefix returns the beginning of the stored keys of strings with a prefix; for an empty one,
// that of all keys.
func stringPrefix(prefix string) string {
	if prefix == "" {
		return ""
	}
	return string(state.StringKey(nil, prefix))
}

// byKey reads the rows from the cursor on whose stored keys, or those of their owners, have a
// prefix.
func (l *listing) byKey(prefix string) (p rowPage) {
	if ids, ok := l.s.Companion(l.collection().Of-1, script.RowIDs); ok {
		return ownedPage(l.v, l.number, ids, prefix, l.from, l.limit+1)
	}
	if l.separator != "" {
		return folderPage(l.v, l.number, prefix, l.from.key, l.separator, l.limit)
	}
	p.pairs = slices.DeleteFunc(l.v.Page(nil, l.number, max(prefix, l.from.key), "", l.limit+1),
		func(p state.Pair) bool { return !strings.HasPrefix(p.Key, prefix) })
	return p
}

// folderPage reads up to n rows and folders with a prefix, from a key on. A folder stands for all
// keys that begin alike up to the first separator after the prefix.
func folderPage(v *state.View, number int, prefix, from, separator string, n int) (p rowPage) {
	p.folders = []string{}
	size := 0
	for lo := max(prefix, from); ; {
		found := v.Page(nil, number, lo, "", 1)
		if len(found) == 0 || !strings.HasPrefix(found[0].Key, prefix) {
			return p
		}
		key := found[0].Key
		if len(p.pairs)+len(p.folders) == n || size >= maxListedSize/2 { // so encode takes all
			p.next = &rowCursor{key: key}
			return p
		}
		start := max(len(prefix), 1)
		at := strings.Index(key[start:], separator)
		if _, _, isString := state.SplitKey(key); at < 0 || !isString {
			p.pairs, lo = append(p.pairs, found[0]), key+"\x00"
			size += len(key) + len(found[0].Val) + len("heads of both")
			continue
		}
		folder := key[:start+at+len(separator)]
		p.folders, size = append(p.folders, folder), size+len(folder)
		lo = folder + strings.Repeat("\xff", 2+value.MaxKey-len(folder)) // above all of its keys
	}
}

// rowPage has rows of a collection.
type rowPage struct {
	folders []string // key prefixes; nil: none were requested
	pairs   []state.Pair
	owners  []string   // the owner's key for each pair; nil: the collection has no owner
	next    *rowCursor // where the next page may begin; nil: unknown

	// Only for a search.
	about    []byte   // the encoded field of that name
	expires  [][]byte // an encoded time or false for each pair; nil: the rows cannot expire
	changed  [][]byte // likewise the index of the last change; nil: the map does not store it
	filter   []byte   // the encoded field of that name
	isRanged bool     // the page has count in place of next
	count    int      // the rows of all pages
}

// appendSearched appends the fields that only a search has, for n rows, and returns their number.
func (p *rowPage) appendSearched(dst []byte, n int) (_ []byte, fields int) {
	if p.about != nil {
		dst, fields = append(value.AppendString(dst, "about"), p.about...), fields+1
	}
	appendStamps := func(name string, stamps [][]byte) {
		if stamps != nil {
			dst, fields = value.AppendArray(value.AppendString(dst, name), n), fields+1
			dst = slices.Concat(append([][]byte{dst}, stamps[:n]...)...)
		}
	}
	appendStamps("changed", p.changed)
	if p.isRanged {
		dst, fields = value.AppendNumber(value.AppendString(dst, "count"), float64(p.count)), fields+1
	}
	appendStamps("expires", p.expires)
	if p.filter != nil {
		dst, fields = append(value.AppendString(dst, "filter"), p.filter...), fields+1
	}
	return dst, fields
}

// encode encodes up to limit pairs, and no further one beyond maxListedSize.
func (p *rowPage) encode(limit int) []byte {
	var rows, owners []byte
	n, fields := 0, 1
	for ; n < min(limit, len(p.pairs)) && len(rows)+len(owners) < maxListedSize; n++ {
		rows = script.AppendKey(value.AppendArray(rows, 2), script.ItemKey(p.pairs[n].Key))
		rows = append(rows, p.pairs[n].Val...)
		if p.owners != nil {
			owners = script.AppendKey(owners, script.ItemKey(p.owners[n]))
		}
	}
	if n < len(p.pairs) && !p.isRanged {
		p.next = (&rowCursor{key: p.pairs[n].Key})
		if p.owners != nil {
			p.next.owner = p.owners[n]
		}
	}
	dst, more := p.appendSearched(nil, n)
	fields += more
	if p.folders != nil {
		dst, fields = value.AppendArray(value.AppendString(dst, "folders"), len(p.folders)), fields+1
		for _, folder := range p.folders {
			dst = script.AppendKey(dst, script.ItemKey(folder))
		}
	}
	if p.next != nil {
		dst, fields = value.AppendString(value.AppendString(dst, "next"), p.next.String()), fields+1
	}
	if p.owners != nil {
		dst, fields = append(value.AppendArray(value.AppendString(dst, "owners"), n), owners...), fields+1
	}
	dst = value.AppendArray(value.AppendString(dst, "rows"), n)
	return slices.Concat(value.AppendMap(nil, fields), dst, rows)
}

const (
	// maxOwners is the number of owners after which a page of rows ends, even if it is empty.
	maxOwners = 50_000
	// ownersPage is the number of owners that are read at a time.
	ownersPage = 256
)

// ownedPage reads up to n rows of a map within rows, by owner and then by key, from a cursor on.
// ids is the companion script.RowIDs of the owners, of which only those with a prefix are read.
func ownedPage(v *state.View, number, ids int, prefix string, from rowCursor, n int) (p rowPage) {
	p.owners = []string{}
	lo, visited := max(prefix, from.owner), 0
	for {
		owners := v.Page(nil, ids, lo, "", ownersPage)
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
		if len(owners) < ownersPage {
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
