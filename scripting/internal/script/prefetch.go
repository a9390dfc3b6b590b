package script

import (
	"math/bits"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of prefetching.
const (
	guessedArguments = 4    // of a call
	guessedElements  = 64   // of an array
	sampleEvery      = 127  // calls; a prime, so that functions that alternate are all sampled
	cachedRows       = 1024 // a collection of this size stays in the cache
)

// prefetcher loads the rows that calls will probably use into the processor's cache. The
// interpreter would wait for three cache misses for each row, one row after the other.
//
// It learns from samples which arguments of a function are keys of which collections. A wrong guess
// costs time and nothing else, so replicas may guess differently.
type prefetcher struct {
	guesses map[string]*guess // by function
	calls   int               // since the last sample
	used    uint64            // the set of collections that the sampled call has used
	sought  [state.MaxWarm]state.Sought
	n       int
	keys    []byte
}

// guess has a set of collections for each argument: those that had it, or its elements, as a key.
type guess [guessedArguments]uint64

// Prefetch starts loading the rows of a call. EndPrefetch must follow the last call.
func (s *Script) Prefetch(v *state.View, c *Call) {
	if g := s.ahead.guesses[string(c.Name)]; g != nil {
		eachString(*c, func(argument int, text []byte) { s.ahead.add(v, g[argument], text) })
	}
}

// EndPrefetch loads the remaining rows.
func (s *Script) EndPrefetch(v *state.View) { s.ahead.flush(v) }

// Uses records that the current call uses a collection.
func (s *Script) Uses(number int) { s.ahead.used |= 1 << number }

// sample is Invoke, and adds the keys among the arguments to the guess for the function.
func (s *Script) sample(kind Kind, c *Call) core.Result {
	p, unread := &s.ahead, *c
	p.calls, p.used = 0, 0
	result := s.Invoke(kind, Text(c.Name), c)
	for _, companion := range s.Companions {
		if kind == Command && companion.What == RowIDs && p.used&(1<<companion.Of) != 0 {
			s.Uses(companion.At)
		}
	}
	view := s.View.Recording(nil) // a live query must not depend on these reads
	eachString(unread, func(argument int, text []byte) {
		s.Buf = state.StringKey(s.Buf[:0], text)
		for set := p.used; set != 0; set &= set - 1 {
			number := bits.TrailingZeros64(set)
			if _, ok := view.Get(number, s.Buf); ok && view.Len(number) > cachedRows {
				p.guessOf(c.Name)[argument] |= 1 << number
			}
		}
	})
	return result
}

// eachString calls f for the short strings among the first arguments and their elements.
func eachString(c Call, f func(argument int, text []byte)) {
	for i := range min(c.Arguments, guessedArguments) {
		for read, n := 0, 1; read < n; read++ {
			if text, ok := c.R.Text(); ok {
				f(i, text)
				continue
			}
			t, err := c.R.Next()
			if n += t.Len; err != nil || t.Kind == value.Map || n > guessedElements {
				return
			}
		}
	}
}

func (p *prefetcher) guessOf(name []byte) *guess {
	if p.guesses == nil {
		p.guesses = map[string]*guess{}
	}
	if p.guesses[string(name)] == nil {
		p.guesses[string(name)] = new(guess)
	}
	return p.guesses[string(name)]
}

func (p *prefetcher) add(v *state.View, collections uint64, text []byte) {
	for ; collections != 0; collections &= collections - 1 {
		from := len(p.keys)
		p.keys = state.StringKey(p.keys, text)
		q := &p.sought[p.n]
		q.Number, q.Key = bits.TrailingZeros64(collections), p.keys[from:]
		if p.n++; p.n == len(p.sought) {
			p.flush(v)
		}
	}
}

func (p *prefetcher) flush(v *state.View) {
	if p.n > 0 {
		v.Warm(p.sought[:p.n])
		p.n, p.keys = 0, p.keys[:0]
	}
}
