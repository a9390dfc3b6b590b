package replay

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Report is the result of a Comparison.
type Report struct {
	From    core.Index `json:"from"` // the first entry whose calls were compared; zero: none
	Since   int64      `json:"-"`    // its time
	Running string     `json:"running"`
	// Push is the entry that has installed the running script, if that was played.
	Push core.Index `json:"push,omitempty"`
	// AwaitedConversion: the comparison began late, after the running script had converted its rows.
	AwaitedConversion bool `json:"awaited_conversion,omitempty"`

	Calls   int     `json:"calls"`
	Differ  int     `json:"differ"`
	Skipped int     `json:"skipped"` // calls for which a node had no room
	Groups  []Group `json:"groups"`  // the largest first

	NotRun         []string `json:"not_run"`         // commands and routes of the candidate
	Migrated       bool     `json:"migrated"`        // the migrate of a new migration has run
	OtherSchedules bool     `json:"other_schedules"` // its schedules are not the real ones

	// NewHeaders are those that only its routes list. The log lacks them, so no call has got any.
	NewHeaders []string `json:"new_headers,omitempty"`

	// Writes is what its new migrations would do to the rows after the last entry.
	Writes reserved.Writes `json:"writes,omitempty"`
	// Refusal says why a push after the last entry would be refused because of them.
	Refusal string `json:"refusal,omitempty"`
}

// Group is the calls of a function that differ in the same fields.
type Group struct {
	Function string       `json:"function"`
	Fields   []string     `json:"fields"`
	Calls    int          `json:"calls"`
	Index    core.Index   `json:"index"`   // the entry of the first call
	Example  []Difference `json:"example"` // the differences of that call
}

// Summary returns the fields as one text.
func (g *Group) Summary() string { return list(g.Fields) }

// Comparison runs the calls of a machine in another script too. It begins again whenever the
// running script changes, so it reports the calls since the last push.
type Comparison struct {
	twin
	source  scripting.Source
	running *installed.Script // beside which the candidate was installed, or refused
	refusal *core.Failure
	waits   bool // for a conversion of the running script

	report Report
	groups map[string]*Group
	ran    map[string]bool

	// onDifference lets tests see each call that differs, also those that the Report leaves out
	// because a push has followed them. It may be nil.
	onDifference func(index core.Index, function string, differences []Difference)
}

// Compare returns a comparison of the next entries of a machine. The caller calls Next before it
// plays each.
func Compare(m *scripting.Machine, src scripting.Source) *Comparison {
	c := &Comparison{source: src}
	c.machine = m.Tap()
	c.machine.Listen(comparing{c})
	return c
}

// Next prepares for an entry.
func (c *Comparison) Next(e *core.Entry) {
	running, real := c.machine.Running()
	if running == c.running && (!c.waits || isConverting(c.real())) {
		return
	}
	c.report = Report{Running: running.Label, AwaitedConversion: running == c.running}
	if c.running != nil && running != c.running || c.report.AwaitedConversion {
		c.report.Push = running.Index
	}
	c.running, c.groups, c.ran, c.candidate = running, map[string]*Group{}, map[string]bool{}, nil
	c.candidate, c.refusal = newCandidate(c.machine, c.source, e)
	c.report.From, c.report.Since = e.Index, e.Time
	c.waits = c.refusal != nil && isConverting(c.real())
	if c.refusal == nil {
		s := c.candidate.s
		c.report.Migrated = slices.ContainsFunc(c.candidate.mirror.newMigrations(),
			func(m script.Migration) bool { return m.Migrates })
		c.report.OtherSchedules = !slices.Equal(s.Schedules, real.Schedules)
	}
}

func isConverting(x side) bool {
	return slices.ContainsFunc(x.s.Companions, func(c script.Companion) bool {
		return c.What == script.Converting && x.space.Live().Len(c.At) > 0
	})
}

// End ends the comparison. next stands for the entry after the last one. The error is a
// *core.Failure if a push at Report.From would have been refused.
func (c *Comparison) End(next *core.Entry) (Report, error) {
	c.Next(next)
	c.machine.Listen(nil)
	r := c.report
	switch {
	case c.err != nil:
		return r, c.err
	case c.refusal != nil:
		return r, c.refusal
	}
	r.Groups, r.NotRun = []Group{}, []string{}
	for _, g := range c.groups {
		r.Groups = append(r.Groups, *g)
	}
	slices.SortFunc(r.Groups, func(a, b Group) int {
		return cmp.Or(b.Calls-a.Calls, cmp.Compare(a.Index, b.Index),
			cmp.Compare(a.Function, b.Function), slices.Compare(a.Fields, b.Fields))
	})
	s := c.candidate.s
	functions := slices.AppendSeq(slices.Collect(maps.Keys(s.Commands)), maps.Keys(s.Internal))
	for pattern, route := range s.Routes.ByPattern {
		if !route.IsQuery() {
			functions = append(functions, pattern)
		}
	}
	functions = slices.DeleteFunc(functions, func(f string) bool { return c.ran[f] })
	r.NotRun = append(r.NotRun, functions...)
	slices.Sort(r.NotRun)
	r.NewHeaders = slices.Sorted(maps.Keys(c.candidate.newHeaders))
	err := c.preview(&r, next)
	return r, err
}

// preview sets Writes and Refusal. A push would find the rows of the end of the period, so those of
// the candidate are of no use.
func (c *Comparison) preview(r *Report, next *core.Entry) error {
	c.candidate.space.Memory().Discard()
	s, err := c.candidate.script.NewInterpreter()
	c.candidate = nil
	if err != nil {
		return err
	}
	var f *core.Failure
	if r.Writes, f = c.machine.Preview(s, next); f != nil {
		r.Refusal = f.Message
	}
	return nil
}

// comparing is the listener of a Comparison.
type comparing struct{ *Comparison }

func (c comparing) BeginCall(call *tap.Call) { c.begin(call, nil) }
func (c comparing) Abort()                   { c.abort() }
func (c comparing) Commit(cause string)      { c.commit(cause) }

func (c comparing) EndCall(call *tap.Call, r core.Result) {
	differences, isCompared := c.end(call, r)
	if !isCompared {
		if c.candidate != nil && call.Undo == nil {
			c.report.Skipped++
		}
		return
	}
	c.report.Calls++
	if name := c.candidate.function; !c.ran[name] && declares(c.candidate.s, name) {
		c.ran[strings.Clone(name)] = true
	}
	if len(differences) > 0 {
		c.add(call.Entry.Index, functionOf(call), differences)
	}
}

func declares(s *script.Script, function string) bool {
	_, ok := s.Callable(function)
	return ok || s.HasRoute(function)
}

// functionOf returns the name of the function of a call, which a client may have invented.
func functionOf(call *tap.Call) string { return cut(string(call.Name)) }

// add adds a call to its group.
func (c *Comparison) add(index core.Index, function string, differences []Difference) {
	c.report.Differ++
	if c.onDifference != nil {
		c.onDifference(index, function, differences)
	}
	fields := make([]string, len(differences))
	for i, d := range differences {
		fields[i] = d.Field
	}
	slices.Sort(fields)
	fields = slices.Compact(fields)
	key := function + "\x00" + strings.Join(fields, "\x00")
	if c.groups[key] == nil {
		example := slices.Clone(differences)
		c.groups[key] = &Group{Function: function, Fields: fields, Index: index, Example: example}
	}
	c.groups[key].Calls++
}
