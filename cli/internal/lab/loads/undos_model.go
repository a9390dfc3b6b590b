package loads

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

// undoKeys is the number of rows of undoScript.
const undoKeys = 64

// undoScript records what each call has found in a row, and what it has left there. So the model
// knows every write, also if its reply is lost, and finds those of an undo in between. A row has
// the index of the entry that made its value; 0 is a missing row.
const undoScript = `local rows, history = state.map("rows"), state.map("history")
local function get(key) return (rows:get(key) or { 0 })[1] end
local function writer(name)
  return function(verbs, pad)
    local record = {}
    for i = 1, #verbs, 2 do
      local key, verb = verbs[i], verbs[i + 1]
      local found = get(key)
      if verb == 0 or verb == 2 and not rows:has(key) then rows:delete(key)
      elseif verb == 1 then rows:set(key, { ctx.index(), string.rep("x", pad) })
      else rows:set(key, rows:get(key)) end
      record[#record + 1] = { key, found, get(key) }
    end
    -- tidelock: ignore entry-as-key
    history:set(ctx.index(), { index = ctx.index(), command = name, writes = record })
  end
end
return { name = "undos", version = 1, limits = { steps = 10000000 }, commands = {
  wrong = writer("wrong"), write = writer("write"),
  look = function(after, keys)
    history:remove { to = after }
    local seen = { calls = {}, rows = {} }
    for _, call in history:pairs(after + 1) do seen.calls[#seen.calls + 1] = call end
    for key = 1, keys do seen.rows[key] = get(key) end
    return seen
  end,
} }`

// The verbs of undoScript.
const (
	deleteRow = iota
	writeRow
	rewriteRow // with an equal result
)

// undoCall is a call in the history of undoScript.
type undoCall struct {
	Index   int64      `json:"index"`
	Command string     `json:"command"`
	Writes  [][3]int64 `json:"writes"` // the key, and its values before and after
}

// undoLook is the result of the command look.
type undoLook struct {
	Calls []undoCall `json:"calls"`
	Rows  []int64    `json:"rows"`
}

// undoOrder is an undo that the operator has begun.
type undoOrder struct {
	from, to int64
	command  string
	of       *undoOrder // the undo that it takes back; nil: it selects calls
	rows     int        // the number of rows that the undo in the field of has restored
	skips    bool
}

// words returns the arguments that select the entries.
func (o *undoOrder) words() string {
	if o.command == "" {
		return fmt.Sprintf("%d-%d", o.from, o.to)
	}
	return fmt.Sprintf("%d-%d --command %s", o.from, o.to, o.command)
}

func (o *undoOrder) selects(w rowWrite) bool {
	if o.of != nil || w.undo != nil {
		return w.undo == o.of
	}
	return o.from <= w.index && w.index <= o.to && (o.command == "" || o.command == w.command)
}

// rowWrite is a write of a row by a call, or by an undo.
type rowWrite struct {
	index         int64
	command       string
	undo          *undoOrder
	before, after int64
}

// String formats a write for a violation.
func (w rowWrite) String() string {
	if w.undo != nil {
		return fmt.Sprintf("undo %s: %d", w.undo.words(), w.after)
	}
	return fmt.Sprintf("%s at %d: %d", w.command, w.index, w.after)
}

// undoModel has the writes of each row, and judges those of undos.
type undoModel struct {
	judge  *rules.Judge
	writes [undoKeys + 1][]rowWrite
	calls  []int64      // their indexes, ascending
	open   []*undoOrder // those that may still write
}

// rowFate is what has become of a row that an undo selects.
type rowFate struct {
	want                            int64
	isTarget, isChanged, isRestored bool
}

// standing returns the writes of a row, without those that other undos than o have taken back after
// its first selected one, and without the writes of these undos.
func (m *undoModel) standing(o *undoOrder, key int64) (writes []rowWrite) {
	all := m.writes[key]
	first := slices.IndexFunc(all, func(w rowWrite) bool {
		return o.selects(w) && w.before != w.after
	})
	if first < 0 {
		return nil
	}
	var before [][]rowWrite
	for i, w := range all[first:] {
		before = append(before, writes)
		isUndone := func(x rowWrite) bool {
			return w.undo != nil && w.undo != o && w.undo.selects(x) && x.before != x.after &&
				x.before == w.after
		}
		if at := slices.IndexFunc(all[first:first+i], isUndone); at >= 0 {
			writes = before[at]
		} else {
			writes = append(slices.Clip(writes), w)
		}
	}
	return writes
}

func (m *undoModel) fate(o *undoOrder, key int64) (f rowFate) {
	hasBegun := false
	for _, w := range m.standing(o, key) {
		switch {
		case o.selects(w) && w.before == w.after: // it has left nothing to take back
		case o.selects(w):
			if !hasBegun {
				hasBegun, f.want = true, w.before
			}
			f.isTarget = w.after != f.want || f.isChanged
		case w.undo == o:
			f.isRestored = true
		default:
			f.isChanged = hasBegun
		}
	}
	return f
}

// last returns the index of the last call that was read.
func (m *undoModel) last() int64 {
	if len(m.calls) == 0 {
		return 0
	}
	return m.calls[len(m.calls)-1]
}

func (m *undoModel) read(l undoLook) {
	for _, c := range l.Calls {
		m.calls = append(m.calls, c.Index)
		for _, w := range c.Writes {
			m.find(w[0], w[1])
			m.writes[w[0]] = append(m.writes[w[0]], rowWrite{c.Index, c.Command, nil, w[1], w[2]})
		}
	}
	for i, value := range l.Rows {
		m.find(int64(i+1), value)
	}
}

// find demands that a row has the value of its last write, or that an undo was allowed to give it
// this one.
func (m *undoModel) find(key, value int64) {
	w, writes := rowWrite{after: value}, m.writes[key]
	if len(writes) > 0 {
		w.before = writes[len(writes)-1].after
	}
	if w.before == value {
		return
	}
	for _, o := range slices.Backward(m.open) {
		if f := m.fate(o, key); f == (rowFate{want: value, isTarget: true}) && w.undo == nil {
			w.undo = o
		}
	}
	m.judge.Holds("restored rows", w.undo != nil, "row %d has %d, which no undo may write after %v",
		key, value, writes[max(0, len(writes)-5):])
	m.writes[key] = append(writes, w)
}

// undoTally counts the rows of an undo.
type undoTally struct {
	Restored int `json:"restored"`
	Changed  int `json:"changed"`
	left     int
}

func (m *undoModel) tally(o *undoOrder) (t undoTally) {
	for key := range int64(undoKeys) {
		switch f := m.fate(o, key+1); {
		case !f.isTarget:
		case f.isRestored:
			t.Restored++
		case f.isChanged:
			t.Changed++
		default:
			t.left++
		}
	}
	return t
}
