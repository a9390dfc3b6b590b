package views

import (
	"encoding/base64"
	"errors"
	"runtime"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowfilter"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

const (
	// filterTime is the time after which a filter answers with what it has found.
	filterTime = evalTime / 3
	// filterBatch is the number of rows that a filter takes from the state at a time.
	filterBatch = 256
	// filterPause is the number of bytes after which a filter yields, and looks at the clock.
	filterPause = 256 << 10
	// maxEntryCursor bounds the cursor of a filter: a key and the ranks of an index, in base64.
	maxEntryCursor = (maxEqual + 1) * 3 * value.MaxKey
)

// filter reads rows until a page is full or a limit is reached. It takes the rows as they are
// stored, as every page has them, also during a conversion.
type filter struct {
	where   rowfilter.Filter
	scan    int // bounds read; zero: nothing does
	end     time.Time
	request *core.Request // may be nil

	page      rowPage
	size      int // bytes of the page
	read      int // rows
	unpaused  int // bytes since the last pause
	isStopped bool
}

// Filter answers @filter.
func (v *View) Filter(a *requests.Arguments) core.Result {
	where, scan := a.Text(rowfilter.MaxBytes), int(a.Whole())
	f := &filter{scan: scan, end: time.Now().Add(filterTime), request: v.request}
	if r := v.request; r != nil && r.Deadline != 0 { // the answer must arrive before it
		f.end = time.Now().Add(min(filterTime, time.Until(time.Unix(0, r.Deadline))/2))
	}
	var err error
	if f.where, err = rowfilter.Parse(where); err != nil && a.IsValid() {
		return script.Failed(script.BadArguments, "where: "+err.Error())
	}
	return v.readRows(a, f)
}

// filtered reads a page of a search through a filter.
func (l *listing) filtered(prefix typed, cursor string, q *rowSearch, f *filter) (rowPage, error) {
	err, about := l.checkOwner(q), map[string]any{}
	switch {
	case err != nil:
	case q.skip > 0:
		err = errors.New("a filter takes a cursor, not skip")
	case l.collection().Of > 0 && q.owner == "":
		err = l.filterOwners(l.ownerPrefix(prefix), cursor, f)
	default:
		if narrow := l.narrowed(q, f.where); narrow != nil {
			q, about["index"] = narrow, narrow.by
		}
		about["left"], err = l.filterOrder(prefix, cursor, q, f)
	}
	if err == nil {
		about["read"], about["stopped"] = f.read, f.isStopped
		f.page.filter, err = value.FromAny(nil, about)
	}
	return f.page, err
}

// narrowed returns a search of an index that finds the same rows as q in the same order, or nil.
// The filter must fix every field, because an index lacks the rows that lack one of them.
func (l *listing) narrowed(q *rowSearch, where rowfilter.Filter) *rowSearch {
	if q.by != keyOrder || q.from != "" || q.to != "" || len(q.equal) > 0 {
		return nil
	}
	for _, index := range l.collection().Indexes {
		narrow := *q
		narrow.by, narrow.equal = index.Name, nil
		for _, field := range index.Fields {
			text, isFixed := where.Fixes(field)
			at, err := l.partOf(&narrow)
			if !isFixed || err != nil || at.index.By != index.By || !at.isUnambiguous(typed(text)) {
				break
			}
			narrow.equal = append(narrow.equal, typed(text))
		}
		if len(narrow.equal) == len(index.Fields) {
			return &narrow
		}
	}
	return nil
}

// isUnambiguous reports whether exactly finds all entries that have a reading of a text.
func (p part) isUnambiguous(text typed) bool {
	all, err := p.encodings(text)
	all = slices.DeleteFunc(all, func(encoded string) bool { return p.ranksAt(encoded).isEmpty() })
	return err == nil && len(slices.Compact(all)) < 2
}

// filterOrder filters the ranks of a search, and returns how many it has left. Its cursor is the
// next entry of the order, so that writes between two pages shift no row.
func (l *listing) filterOrder(prefix typed, cursor string, q *rowSearch, f *filter) (int, error) {
	entry, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil {
		return 0, errCursor
	}
	at, err := l.partOf(q)
	if err != nil {
		return 0, err
	}
	found, err := at.selected(prefix, q)
	first, isThere := l.v.Place(at.order, at.before+string(entry))
	if isThere && q.isReverse {
		first++
	}
	all := 0
	for _, r := range found {
		if cursor != "" && q.isReverse {
			r.hi = min(r.hi, first)
		} else if cursor != "" {
			r.lo = max(r.lo, first)
		}
		all += r.size()
		if f.page.next == nil {
			l.filterRanks(at, r, q.isReverse, f)
		}
	}
	return all - f.read, err
}

func (l *listing) filterRanks(at part, r ranks, isReverse bool, f *filter) {
	rank, step := r.lo, 1
	if isReverse {
		rank, step = r.hi-1, -1
	}
	var rows []state.Pair
	for left := r.size(); left > 0; left -= filterBatch {
		rows = l.v.Slice(rows[:0], at.order, rank, min(left, filterBatch), isReverse)
		for _, row := range rows {
			if !l.offer(f, row, "") {
				f.page.next = &rowCursor{key: at.entryAt(rank, row)[len(at.before):]}
				return
			}
			rank += step
		}
	}
}

// entryAt returns the entry of the order at a rank, given its row.
func (p part) entryAt(rank int, row state.Pair) string {
	if p.index.By == "" {
		return row.Key
	}
	if p.index.Each == 0 {
		entry, _ := state.RankOf(nil, p.index.By, row.Key, row.Val) // the order has the row
		return string(entry)
	}
	fields, each := p.index.Fields, p.index.Each-1
	head := []byte(script.RowPrefix(row.Key))
	for _, name := range fields[:each] {
		t, _ := rowfilter.Field(script.Raw(row.Val), name)
		head, _ = state.RankField(head, t)
	}
	var entry []byte
	list, r := rowfilter.Field(script.Raw(row.Val), fields[each])
	for range list.Len {
		element, _ := r.Next() // the order has the row, so these have ranks
		entry, _ = state.RankField(append(entry[:0], head...), element)
		entry, _ = state.RankFrom(entry, p.index.By, each+1, row.Key, row.Val)
		if at, _ := p.v.Place(p.order, string(entry)); at == rank {
			break
		}
	}
	return string(entry)
}

// filterOwners filters a map within rows, for all owners with a prefix.
func (l *listing) filterOwners(prefix, cursor string, f *filter) error {
	from, ok := parseRowCursor(cursor, true)
	if !ok {
		return errCursor
	}
	ids, _ := l.s.Companion(l.collection().Of-1, script.RowIDs)
	f.page.owners = []string{}
	for {
		p := ownedPage(l.v, l.number, ids, prefix, from, filterBatch+1)
		for i, row := range p.pairs {
			if i == filterBatch {
				p.next = &rowCursor{p.owners[i], row.Key}
			} else if !l.offer(f, row, p.owners[i]) {
				f.page.next = &rowCursor{p.owners[i], row.Key}
				return nil
			}
		}
		if p.next == nil {
			return nil
		}
		from = *p.next
		if f.mustStop() { // owners without rows take time too
			f.page.next, f.isStopped = p.next, true
			return nil
		}
	}
}

// offer adds a row to the page if it passes. It returns false if the next page must begin with the
// row. The first row is always read, so that every page advances.
func (l *listing) offer(f *filter, row state.Pair, owner string) bool {
	hasReadEnough, isPauseDue := f.scan > 0 && f.read == f.scan, f.unpaused >= filterPause
	if hasReadEnough || isPauseDue && f.mustStop() {
		f.isStopped = true
		return false
	}
	size := len(owner) + len(row.Key) + len(row.Val) + len("heads of all three")
	candidate := rowfilter.Row{Key: row.Key, Value: script.Raw(row.Val)}
	if times, ok := l.s.Companion(l.number, script.ExpiryTimes); ok && f.where.NeedsExpiry() {
		at, _ := l.v.Get(times, script.Raw(row.Key))
		candidate.Expires = script.Raw(at)
	}
	if f.where.Passes(candidate) {
		if len(f.page.pairs) == l.limit || f.size >= maxListedSize/2 { // so encode takes all
			return false
		}
		f.page.pairs, f.size = append(f.page.pairs, row), f.size+size
		if owner != "" {
			f.page.owners = append(f.page.owners, owner)
		}
	}
	f.read, f.unpaused = f.read+1, f.unpaused+size
	return true
}

// mustStop lets commands and other queries go first, and reports whether the time is over or the
// caller has left.
func (f *filter) mustStop() bool {
	runtime.Gosched()
	f.unpaused = 0
	return !time.Now().Before(f.end) || f.request != nil && f.request.IsAbandoned()
}
