package script

import (
	"math/bits"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// maxFetched bounds the rows that are fetched for neighbouring queries.
const maxFetched = 1024

// Fetcher looks up the rows that queries will probably read, as the prefetcher guesses them. Unlike
// a command, a query can use the values, because its view does not change. That saves a second
// lookup, and the lock that all readers share is taken once for many rows.
type Fetcher struct {
	rows []state.Sought
	keys []byte
	ends []int          // the end of each query's part of rows
	next []state.Sought // the rows that the current query has not read yet
}

// Guess adds the next query, and its rows, to the Fetcher. The request may be invalid or nil.
func (s *Script) Guess(request []byte) {
	f := &s.Fetcher
	if request != nil && len(s.ahead.guesses) > 0 {
		c, err := OpenCall(request)
		if g := s.ahead.guesses[string(c.Name)]; err == nil && g != nil {
			eachString(c, func(argument int, text []byte) { f.add(g[argument], text) })
		}
	}
	f.ends = append(f.ends, len(f.rows))
}

func (f *Fetcher) add(collections uint64, text []byte) {
	for ; collections != 0 && len(f.rows) < maxFetched; collections &= collections - 1 {
		from := len(f.keys)
		f.keys = state.StringKey(f.keys, text)
		f.rows = append(f.rows, state.Sought{})
		row := &f.rows[len(f.rows)-1]
		row.Number, row.Key = bits.TrailingZeros64(collections), f.keys[from:]
	}
}

// Fetch looks up the rows of all queries. Clear must be called before the view is released.
func (f *Fetcher) Fetch(v *state.View) {
	for rows := range slices.Chunk(f.rows, state.MaxWarm) {
		v.GetAll(rows)
	}
}

// Select makes Get use the rows of query i, from 0. A query that was not added has none.
func (f *Fetcher) Select(i int) {
	switch {
	case i >= len(f.ends):
		f.next = nil
	case i == 0:
		f.next = f.rows[:f.ends[0]]
	default:
		f.next = f.rows[f.ends[i-1]:f.ends[i]]
	}
}

// Clear removes all queries and rows.
func (f *Fetcher) Clear() {
	clear(f.rows)
	*f = Fetcher{rows: f.rows[:0], keys: f.keys[:0], ends: f.ends[:0]}
}

// Next returns the value of a string key, which may be empty, and passes it, if that is the next
// fetched row.
func (f *Fetcher) Next(number int, key string) (val string, ok bool) {
	if len(f.next) == 0 || f.next[0].Number != number || string(f.next[0].Key[1:]) != key {
		return "", false
	}
	val, f.next = f.next[0].Val, f.next[1:]
	return val, true
}

// Get is View.Get. It uses the fetched rows as long as they are read in the order of the arguments.
func (s *Script) Get(number int, key []byte) (val string, ok bool) {
	next := s.Fetcher.next
	if len(next) == 0 || next[0].Number != number || string(next[0].Key) != string(key) {
		return s.View.Get(number, key)
	}
	s.Fetcher.next = next[1:]
	return next[0].Val, next[0].Val != ""
}
