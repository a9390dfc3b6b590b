package replay

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
)

// ErrNoScript is returned by Explain for another script, if the machine runs none.
var ErrNoScript = errors.New("replay: no script is installed before this entry")

// DefaultLimit is the default of Options.Limit.
const DefaultLimit = 200

// Options are the options of Explain.
type Options struct {
	// Script, unless it is nil, runs each call in place of the real script, on the real state.
	Script *scripting.Source
	// Limit is the number of lines, of rows and of calls after which the rest is only counted.
	Limit int
}

// Explain returns what an entry does. It calls play, which applies that entry to the machine. The
// error is a *core.Failure if a push of Options.Script would be refused.
func Explain(
	m *scripting.Machine, e *core.Entry, o Options, play func() error,
) (Explanation, error) {
	x := &explaining{limit: cmp.Or(o.Limit, DefaultLimit)}
	x.machine, x.tracer = m.Tap(), tracer{entry: e, room: x.limit}
	running, real := x.machine.Running()
	shown, use := running, x.machine.UseWriter
	if o.Script != nil {
		if !running.Exists() {
			return Explanation{}, ErrNoScript
		}
		c, f := newCandidate(x.machine, *o.Script, e)
		if f != nil {
			return Explanation{}, f
		}
		x.candidate, shown, use = c, c.script, func(s *script.Script) { c.s = s }
	}
	x.Script, x.Calls = shown.Identity.String(), []Call{}
	if x.isTraced = shown.Exists() && shown.Language > installed.OldestLanguage; x.isTraced {
		s, err := shown.LoadTraced(&x.tracer, &x.tracer.profile)
		if err != nil {
			return Explanation{}, fmt.Errorf("load the script with a tracer: %w", err)
		}
		use(s)
	}
	x.machine.Listen(x)
	err := play()
	x.machine.Listen(nil)
	if now, _ := x.machine.Running(); now == running && x.isTraced && o.Script == nil {
		x.machine.UseWriter(real)
	}
	if !running.Exists() {
		x.Script = ""
	}
	return x.Explanation, cmp.Or(err, x.err)
}

// explaining is the listener of Explain.
type explaining struct {
	Explanation
	twin
	tracer   tracer
	isTraced bool // the shown script reports its lines
	limit    int
	rows     int // in Calls

	current   Call
	committed int // the number of Calls that no transaction can undo any more
}

func (x *explaining) BeginCall(call *tap.Call) {
	real := x.real()
	x.tracer.isOn = true
	x.current = Call{
		Kind: kindOf(call), Function: functionOf(call), User: real.s.Caller.User, Title: titleOf(call),
		Lines: []Line{}, Rows: []Row{},
	}
	if call.Undo == nil && call.Err == nil {
		x.current.Arguments, _ = jsonOf(argumentsOf(call.Call, call.Data)).([]any)
	}
	if x.candidate == nil || call.Undo != nil {
		x.tracer.begin(&x.current, real)
		x.begin(call, nil)
		return
	}
	x.tracer.begin(&x.current, x.candidate.side)
	x.begin(call, func(p position, r core.Result) { x.endShown(x.candidate.side, p, r, x.isTraced) })
}

func (x *explaining) EndCall(call *tap.Call, r core.Result) {
	if x.candidate == nil || call.Undo != nil {
		x.endShown(x.real(), x.began, r, x.isTraced && call.Undo == nil)
	}
	x.tracer.isOn = false
	differences, _ := x.end(call, r)
	if len(differences) > 0 {
		x.Differ++
	}
	n := min(len(differences), x.limit)
	x.current.Differences, x.current.OmittedDifferences = differences[:n], len(differences)-n
	x.add(x.current)
}

// endShown completes the current call. Without a trace, its lines are what it has left changed.
func (x *explaining) endShown(of side, began position, r core.Result, isTraced bool) {
	c, o := &x.current, of.outcomeOf(began, r)
	if isTraced {
		x.tracer.end()
	} else if r.Failure != nil {
		x.tracer.addWrites(Line{}, of.since(began))
	} else {
		x.tracer.addWrites(Line{}, o.writes)
	}
	c.end(&o)
	if c.IsUndone {
		c.undo(0)
	}
	if c.Kind != Restore {
		c.Steps, c.Bytes = of.s.Used().Steps, of.s.Used().Bytes
	}
	x.addRows(c, o.writes)
}

func (x *explaining) addRows(c *Call, w writes) {
	n := min(len(w.rows), x.limit-x.rows)
	for _, change := range w.rows[:n] {
		c.Rows = append(c.Rows, rowOf(change))
	}
	x.rows, c.OmittedRows = x.rows+n, c.OmittedRows+len(w.rows)-n
}

// add adds a call unless there are too many. Some more are kept if they have failed or differ.
func (x *explaining) add(c Call) {
	isNotable := c.Error != "" || len(c.Differences) > 0
	if len(x.Calls) < x.limit || isNotable && len(x.Calls) < 2*x.limit {
		x.Calls = append(x.Calls, c)
	} else {
		x.OmittedCalls++
	}
}

func (x *explaining) Abort() {
	x.abort()
	for i := x.committed; i < len(x.Calls); i++ {
		c := &x.Calls[i]
		c.IsUndone, c.Rows, c.OmittedRows = true, []Row{}, 0
		c.undo(0)
	}
}

func (x *explaining) Commit(cause string) {
	if p, ok := partOutsideCalls(cause); ok {
		x.addPart(p)
	}
	x.commit(cause)
	x.committed = len(x.Calls)
}

// addPart adds writes outside calls. Rows expire in pages, which become one part.
func (x *explaining) addPart(p Part) {
	real := x.real()
	w := real.since(position{})
	if w.isEmpty() {
		return
	}
	if n := len(x.Calls); n == 0 || x.Calls[n-1].Kind != p.Kind {
		x.Calls = append(x.Calls, Call{Kind: p.Kind, Title: p.Title, Lines: []Line{}, Rows: []Row{}})
	}
	c := &x.Calls[len(x.Calls)-1]
	// The entry's own call comes after them, and needs room. A higher limit adds to their share.
	share := maxListed + max(x.limit-DefaultLimit, 0)
	if n := max(share-len(c.Lines), 0); p.Kind == Expiry && len(w.rows) > n {
		c.OmittedLines, c.OmittedRows = c.OmittedLines+len(w.rows)-n, c.OmittedRows+len(w.rows)-n
		w.rows = w.rows[:n]
	}
	x.tracer.begin(c, real)
	x.tracer.addWrites(Line{}, w)
	x.addRows(c, w)
}
