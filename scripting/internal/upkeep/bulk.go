package upkeep

import (
	"bytes"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Bulk writes the items of stores, the commands that need no interpreter.
type Bulk struct {
	*current.State
	observers *watch.Observers
	sweeper   *Sweeper

	items []item // those of the current command
	key   []byte
}

// NewBulk returns the Bulk of a state.
func NewBulk(st *current.State, o *watch.Observers, s *Sweeper) Bulk {
	return Bulk{State: st, observers: o, sweeper: s}
}

// StoreAll executes a store of many items without the interpreter; data was opened as c. It decodes
// and checks all items before it writes the first, so that nothing has to be undone. It returns
// false, having written nothing, if the interpreter has to execute the command.
func (b *Bulk) StoreAll(
	st *script.Store, c *script.Call, data []byte, index core.Index,
) (core.Result, bool) {
	defer b.forgetItems()
	if !b.readItems(st, c) {
		return core.Result{}, false
	}
	mayFail := !b.AllowsStore(st, len(b.items), len(data))
	for left := b.items; len(left) > 0; {
		n := min(len(left), state.MaxWarm)
		b.storeSome(st, data, left[:n], index, mayFail)
		left = left[n:]
	}
	return core.Result{Value: st.Result}, true
}

// maxIdleItems is the largest capacity of Bulk.items that is kept for the next command.
const maxIdleItems = 4 << 10

func (b *Bulk) forgetItems() {
	if cap(b.items) > maxIdleItems {
		b.items = nil
	}
}

// item has the offsets of a pair of an encoded map: its key, its value, and its end.
type item struct{ key, val, end uint32 }

// readItems decodes the items and charges for them. It returns false, for the interpreter to
// execute the command, if the argument is not a map in canonical form, a key is not a short string,
// a value is a table or nil, a type does not fit, or a limit is exceeded.
func (b *Bulk) readItems(st *script.Store, c *script.Call) bool {
	s := b.Writer
	all := items{r: c.R}
	head, err := all.r.Next()
	if err != nil || head.Kind != value.Map {
		return false
	}
	s.Reset() // the usage of the call before
	if t := s.Commands[st.Name].Types; t != nil && s.CheckArguments(t, c) != nil {
		return false
	}
	isChecked := s.Collections[st.Number].IsChecked
	if !s.Take(st.Steps+mapSteps(s, head.Len), script.TableCost+head.Len*script.PairCost) {
		return false
	}
	b.items = b.items[:0]
	steps, bytes := 0, 0
	for range head.Len {
		key, val, ok := all.next()
		if !ok {
			return false
		}
		end := uint32(all.r.Pos())
		mid := end - uint32(len(val))
		b.items = append(b.items, item{mid - uint32(len(key)), mid, end})
		itemSteps, itemBytes := s.StorePrice(st, len(key), len(val))
		steps, bytes = steps+itemSteps, bytes+itemBytes
		if isChecked {
			r := value.NewReader(val)
			checking, misfit := s.RowTypes[st.Number].Check(&r, int(s.Limits().Steps))
			if misfit != nil {
				return false
			}
			steps += checking
		}
	}
	return s.Take(steps, bytes) && !all.r.More()
}

// storeSome fetches up to state.MaxWarm items from memory together, and writes them.
func (b *Bulk) storeSome(
	st *script.Store, data []byte, some []item, index core.Index, mayFail bool,
) {
	var sought [state.MaxWarm]state.Sought
	keys := b.key[:0]
	for i, it := range some {
		from := len(keys)
		keys = state.StringKey(keys, data[it.key:it.val])
		sought[i].Number, sought[i].Key = st.Number, keys[from:]
	}
	b.key = keys
	b.Space.Warm(sought[:len(some)])
	for i, it := range some {
		b.Write(st, &sought[i], data[it.val:it.end], index, mayFail)
	}
}

// Write writes a value of a store. It commits, unless there is an observer, a hook, a transaction
// or a size limit, or the bound may still refuse the command.
func (b *Bulk) Write(
	st *script.Store, q *state.Sought, val []byte, index core.Index, mayFail bool,
) {
	isObserved := b.observers.IsActive() || b.Space.IsHooked()
	mayBeUndone := b.InTransaction() || b.Limit().IsSet() || mayFail
	if isObserved || mayBeUndone {
		b.Space.SetStamped(q, val, st.Stamping, int64(index))
		b.sweeper.FindExpiry()
	} else if b.Space.PutStamped(q, val, st.Stamping, int64(index)) {
		b.sweeper.FindExpiry()
	}
}

// mapSteps is the price of decoding a map of n pairs with short keys, and of iterating over it.
func mapSteps(s *script.Script, n int) int { return s.MapSteps(n) + n/8 }

// items are the pairs of an encoded map that have not been read yet.
type items struct {
	r    value.Reader
	last []byte // the previous key
}

// next reads a pair. It returns false unless the key is a short string after the one before, and
// the value a boolean, number or string in its canonical form.
func (it *items) next() (key, val []byte, ok bool) {
	if key, ok = it.r.Text(); ok && bytes.Compare(it.last, key) < 0 {
		it.last = key
		val, ok = it.r.Canonical()
		return key, val, ok
	}
	return nil, nil, false
}
