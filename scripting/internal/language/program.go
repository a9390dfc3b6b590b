package language

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Program is a program of package lua.
type Program struct {
	*lua.Program
	rules lua.Rules
	find  script.FindLibrary
	text  []byte
	zones *sync.Map // see script.TimeZones.Used
}

// Compile checks and compiles a script. Every error is a *bundle.ScriptError, or several joined.
func Compile(name string, text []byte, rules lua.Rules) (script.Program, error) {
	return CompileLinked(name, text, rules, nil, nil)
}

// CompileLinked is Compile for a program that gets further libraries from find, and counts in a
// profile. Both may be nil.
func CompileLinked(
	name string, text []byte, rules lua.Rules, find script.FindLibrary, profile *lua.Profile,
) (script.Program, error) {
	p, err := compileFiles(name, text, rules, profile)
	if err != nil {
		return nil, err
	}
	p.Absent = absentIn(rules)
	return Program{p, rules, find, text, new(sync.Map)}, nil
}

// scriptErrors turns the errors of package lua into *bundle.ScriptError.
func scriptErrors(err error) error {
	var all []*bundle.ScriptError
	var each func(error)
	each = func(err error) {
		if joined, ok := err.(interface{ Unwrap() []error }); ok {
			for _, e := range joined.Unwrap() {
				each(e)
			}
			return
		}
		var bad *lua.SyntaxError
		if errors.As(err, &bad) {
			all = append(all, &bundle.ScriptError{File: bad.File, Line: bad.Line, Message: bad.Message})
		}
	}
	each(err)
	return bundle.Join(all)
}

// Reject implements script.Program.
func (p Program) Reject(message string) error {
	file, line := p.End()
	return &bundle.ScriptError{File: file, Line: line, Message: message}
}

// Load implements script.Program.
func (p Program) Load() (*script.Script, error) {
	s, err := p.load(nil)
	if s == nil {
		return nil, err
	}
	return s.Script, err
}

// load is Load with a tracer, which may be nil.
func (p Program) load(t script.Tracer) (*interpreter, error) {
	s := newTraced(p.rules, t)
	s.suspicions.text = p.text
	s.TimeZones.Used = p.zones
	if p.rules.SecretRandom {
		s.Draws, s.vm.Secret = mayDraw(p.Program), s.appendSecret
	}
	if p.rules.Additions8 && !p.Assigns(libraryName) { // as in library = library or {}
		s.defineLibrary(p.find)
	}
	result, err := s.vm.Load(p.Program)
	if err = cmp.Or(s.linker.err, err); err != nil {
		file, line, message := p.Place(err)
		return nil, &bundle.ScriptError{File: file, Line: line, Message: message}
	}
	d := definition{s: s, p: p.Program, result: result}
	if err := d.read(); err != nil {
		return s, err
	}
	s.Restore = s.restore
	_, s.TimeZones.Line = p.End()
	s.FindCompanions()
	s.findAccessors()
	if s.HasAllow = !s.allow.IsNil(); !s.HasAllow { // stores and lookups bypass the interpreter
		s.findStores()
	}
	if !s.HasAllow || !s.Rules.GuardedQueries {
		s.findLookups()
	}
	return s, nil
}

// definition reads the table that a script returns.
type definition struct {
	s        *interpreter
	p        *lua.Program
	result   lua.Value
	problems []*bundle.ScriptError
}

func (d *definition) refuse(format string, args ...any) {
	file, line := d.p.End()
	d.problems = append(d.problems, &bundle.ScriptError{File: file, Line: line,
		Message: fmt.Sprintf(format, args...)})
}

func (d *definition) read() error {
	t := d.result.Table()
	if t == nil {
		d.refuse("the script returns %s; it must return a table like "+
			"{name = ..., version = 1, commands = {...}, queries = {...}}", kindOf(d.result))
		return bundle.Join(d.problems)
	}
	for k, v := range t.All {
		d.field(k, v)
	}
	if err := d.refuseOldFields(t); err != nil {
		return err
	}
	if t.Field("name").IsNil() {
		d.refuse("the returned table has no name; add name = \"...\"")
	}
	if t.Field("version").IsNil() {
		d.refuse("the returned table has no version; add version = 1")
	}
	if list := t.Field("migrations"); d.s.Rules.Migrations && !list.IsNil() {
		d.migrations(list)
	}
	if len(d.s.routes) > 0 && d.s.Commands == nil {
		d.s.Commands = map[string]script.Signature{}
	}
	lacksCommands := t.Field("commands").IsNil() || d.s.Commands != nil && len(d.s.Commands) == 0
	if lacksCommands && len(d.s.routes) == 0 {
		d.refuse("the returned table has no commands; add commands = {name = function(...) ... end}")
	}
	for _, name := range slices.Sorted(maps.Keys(d.s.Internal)) {
		if _, ok := d.s.Commands[name]; ok {
			d.refuse("'%s' is in commands and in internal; give them names of their own", name)
		}
	}
	refused, _ := d.s.assignments()
	return bundle.Join(append(d.problems, refused...))
}

func (d *definition) field(k, v lua.Value) {
	name := shownValue(k)
	if !k.IsString() {
		name = ""
	}
	if d.s.Rules.Additions && d.addedField(name, v) {
		return
	}
	if d.s.Rules.Additions8 && name == "schedules" {
		d.schedules(v)
		return
	}
	if d.s.Rules.Additions8 && name == "routes" {
		d.routes(v)
		return
	}
	if d.s.Rules.Migrations && name == "migrations" { // read waits for the version
		return
	}
	switch name {
	case "name":
		if !v.IsString() || !script.IsName(v.Text()) {
			d.refuse("name must be letters, digits, _ or -, at most %d", state.MaxName)
			return
		}
		d.s.Name = strings.Clone(v.Text())
	case "version":
		n := v.Float()
		if !v.IsNumber() || n < 1 || n > 1<<31 || n != float64(int(n)) {
			d.refuse("version must be an integer from 1 on")
			return
		}
		d.s.Version = int(n)
	case "commands":
		d.s.Commands, d.s.functions[script.Command] = d.handlers(name, v)
	case "queries":
		d.s.Queries, d.s.functions[script.Query] = d.handlers(name, v)
	case "limits":
		d.limits(v)
	case "allow":
		d.s.allow, _ = d.handler(name, v)
	case "invariant":
		d.s.others[script.Invariant], _ = d.handler(name, v)
	case "migrate":
		d.s.others[script.Migrate], _ = d.handler(name, v)
	case "rollback":
		d.s.others[script.Rollback], _ = d.handler(name, v)
	default:
		d.refuse("the returned table has a field '%s'; there are name, version, commands, queries, %s",
			shownValue(k), furtherFields(&d.s.Rules))
	}
}

// furtherFields lists the fields of a script that follow its queries.
func furtherFields(r *lua.Rules) string {
	const oldest = "limits, allow, invariant, migrate and rollback"
	switch {
	case r.Migrations:
		return "internal, schedules, routes, limits, allow, invariant and migrations"
	case r.Additions8:
		return "internal, convert, schedules, routes, " + oldest
	case r.Additions:
		return "internal, convert, " + oldest
	}
	return oldest
}

// addedField reads a field of lua.Rules.Additions, and reports whether it is one.
func (d *definition) addedField(name string, v lua.Value) bool {
	switch name {
	case "internal":
		d.s.Internal, d.s.internal = d.handlers(name, v)
	case "convert":
		d.converters(v)
	default:
		return false
	}
	return true
}

// handlers reads a table of functions.
func (d *definition) handlers(
	field string, v lua.Value,
) (map[string]script.Signature, map[string]lua.Value) {
	t := v.Table()
	if t == nil {
		d.refuse("%s is %s; it must be a table of functions", field, kindOf(v))
		return nil, nil
	}
	named, functions := map[string]script.Signature{}, map[string]lua.Value{}
	for k, f := range t.All {
		if !k.IsString() || !script.IsName(k.Text()) {
			d.refuse("%s has a field '%s'; names are letters, digits, _ or -, at most %d", field,
				shownValue(k), state.MaxName)
			continue
		}
		name := strings.Clone(k.Text())
		if f, ok := d.handler(field+"."+name, f); ok {
			parameters, variadic := lua.Parameters(f)
			named[name] = script.Signature{
				Parameters: parameters, Variadic: variadic, SeesNulls: d.s.seesNulls(f),
			}
			functions[name] = f
		}
	}
	return named, functions
}

func (d *definition) handler(field string, v lua.Value) (lua.Value, bool) {
	if v.Kind() != lua.KindClosure {
		d.refuse("%s is %s; it must be a function of the script", field, kindOf(v))
		return lua.Value{}, false
	}
	return v, true
}

// limits reads the limits of calls: limits = {steps = ..., bytes = ...}, both optional.
func (d *definition) limits(v lua.Value) {
	t := v.Table()
	if t == nil {
		d.refuse("limits is %s; it must be a table like {steps = %d, bytes = %d}", kindOf(v),
			lua.DefaultLimits().Steps, lua.DefaultLimits().Bytes)
		return
	}
	limits := lua.DefaultLimits()
	for k, v := range t.All {
		n := v.Float()
		whole := v.IsNumber() && n == float64(int64(n))
		switch {
		case whole && k.IsString() && k.Text() == "steps":
			limits.Steps = int64(n)
		case whole && k.IsString() && k.Text() == "bytes":
			limits.Bytes = int64(n)
		default:
			d.refuse("limits.%s must be an integer; there are steps and bytes", shownValue(k))
			return
		}
	}
	if err := checkLimits(limits); err != nil {
		d.refuse("limits: %v", err)
		return
	}
	d.s.vm.Limit(limits)
}

// The range of the limits that a script may set.
const (
	minSteps, maxSteps = 1_000, 50_000_000
	minBytes, maxBytes = 64 << 10, 512 << 20
)

func checkLimits(l lua.Limits) error {
	if l.Steps < minSteps || l.Steps > maxSteps {
		return fmt.Errorf("steps must be from %d to %d, got %d", minSteps, maxSteps, l.Steps)
	}
	if l.Bytes < minBytes || l.Bytes > maxBytes {
		return fmt.Errorf("bytes must be from %d to %d, got %d", minBytes, maxBytes, l.Bytes)
	}
	return nil
}

func kindOf(v lua.Value) string {
	switch v.Kind() {
	case lua.KindNil:
		return "nothing"
	case lua.KindNative:
		return "a built-in function"
	}
	return "a " + v.TypeName()
}

// Blank returns an interpreter without a script.
func Blank(rules lua.Rules) *script.Script { return newInterpreter(rules).Script }
