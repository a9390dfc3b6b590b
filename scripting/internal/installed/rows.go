package installed

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// BindRowTypes sets RowTypes of a script that has loaded with a main file of that name. It returns
// warnings about the annotations that it ignores, and an error if a checked map has no usable type.
func BindRowTypes(s *script.Script, file string, text []byte) ([]*bundle.ScriptError, error) {
	b := rowBinder{main: file}
	if comments.MayHaveRowTypes(text) {
		sources, _ := bundle.Unbundle(text) // it was loaded
		b.read(sources)
		s.RowTypes = make([]*rowtype.Type, len(s.Collections))
	}
	var warnings, refusals []*bundle.ScriptError
	earlier := map[string]int{} // the collections that each line has declared
	for number, c := range s.Collections {
		t, problems := b.typeOf(c, earlier[c.Place])
		earlier[c.Place]++
		if t != nil {
			s.RowTypes[number] = t
		}
		for _, p := range problems {
			if c.IsChecked {
				p.Message = fmt.Sprintf("the rows of '%s' cannot be checked: %s", c.Name, p.Message)
				refusals = append(refusals, p)
			} else {
				warnings = append(warnings, bundle.Warn("ignored-annotation", p.File, p.Line,
					"the annotation is ignored: "+p.Message))
			}
		}
	}
	return warnings, bundle.Join(refusals)
}

// rowBinder finds the annotation of each collection.
type rowBinder struct {
	main        string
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
	b.declared = comments.Declare(sources)
	for _, source := range sources {
		for _, r := range b.declared.RowTypes(source.Text) {
			b.annotations = append(b.annotations, rowAnnotation{r, b.fileOf(source.Module)})
		}
	}
}

func (b *rowBinder) fileOf(module string) string {
	if module == "" {
		return b.main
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
	if c.IsChecked {
		walk = &b.checked
	}
	for _, named := range walk.Names(a.Type) {
		for _, p := range b.declared.Ignored[named.String()] {
			problems = problem(b.fileOf(p.Module), p.Line, p.Message)
		}
	}
	return t, problems
}
