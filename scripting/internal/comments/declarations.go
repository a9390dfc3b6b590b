package comments

import (
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// maxInherited is the number of a parent's ignored lines that are reported for its child.
const maxInherited = 8

var (
	declared = quote.Pattern(
		`^---\s*@(class|alias)\s+(?:\([\w, ]*\)\s*)?([A-Za-z_]\w*(?:\.\w+)*)\s*(.*)`)
	field       = quote.Pattern(`^---\s*@field\s+(.*)`)
	scope       = quote.Pattern(`^(?:public|protected|private|package)\s+(\S+\s+[^\s#].*)`)
	alternative = quote.Pattern(`^---\s*\|[>+]?\s*(?:'("[^"']*")'|(.*))`)
)

// Declarations are the classes and aliases in all files of a script.
type Declarations struct {
	Names *valuetype.Names

	// Ignored has the lines that are ignored, by the name of their class or alias.
	Ignored map[string][]ModuleProblem

	byName map[string]*declaration
}

// ModuleProblem is a Problem in a module, or in the script itself if Module is empty.
type ModuleProblem struct {
	Module string
	Problem
}

// declaration is a class or an alias as it is written.
type declaration struct {
	name, module       string
	isClass            bool
	head               part   // what follows the name
	parts              []part // fields or alternatives
	isBegun, isDefined bool
}

// part is the end of a line.
type part struct {
	line int
	text string
}

// Declare reads the classes and aliases of a script. Each may use all others, in any order.
func Declare(files []bundle.File) *Declarations {
	return DeclareIn(&lua.Rules{EnforcedTypes: true}, files)
}

// predeclared has the types of scripting/definitions that arguments can have, besides those of
// valuetype.Names.AddRowTypes.
const predeclared = "---@alias tidelock.Key string|integer\n---@class tidelock.Answer"

// DeclareIn is Declare for a version of the language.
func DeclareIn(rules *lua.Rules, files []bundle.File) *Declarations {
	names := &valuetype.Names{}
	names.AddRowTypes()
	if rules.EnforcedTypes {
		files = append([]bundle.File{{Text: []byte(predeclared)}}, files...)
	}
	return declareIn(names, files)
}

// DeclareWithoutRowTypes is Declare for the results of scripts without lua.Rules.RowTypes.
func DeclareWithoutRowTypes(files []bundle.File) *Declarations {
	return declareIn(&valuetype.Names{}, files)
}

func declareIn(names *valuetype.Names, files []bundle.File) *Declarations {
	ds := &Declarations{names, map[string][]ModuleProblem{}, map[string]*declaration{}}
	var all []*declaration
	for _, f := range files {
		all = append(all, ds.declare(f.Module, Split(f.Text))...)
	}
	for _, d := range all {
		ds.define(d)
	}
	errs := ds.Names.Close()
	for _, d := range all {
		ds.ignore(d, d.head, errs[d.name])
	}
	return ds
}

// declare finds the declarations of a file, and declares their names.
func (ds *Declarations) declare(module string, f File) (list []*declaration) {
	var d *declaration // the one that the current line may continue
	docStart := 0
	for i, line := range f {
		line = strings.TrimSpace(line)
		if !isComment(line) {
			d, docStart = nil, i+1
		} else if found := declared().FindStringSubmatch(line); found != nil {
			d = &declaration{name: found[2], module: module, isClass: found[1] == "class",
				head: part{i + 1, found[3]}}
			err := ds.Names.Declare(d.name, prose(f[docStart:i]))
			ds.ignore(d, d.head, err)
			if err == nil {
				ds.byName[d.name], list = d, append(list, d)
			}
			docStart = i + 1
		} else if text, ok := d.continuation(line); ok {
			d.parts, docStart = append(d.parts, part{i + 1, text}), i+1
		}
	}
	return list
}

// continuation returns the field or the alternative that a line adds to d, which may be nil.
func (d *declaration) continuation(line string) (text string, ok bool) {
	if d == nil {
		return "", false
	}
	pattern := alternative
	if d.isClass {
		pattern = field
	}
	found := pattern().FindStringSubmatch(line)
	if found == nil {
		return "", false
	}
	return strings.Join(found[1:], ""), true
}

func (ds *Declarations) define(d *declaration) {
	if d.isBegun {
		return
	}
	d.isBegun = true
	if d.isClass {
		ds.ignore(d, d.head, ds.Names.DefineClass(d.name, ds.parents(d), ds.fields(d)))
	} else {
		ds.defineAlias(d)
	}
	d.isDefined = true
}

// defineParent defines a type whose fields a class copies, and the names that it stands for.
func (ds *Declarations) defineParent(t *valuetype.Type) error {
	for range valuetype.MaxNamedParts {
		d := ds.byName[t.Shape().Name]
		if d == nil {
			break
		}
		ds.define(d)
		if !d.isDefined {
			return fmt.Errorf("%s inherits from itself", d.name)
		}
		t = t.Shape().Definition
	}
	return nil
}

// defineAlias leaves an alias undefined if it cannot read one of the alternatives.
func (ds *Declarations) defineAlias(d *declaration) {
	parts := d.parts
	if text := d.head.text; len(parts) == 0 || text != "" && text[0] != '#' {
		parts = append([]part{d.head}, parts...)
	}
	var alternatives []*valuetype.Type
	for _, p := range parts {
		t, _, err := ds.Names.Parse(p.text)
		ds.ignore(d, p, err)
		if err != nil {
			return
		}
		alternatives = append(alternatives, t)
	}
	ds.Names.DefineAlias(d.name, alternatives)
}

func (ds *Declarations) parents(d *declaration) (list []*valuetype.Type) {
	text, more := strings.CutPrefix(d.head.text, ":")
	for more {
		t, rest, err := ds.Names.Parse(text)
		if err == nil {
			err = ds.defineParent(t)
		}
		ds.ignore(d, d.head, err)
		if err != nil {
			break
		}
		ignored := ds.Ignored[t.Shape().Name] // d inherits the mistakes too
		ds.Ignored[d.name] = append(ds.Ignored[d.name], ignored[:min(len(ignored), maxInherited)]...)
		list = append(list, t)
		text, more = strings.CutPrefix(rest, ",")
	}
	return list
}

func (ds *Declarations) fields(d *declaration) (list []valuetype.Field) {
	for _, p := range d.parts {
		f, err := ds.Names.ParseField(p.text)
		if found := scope().FindStringSubmatch(p.text); err != nil && found != nil {
			f, err = ds.Names.ParseField(found[1]) // a field may also be called public
		}
		ds.ignore(d, p, err)
		if f.Type != nil {
			f.Doc = clip(strings.TrimLeft(f.Doc, "# \t"))
			list = append(list, f)
		}
	}
	return list
}

// ignore records an error, unless it is nil.
func (ds *Declarations) ignore(d *declaration, p part, err error) {
	if err != nil {
		problem := ModuleProblem{d.module, Problem{Line: p.line, Message: err.Error()}}
		ds.Ignored[d.name] = append(ds.Ignored[d.name], problem)
	}
}
