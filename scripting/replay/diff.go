package replay

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// Difference is one thing that a call does differently in another script.
type Difference struct {
	// Field says what differs, without keys and values, so that calls can be grouped by it: result,
	// orders.status, event paid, or now fails with invalid.
	Field string `json:"field"`
	Where string `json:"where,omitempty"` // the same with keys and positions
	Was   string `json:"was"`
	Now   string `json:"now"`
}

// String returns the difference with its values.
func (d Difference) String() string {
	return strings.TrimLeft(fmt.Sprintf("%s: %s -> %s", d.Where, d.Was, d.Now), ": ")
}

// delta is a place at which two values differ.
type delta struct {
	path     string // selectors
	field    string // the first of them, unless that is a position in a list
	was, now any
}

func exactly(a, b string) bool { return a == b }

// lineNumbers matches the places that the interpreter puts into messages.
var lineNumbers = regexp.MustCompile(`(\.lua:|function of line )\d+`)

// butForLines reports whether two texts are equal except for the line numbers of errors.
func butForLines(a, b string) bool {
	return a == b || lineNumbers.ReplaceAllString(a, "$1") == lineNumbers.ReplaceAllString(b, "$1")
}

// diff returns the places at which two results of decode differ.
func diff(path string, a, b any, isSame func(a, b string) bool) (all []delta) {
	x, isTable := fieldsOf(a)
	y, isOtherTable := fieldsOf(b)
	if !isTable || !isOtherTable || len(x)+len(y) == 0 {
		if !isEqual(a, b, isSame) {
			all = append(all, delta{path: path, was: a, now: b})
		}
		return all
	}
	for _, k := range keysOf(x, y) {
		for _, d := range diff(path+selector(k), fieldOf(x, k), fieldOf(y, k), isSame) {
			if _, isName := k.(string); isName {
				d.field = selector(k)
			}
			all = append(all, d)
		}
	}
	return all
}

func fieldOf(table map[any]any, key any) any {
	if v, ok := table[key]; ok {
		return v
	}
	return missing{}
}

// isEqual compares two values, of which at most one is a table with fields.
func isEqual(a, b any, isSame func(a, b string) bool) bool {
	x, isText := a.(string)
	y, isOtherText := b.(string)
	if isText || isOtherText {
		return isText && isOtherText && isSame(x, y)
	}
	return fmt.Sprintf("%T", a) == fmt.Sprintf("%T", b) && show(a) == show(b) // so NaN equals NaN
}

// differ collects the differences between two outcomes of a call.
type differ struct {
	candidate *script.Script
	entry     *core.Entry
	all       []Difference
}

// differencesOf compares the real outcome of a call with that in a candidate.
func differencesOf(was, now *outcome, candidate *script.Script, e *core.Entry) []Difference {
	d := differ{candidate: candidate, entry: e}
	if was.Failure != nil || now.Failure != nil {
		d.compareFailures(was, now)
		return d.all
	}
	if !bytes.Equal(was.Value, now.Value) {
		d.compareValues("result", "result", decode(was.Value), decode(now.Value))
	}
	d.compareRows(was.rows, now.rows)
	compareLists(&d, was.Events, now.Events, func(e *effects.Event) (string, any) {
		return "event " + script.Clip(e.Topic, state.MaxName), []any{e.Topic, decode(e.Value)}
	})
	compareLists(&d, was.Timers, now.Timers, func(t *effects.Timer) (string, any) {
		function, arguments := timerCall(*t)
		return "timer " + function, map[string]any{"arguments": arguments, "due": t.ID.Due}
	})
	compareLists(&d, was.Cancelled, now.Cancelled, func(t *effects.Timer) (string, any) {
		return "cancelled timer " + t.Command(), t.ID.String()
	})
	compareLists(&d, was.requests, now.requests, func(c *script.OutsideCall) (string, any) {
		return "request to " + c.Service, requestOf(c)
	})
	return d.all
}

func (d *differ) compareFailures(was, now *outcome) {
	field := ""
	switch a, b := was.Failure, now.Failure; {
	case was.wait != nil || now.wait != nil:
		if was.wait == nil || now.wait == nil || fmt.Sprint(*was.wait) != fmt.Sprint(*now.wait) {
			field = "wait"
		}
	case b == nil:
		field = "no longer fails with " + a.Code
	case a == nil || a.Code != b.Code:
		field = "now fails with " + b.Code
	case !butForLines(a.Message, b.Message):
		field = "the message of " + a.Code
	}
	if field != "" {
		d.all = append(d.all, Difference{Field: field, Was: was.ending(), Now: now.ending()})
	}
}

// ending formats how a call has ended.
func (o *outcome) ending() string {
	switch {
	case o.wait != nil:
		topics := make([]string, len(o.wait.Topics))
		for i, topic := range o.wait.Topics {
			topics[i] = show(topic)
		}
		if o.wait.MS == 0 {
			return "waits for " + list(topics)
		}
		return fmt.Sprintf("waits for %s, at most %d ms", list(topics), o.wait.MS)
	case o.Failure != nil:
		return "fails with " + strings.TrimSuffix(o.Failure.Code+": "+o.Failure.Message, ": ")
	}
	return "returns " + show(decode(o.Value))
}

func (d *differ) compareValues(field, where string, was, now any) {
	for _, x := range diff(where, was, now, butForLines) {
		d.all = append(d.all, Difference{field + x.field, x.path, show(x.was), show(x.now)})
	}
}

// compareRows compares the rows as the two calls have left them.
func (d *differ) compareRows(was, now []journal.Change) {
	if slices.Equal(was, now) {
		return
	}
	others := make(map[journal.Row]journal.Content, len(now))
	for _, c := range now {
		others[c.Row] = c.After
	}
	for _, c := range was {
		other, ok := others[c.Row]
		if !ok {
			other = c.Before
		}
		d.compareRow(c.Row, c.After, other)
		delete(others, c.Row)
	}
	for _, c := range now {
		if _, ok := others[c.Row]; ok {
			d.compareRow(c.Row, c.Before, c.After)
		}
	}
}

func (d *differ) compareRow(row journal.Row, was, now journal.Content) {
	if was.Value != now.Value {
		d.compareValues(row.Collection, undo.Show(row), decode(d.converted(row, was.Value)),
			decode(d.converted(row, now.Value)))
	}
	if was.Expires != now.Expires && was.Value != "" && now.Value != "" {
		d.all = append(d.all, Difference{"the expiry in " + row.Collection, undo.Show(row) + " expires",
			showExpiry(was.Expires, d.entry), showExpiry(now.Expires, d.entry)})
	}
}

// converted returns a value in the form that the candidate gives it, or as it is if that fails.
func (d *differ) converted(row journal.Row, val string) string {
	if next, f := convert(d.candidate, row, val); f == nil {
		return next
	}
	return val
}

// convert passes a value through the function convert of its map, if a script has one.
func convert(s *script.Script, row journal.Row, val string) (string, *core.Failure) {
	number := s.Number(row.Collection)
	if val == "" || number < 0 || !s.Collections[number].Converts {
		return val, nil
	}
	return s.Convert(number, state.Pair{Key: row.Key, Val: val})
}

// compareLists compares events, timers or requests. It pairs those of the same name in order. Two
// lists that differ only in the order of names differ too.
func compareLists[T any](d *differ, was, now []T, describe func(*T) (name string, v any)) {
	if len(was)+len(now) == 0 {
		return
	}
	var order [2][]string
	values := [2]map[string][]any{{}, {}}
	for i, items := range [][]T{was, now} {
		for j := range items {
			name, v := describe(&items[j])
			order[i], values[i][name] = append(order[i], name), append(values[i][name], v)
		}
	}
	had := len(d.all)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(order[:]...)))) {
		a, b := values[0][name], values[1][name]
		for i := range max(len(a), len(b)) {
			if x, y := itemAt(a, i), itemAt(b, i); len(diff("", x, y, butForLines)) > 0 {
				d.all = append(d.all, Difference{name, name, show(x), show(y)})
			}
		}
	}
	if len(d.all) == had && !slices.Equal(order[0], order[1]) {
		d.all = append(d.all, Difference{"the order of effects", "order", list(order[0]), list(order[1])})
	}
}

func itemAt(items []any, i int) any {
	if i < len(items) {
		return items[i]
	}
	return missing{}
}
