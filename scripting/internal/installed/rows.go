package installed

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// bindRowTypes is BindTypes for RowTypes of the script.
func bindRowTypes(
	s *script.Script, file string, text []byte,
) (warnings, refusals []*bundle.ScriptError) {
	b := rowBinder{main: file, rules: &s.Rules}
	if comments.MayHaveRowTypes(text) ||
		s.Rules.EnforcedTypes && bytes.Contains(text, []byte("@type")) {
		sources, _ := bundle.Unbundle(text) // it was loaded
		b.read(sources)
		s.RowTypes = make([]*rowtype.Type, len(s.Collections))
	}
	earlier := map[string]int{} // the collections that each line has declared
	for number, c := range s.Collections {
		t, problems := b.typeOf(c, earlier[c.Place])
		earlier[c.Place]++
		if t != nil {
			s.RowTypes[number] = t
		}
		for _, p := range problems {
			if b.isChecked(c) {
				p.Message = fmt.Sprintf("the rows of '%s' cannot be checked: %s", c.Name, p.Message)
				refusals = append(refusals, p)
			} else {
				warnings = append(warnings, b.warning(p))
			}
		}
	}
	return warnings, refusals
}

// rowBinder finds the annotation of each collection.
type rowBinder struct {
	main        string
	rules       *lua.Rules
	declared    *comments.Declarations
	annotations []rowAnnotation
	compiler    rowtype.Compiler

	// The mistakes in a class are reported for the first collection of each kind that uses it.
	checked, unchecked comments.Walk
}

type rowAnnotation struct {
	comments.RowType
	file string
}

func (b *rowBinder) read(sources []bundle.File) {
	b.declared = comments.DeclareIn(b.rules, sources)
	find := b.declared.RowTypes
	if b.rules.EnforcedTypes {
		find = b.declared.AllRowTypes
	}
	for _, source := range sources {
		for _, r := range find(source.Text) {
			b.annotations = append(b.annotations, rowAnnotation{r, moduleFile(b.main, source.Module)})
		}
	}
}

// isChecked reports whether the rows of a collection must have its type, if it has one.
func (b *rowBinder) isChecked(c script.Collection) bool {
	return c.IsChecked || b.rules.EnforcedTypes && !c.IsUnchecked
}

// warning returns the warning for a problem of a collection that is not checked.
func (b *rowBinder) warning(p *bundle.ScriptError) *bundle.ScriptError {
	if b.rules.EnforcedTypes {
		return unknownType(p.File, p.Line, p.Message)
	}
	return bundle.Warn("ignored-annotation", p.File, p.Line, "the annotation is ignored: "+p.Message)
}

// moduleFile returns the name of the file of a module, or main for the script itself.
func moduleFile(main, module string) string {
	if module == "" {
		return main
	}
	return module + ".lua"
}

// find returns the annotation of the call that declares a collection or, if a function of the
// script does so, of a call with the collection's name. Its line has declared earlier others.
func (b *rowBinder) find(c script.Collection, earlier int) (_ rowAnnotation, ok bool) {
	file, line := placeOf(c)
	for _, isMatch := range []func(rowAnnotation) bool{
		func(a rowAnnotation) bool { return a.Name == c.Name && a.IsDirect },
		func(a rowAnnotation) bool {
			return a.Name == "" && a.file == file && a.CallLine == line && a.Position == earlier%a.Calls
		},
		func(a rowAnnotation) bool { return a.Name == c.Name },
	} {
		if i := slices.IndexFunc(b.annotations, isMatch); i >= 0 {
			return b.annotations[i], true
		}
	}
	return rowAnnotation{}, false
}

// placeOf returns where a collection is declared.
func placeOf(c script.Collection) (file string, line int) {
	place := strings.TrimSuffix(c.Place, ":")
	i := strings.LastIndexByte(place, ':')
	line, _ = strconv.Atoi(place[i+1:]) // zero stands for the whole file
	return place[:max(i, 0)], line
}

// typeOf returns the type of a collection's rows, or nil, and what is wrong with its annotations.
func (b *rowBinder) typeOf(
	c script.Collection, earlier int,
) (_ *rowtype.Type, problems []*bundle.ScriptError) {
	problem := func(file string, line int, message string) []*bundle.ScriptError {
		return append(problems, &bundle.ScriptError{File: file, Line: line, Message: message})
	}
	a, ok := b.find(c, earlier)
	switch {
	case !ok && c.IsChecked && c.Single:
		file, line := placeOf(c)
		return nil, problem(file, line, "the value has no type; write ---@type tidelock.Value<T> "+
			"in the line above")
	case !ok && c.IsChecked:
		file, line := placeOf(c)
		return nil, problem(file, line, "the map has no type; write ---@type tidelock.Map<CLASS> "+
			"in the line above, and declare the class with ---@class")
	case !ok:
		return nil, nil
	case a.Err != nil:
		return nil, problem(a.file, a.Line, a.Err.Error())
	case a.IsValue != c.Single:
		return nil, problem(a.file, a.Line, "a state.map has the type tidelock.Map, and a "+
			"state.value has tidelock.Value")
	}
	t, err := b.compiler.Compile(a.Type)
	if err != nil {
		return nil, problem(a.file, a.Line, err.Error())
	}
	walk := &b.unchecked
	if b.isChecked(c) {
		walk = &b.checked
		if misfit := initialMisfit(t, c); misfit != nil {
			problems = problem(a.file, a.Line, misfit.In("the initial value"))
		}
	}
	for _, named := range walk.Names(a.Type) {
		for _, p := range b.declared.Ignored[named.String()] {
			problems = problem(moduleFile(b.main, p.Module), p.Line, p.Message)
		}
	}
	return t, problems
}

// initialMisfit returns why the initial value of a state.value lacks its type, or nil.
func initialMisfit(t *rowtype.Type, c script.Collection) (misfit *rowtype.Misfit) {
	if r := value.NewReader(c.Initial); r.More() {
		_, misfit = t.Check(&r, int(lua.DefaultLimits().Steps))
	}
	return misfit
}
