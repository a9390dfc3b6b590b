package core

import "strings"

// Describer is an optional interface of a StateMachine, and of a Service, that lists the commands
// and queries.
type Describer interface {
	// Describe describes the current machine. It may be called from any goroutine.
	Describe() Description
}

// Description lists the commands and queries of a machine.
type Description struct {
	Name      string
	Version   int
	Functions []Function // commands, then queries, each sorted by name

	Doc         string // what the machine is for
	ChecksTypes bool   // calls are refused unless their arguments have the annotated types

	Language  uint32 `json:",omitzero"` // the script's language version; zero: unknown
	Installed Index  `json:",omitzero"` // the entry that installed the script; zero: unknown

	Routes []Route `json:",omitzero"` // sorted by pattern

	// Named has the definitions of the classes and aliases in the types of Functions. Up to
	// version 12 of the language, it is nil unless tidelock.Time is among those of Function.Declared.
	Named map[string]string `json:",omitzero"`
}

// Route is a function of a script that answers requests on the port for routes.
type Route struct {
	Pattern string   // a method and a path, such as "GET /items/{id}"
	IsQuery bool     // the method is GET, HEAD or OPTIONS
	Webhook string   // the webhook whose signature the node checks; empty: none
	Headers []string // those that the function gets besides content-type
	File    string   // the source file that defines it
	Line    int      // zero: unknown
	Doc     string   // what it does
}

// Function is a command or a query.
type Function struct {
	Name       string
	IsQuery    bool
	Parameters []string // parameter names; nil: unknown
	IsVariadic bool     // it takes more arguments than it names
	File       string   // the source file that defines it
	Line       int      // zero: unknown

	Doc         string       // what it does
	Annotations []Annotation // one for each of Parameters, or none
	Result      Annotation

	// Declared has the enforced types that may have a tidelock.Time, by the names of their
	// parameters. It is empty unless Description.Named has that name.
	Declared map[string]string `json:",omitempty"`
}

// Annotation documents a parameter or a result. Each field may be empty.
type Annotation struct {
	Type    string // such as integer or string[]?; see scripting/value/valuetype
	Default string // JSON; the value used if the argument is missing
	Doc     string
}

// Annotation returns the annotation of parameter i, counted from zero, or an empty one.
func (f Function) Annotation(i int) Annotation {
	if i < 0 || i >= len(f.Annotations) {
		return Annotation{}
	}
	return f.Annotations[i]
}

// Signature returns the name and the parameters, as in buy(item: string, count: integer? = 1).
func (f Function) Signature() string {
	var list []string
	for i, text := range f.Parameters {
		a := f.Annotation(i)
		if a.Type != "" {
			text += ": " + a.Type
		}
		if a.Default != "" {
			text += " = " + a.Default
		}
		list = append(list, text)
	}
	if f.IsVariadic || f.Parameters == nil {
		list = append(list, "...")
	}
	return f.Name + "(" + strings.Join(list, ", ") + ")"
}

// Find returns the command or the query of this name.
func (d Description) Find(name string, isQuery bool) (Function, bool) {
	for _, f := range d.Functions {
		if f.Name == name && f.IsQuery == isQuery {
			return f, true
		}
	}
	return Function{}, false
}
