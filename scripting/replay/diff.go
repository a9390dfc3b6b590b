package replay

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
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

// differ collects the differences between two outcomes of a call.
type differ struct {
	candidate *script.Script
	entry     *core.Entry
	all       []Difference
}

// differencesOf compares the real outcome of a call with that in a candidate.
func differencesOf(was, now *outcome, real, candidate *script.Script, call *tap.Call) []Difference {
	d := differ{candidate: candidate, entry: call.Entry}
	if was.Failure != nil || now.Failure != nil {
		d.compareFailures(was, now)
		if len(d.all) == 0 && call.Kind == stats.Timer {
			d.compareHolding(was, now)
		}
		return d.all
	}
	switch {
	case bytes.Equal(was.Value, now.Value):
	case call.Route.RouteSpec != nil:
		d.compareValues("response", "response", responseOf(was.Value), responseOf(now.Value))
	default:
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
	d.compareRequests(was.requests, now.requests)
	if len(d.all) == 0 { // else the revisions of rows that differ would be reported too
		d.compareRevisions(was.revised, now.revised, real)
	}
	return d.all
}

func (d *differ) compareRequests(was, now []script.OutsideCall) {
	had := len(d.all)
	compareLists(d, was, now, func(c *script.OutsideCall) (string, any) {
		return "request to " + c.Service, requestOf(c)
	})
	if len(d.all) == had { // different texts may decode to the same value
		compareLists(d, was, now, func(c *script.OutsideCall) (string, any) {
			return "request to " + c.Service, c.Body
		})
	}
}

// compareRevisions finds the rows that only one call has written, though with an equal value.
func (d *differ) compareRevisions(was, now []journal.Row, real *script.Script) {
	if slices.Equal(was, now) {
		return
	}
	const inWas, inNow = 1, 2
	in := map[journal.Row]int{}
	for _, row := range was {
		in[row] |= inWas
	}
	for _, row := range now {
		in[row] |= inNow
	}
	hasRevisions := func(s *script.Script, row journal.Row) bool {
		number := s.Number(row.Collection)
		return number >= 0 && s.Collections[number].Changes
	}
	for _, row := range slices.Concat(was, now) {
		if in[row] != inWas|inNow && hasRevisions(real, row) && hasRevisions(d.candidate, row) {
			x := Difference{"the revision in " + row.Collection, undo.Show(row), "written", "not written"}
			if in[row] == inNow {
				x.Was, x.Now = x.Now, x.Was
			}
			d.all, in[row] = append(d.all, x), inWas|inNow
		}
	}
}

func (d *differ) compareFailures(was, now *outcome) {
	field := ""
	switch a, b := was.Failure, now.Failure; {
	case was.wait != nil || now.wait != nil:
		if !isSameWait(was.wait, now.wait) {
			field = "wait"
		}
	case b == nil:
		field = "no longer fails with " + a.Code
	case a == nil || a.Code != b.Code:
		field = "now fails with " + b.Code
	case !reserved.EqualButForLines(a.Message, b.Message):
		field = "the message of " + a.Code
	}
	if field != "" {
		d.all = append(d.all, Difference{Field: field, Was: was.ending(), Now: now.ending()})
	}
}

// compareHolding compares two equal failures of a timer. One that is the script's own holds the
// timer only if it has undone a call of timer.at.
func (d *differ) compareHolding(was, now *outcome) {
	if was.hasSetTimer == now.hasSetTimer || script.HoldsTimer(was.Failure.Code) {
		return
	}
	x := Difference{"whether the timer is held", "the failed timer", "is held", "ends"}
	if now.hasSetTimer {
		x.Was, x.Now = x.Now, x.Was
	}
	d.all = append(d.all, x)
}

func isSameWait(a, b *batch.Wait) bool {
	return a != nil && b != nil && a.MS == b.MS && slices.Equal(a.Topics, b.Topics) &&
		bytes.Equal(a.Call, b.Call)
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
	for _, x := range diff(where, was, now, reserved.EqualButForLines) {
		d.all = append(d.all, x.difference(field+x.field))
	}
}

// compareRows compares the rows as the two calls have left them.
func (d *differ) compareRows(was, now []journal.Change) {
	if slices.Equal(was, now) {
		return
	}
	others := make(map[journal.Row]journal.Change, len(now))
	for _, c := range now {
		others[c.Row] = c
	}
	for _, c := range was {
		other, ok := others[c.Row]
		if !ok {
			other = journal.Change{Row: c.Row, Before: c.Before, After: c.Before}
		}
		d.compareRow(c.After, other)
		delete(others, c.Row)
	}
	for _, c := range now {
		if _, ok := others[c.Row]; ok {
			d.compareRow(c.Before, c)
		}
	}
}

// compareRow compares a real row with the result of the candidate's change.
func (d *differ) compareRow(was journal.Content, c journal.Change) {
	row, now := c.Row, c.After
	if was.Value != now.Value {
		d.compareValues(row.Collection, undo.Show(row), decode(was.Value), decode(now.Value))
	}
	if was.Expires != now.Expires && was.Value != "" && now.Value != "" {
		d.all = append(d.all, Difference{"the expiry in " + row.Collection, undo.Show(row) + " expires",
			showExpiry(was.Expires, d.entry), showExpiry(now.Expires, d.entry)})
	}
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
			x, y := itemAt(a, i), itemAt(b, i)
			switch deltas := diff(name, x, y, reserved.EqualButForLines); {
			case len(deltas) == 0:
			case show(x) == show(y): // they are cut before the difference
				d.all = append(d.all, deltas[0].difference(name))
			default:
				d.all = append(d.all, Difference{name, name, show(x), show(y)})
			}
		}
	}
	if len(d.all) == had && !slices.Equal(order[0], order[1]) {
		d.all = append(d.all,
			Difference{"the order of effects", "order", list(order[0]), list(order[1])})
	}
}

func itemAt(items []any, i int) any {
	if i < len(items) {
		return items[i]
	}
	return missing{}
}
