package installed

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// NewInterpreter loads the script into a new interpreter.
func (i *Script) NewInterpreter() (*script.Script, error) {
	if i.program == nil {
		return Blank(i.Language), nil
	}
	s, err := i.program.Load()
	if err == nil {
		i.attachTypes(s)
		i.ReportLosses(s)
		s.Printer, s.Counter = i.Printer, i.Recorder.NewCounter(s, i.Index)
	}
	return s, err
}

// NewUnrecorded loads the script into a new interpreter that prints, counts and reports nothing.
func (i *Script) NewUnrecorded() (*script.Script, error) {
	if i.program == nil {
		return Blank(i.Language), nil
	}
	s, err := i.program.Load()
	if err == nil {
		i.attachEnforced(s)
	}
	return s, err
}

// Acquire returns an idle interpreter for queries, or loads a new one.
func (i *Script) Acquire() (*script.Script, error) {
	i.mu.Lock()
	if n := len(i.idle); n > 0 {
		s := i.idle[n-1]
		i.idle = i.idle[:n-1]
		i.mu.Unlock()
		return s, nil
	}
	i.mu.Unlock()
	s, err := i.NewInterpreter()
	if err == nil {
		s.Watch(func() bool { return s.MustEnd() })
	}
	return s, err
}

// Release keeps an interpreter for the next query, unless it is broken or enough are idle.
func (i *Script) Release(s *script.Script) {
	s.FlushCounts()
	i.mu.Lock()
	defer i.mu.Unlock()
	s.View, s.Request = nil, nil
	if !s.Broken() && len(i.idle) < i.readers {
		i.idle = append(i.idle, s)
	}
}

// Close releases the idle interpreters.
func (i *Script) Close() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.idle, i.readers = nil, 0
}

// Record makes the interpreters that are loaded from now on count their calls, and also writer. It
// is called before the script is used.
func (i *Script) Record(writer *script.Script) {
	i.Recorder = stats.NewRecorder()
	writer.Counter = i.Recorder.NewCounter(writer, i.Index)
	i.idle = nil // they have no counters
}

// ReportLosses makes an interpreter report its losses, beginning with those of its last call.
func (i *Script) ReportLosses(s *script.Script) {
	if i.OnLoss == nil {
		return
	}
	s.OnLoss = func(loss script.Loss) { i.OnLoss(s.Entry, loss) }
	s.ReportLosses()
}

// LoadProfiled loads the script into a new interpreter that counts in p. The script must run in a
// later version of the language than OldestLanguage.
func (i *Script) LoadProfiled(p *lua.Profile) (*script.Script, error) {
	program, err := language.CompileLinked(i.Name+".lua", i.Text, lua.RulesOf(i.Language),
		i.Links.find, p)
	if err != nil {
		return nil, err
	}
	s, err := program.Load()
	if err == nil {
		i.attachTypes(s)
	}
	return s, err
}

// LoadTraced is LoadProfiled for an interpreter that also reports to t.
func (i *Script) LoadTraced(t script.Tracer, p *lua.Profile) (*script.Script, error) {
	program, err := language.CompileLinked(i.Name+".lua", i.Text, lua.RulesOf(i.Language),
		i.Links.find, p)
	if err != nil {
		return nil, err
	}
	s, err := program.(language.Program).LoadTraced(t)
	if err == nil {
		i.attachTypes(s)
	}
	return s, err
}

// attachTypes gives a new interpreter the types in the comments of the script.
func (i *Script) attachTypes(s *script.Script) {
	i.types.attach(s)
	s.ResultTypes = i.results
	i.attachEnforced(s)
}

// attachEnforced gives a new interpreter the types that its calls check.
func (i *Script) attachEnforced(s *script.Script) {
	s.RowTypes = i.rows
	if i.typed != nil {
		s.Commands, s.Queries, s.Internal = i.typed.commands, i.typed.queries, i.typed.internal
	}
	s.EnforceTypes()
}
