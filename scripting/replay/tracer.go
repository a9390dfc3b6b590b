package replay

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// A call of hotSteps or more is shown with the maxHottest lines that have taken the most.
const hotSteps, maxHottest = 10_000, 5

// tracer turns the steps of an interpreter into the lines of a call. It is a script.Tracer.
type tracer struct {
	entry   *core.Entry
	room    int // the lines that the entry may still have
	profile lua.Profile

	// isOn is false outside calls. The function rollback runs in the same interpreter, and its rows
	// are shown at their commit.
	isOn bool

	call *Call
	side side
	open []openStep // that have begun and not ended, the innermost last; convert may print
}

// openStep is a step with the position at which it began.
type openStep struct {
	script.Step
	position
	mark int // script.Script.Mark
}

// begin begins the lines of a call.
func (t *tracer) begin(c *Call, of side) {
	t.call, t.side, t.open = c, of, t.open[:0]
	for _, s := range t.profile.Statements {
		s.Runs, s.Used = 0, lua.Limits{}
	}
}

// end ends the lines of a traced call.
func (t *tracer) end() {
	t.closeFailed()
	if t.side.s.Used().Steps < hotSteps {
		return
	}
	var costs []Cost
	for _, s := range t.profile.Statements {
		place := fmt.Sprintf("%s.lua:%d", cmp.Or(s.Module, t.side.s.Name), s.Line)
		if n := len(costs) - 1; n >= 0 && costs[n].Place == place {
			costs[n].Runs, costs[n].Steps = max(costs[n].Runs, s.Runs), costs[n].Steps+s.Used.Steps
		} else if s.Runs > 0 {
			costs = append(costs, Cost{place, s.Runs, s.Used.Steps})
		}
	}
	slices.SortStableFunc(costs, func(a, b Cost) int { return cmp.Compare(b.Steps, a.Steps) })
	t.call.Hottest = costs[:min(len(costs), maxHottest)]
}

// Begin implements script.Tracer.
func (t *tracer) Begin() bool {
	if t.isOn && t.room <= 0 {
		t.call.OmittedLines++
	}
	return t.isOn && t.room > 0
}

// Describe implements script.Tracer.
func (t *tracer) Describe(s script.Step) {
	t.open = append(t.open, openStep{s, t.side.position(), t.side.s.Mark()})
}

// End implements script.Tracer.
func (t *tracer) End(results []string) {
	s := t.open[len(t.open)-1]
	t.open = t.open[:len(t.open)-1]
	line := Line{Place: s.Place, Verb: s.Verb, mark: s.mark}
	if w := t.side.since(s.position); !w.isEmpty() {
		t.addWrites(line, w)
		return
	}
	line.Text = describe(s.Step)
	if len(results) > 0 {
		line.Text += " -> " + cut(strings.Join(results, ", "))
	}
	t.add(line)
}

// describe formats what a step was called with.
func describe(s script.Step) string {
	on, arguments := s.On, cut(strings.Join(s.Arguments, ", "))
	if s.Owner != "" {
		on += "[" + script.ShownKey(s.Owner) + "]"
	}
	switch {
	case s.Verb == "print":
		return strings.Join(s.Arguments, " ")
	case arguments == "" || on == "":
		return on + arguments
	case slices.Contains([]string{"get", "has", "delete", "expires", "changed"}, s.Verb):
		return on + "[" + arguments + "]"
	}
	return on + " " + arguments
}

// closeFailed adds the steps that have raised an error.
func (t *tracer) closeFailed() {
	for _, s := range t.open {
		line := Line{Place: s.Place, Verb: s.Verb, Text: describe(s.Step)}
		if s.Verb != "fail" && s.Verb != "wait" {
			line.Text += " -> error"
		}
		t.add(line)
	}
	t.open = t.open[:0]
}

// Caught implements script.Tracer.
func (t *tracer) Caught(mark int, message string) {
	if !t.isOn {
		return
	}
	t.closeFailed()
	t.call.undo(mark)
	t.add(Line{Verb: "pcall", Text: "caught " + cut(message)})
}

// Failed implements script.Tracer.
func (t *tracer) Failed(traceback []string) {
	if t.isOn {
		t.call.Traceback = traceback
	}
}

func (t *tracer) add(l Line) {
	if t.room <= 0 {
		t.call.OmittedLines++
		return
	}
	t.room--
	t.call.Lines = append(t.call.Lines, l)
}

// addWrites adds a line like l for each write. Without a verb, it gets that of the write.
func (t *tracer) addWrites(l Line, w writes) {
	add := func(verb string, text func() string) {
		line := l
		line.Verb, line.isWrite = verb, true
		if t.room > 0 {
			line.Text = text()
		}
		t.add(line)
	}
	for _, c := range w.rows {
		verb := "set"
		if c.After.Value == "" {
			verb = "delete"
		}
		add(cmp.Or(l.Verb, verb), func() string {
			return undo.Show(c.Row) + " " + showChange(c, t.entry)
		})
	}
	for _, e := range w.Events {
		add("emit", func() string { return show(e.Topic) + " " + show(decode(e.Value)) })
	}
	for _, timer := range w.Timers {
		add("timer", func() string { return showTimer(timer, t.entry) })
	}
	for _, timer := range w.Cancelled {
		add("cancel", func() string { return showTimer(timer, t.entry) })
	}
	for _, c := range w.requests {
		add("call", func() string { return showRequest(&c) })
	}
}
