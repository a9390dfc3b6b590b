package views

import (
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The limits of an evaluation.
const (
	evalTime      = 30 * time.Second
	evalBytes     = 64 << 20 // that it holds at a time; a test in package behaviour has a copy
	evalSteps     = 1 << 50  // the time ends before
	maxEvalOutput = 1000     // lines
	maxEvalTail   = 4 << 10  // bytes of output in the message of a failure
)

// Eval answers @eval.
func (v *View) Eval(a *requests.Arguments) core.Result {
	source := a.Text(names.MaxEvalBytes)
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}
	}
	return v.evaluate(source, evalTime)
}

// evaluate runs Lua in the newest version of the language, for a limited time. It uses interpreters
// of its own, so that it leaves nothing in the statistics and logs of the script.
func (v *View) evaluate(source string, limit time.Duration) core.Result {
	of, err := v.installed.NewUnrecorded()
	if err != nil {
		return script.Failed(script.Error, err.Error())
	}
	s, err := language.Evaluator(of, lua.RulesOf(installed.NewestLanguage))
	if err != nil {
		return script.Failed(script.Error, err.Error())
	}
	var output evalOutput
	of.View, s.TimeZones.Trial, s.Printer, s.MayRefuse = v.v, v.v, &output, v.isFrozen
	s.Clock, s.Request = QueryClock(&v.last, v.wall, 0), v.request
	s.Limit(script.Usage{Steps: evalSteps, Bytes: evalBytes})
	end, isLate := time.Now().Add(limit), false
	s.Watch(func() bool {
		runtime.Gosched() // commands and other queries go first
		isLate = !time.Now().Before(end)
		return isLate || s.MustEnd()
	})
	if s.IsAbandoned() { // while it waited for others
		return script.Failed(script.Limit, "the evaluation was abandoned")
	}
	call := value.AppendString(value.AppendArray(nil, 2), language.EvalName)
	result := s.Query(v.v, value.AppendString(call, source), callerOf(v.request))
	switch f := result.Failure; {
	case f == nil:
		return core.Result{Value: output.appendAnswer(nil, result.Value)}
	case isLate:
		result = script.Failed(script.Limit, fmt.Sprintf("eval: more than %v; read fewer rows, by a "+
			"range or an index", limit))
	case names.ExceedsMemory(f):
		f.Message += "; a loop with pairs() holds one row at a time"
	}
	result.Failure.Message += output.beforeFailure()
	return result
}

// evalOutput is the Printer of an evaluation.
type evalOutput struct {
	lines   []string
	dropped int
}

// Accepts implements script.Printer.
func (o *evalOutput) Accepts(bool) bool {
	if len(o.lines) == maxEvalOutput {
		o.dropped++
	}
	return o.dropped == 0
}

// Print implements script.Printer.
func (o *evalOutput) Print(line script.Output) { o.lines = append(o.lines, line.Text) }

// beforeFailure returns the end of the output, for the message of a failure.
func (o *evalOutput) beforeFailure() string {
	if len(o.lines) == 0 {
		return ""
	}
	text := strings.Join(o.all(), "\n")
	if len(text) > maxEvalTail {
		text = "..." + strings.ToValidUTF8(text[len(text)-maxEvalTail:], "")
	}
	return "; printed before: " + text
}

// all returns the lines, and a last one that counts those that were dropped.
func (o *evalOutput) all() []string {
	if o.dropped == 0 {
		return o.lines
	}
	return append(o.lines, fmt.Sprintf("... and %d more; eval prints at most %d lines", o.dropped,
		maxEvalOutput))
}

// appendAnswer appends the answer of names.Eval with an encoded result.
func (o *evalOutput) appendAnswer(dst, result []byte) []byte {
	lines := o.all()
	dst = value.AppendArray(value.AppendArray(dst, 2), len(lines))
	for _, line := range lines {
		dst = value.AppendString(dst, line)
	}
	return append(dst, result...)
}
