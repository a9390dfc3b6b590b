package lint

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// maxFacts is the number of values of an expression that are told apart.
const maxFacts = 12

// kind says what is known of a value.
type kind uint8

const (
	unknownKind  kind = iota
	loadedKind        // a table, a function or an object that exists once the script has loaded
	textKind          // a string
	tableKind         // a table that a call makes or receives, or anything that is stored in one
	functionKind      // a function that a call makes
	caughtKind        // an error that pcall has caught
)

// fact is one of the values that an expression may have.
type fact struct {
	kind  kind
	value lua.Value // of loadedKind, and of textKind if the text is known
	shape *shape    // of tableKind
	catch *call     // of caughtKind

	// The literal of textKind, which may be nil, or the expression of functionKind, and its frame.
	node ast.Expr
	in   *frame

	// mayBeFiltered says that the script has tested the text, so it may not get here.
	mayBeFiltered bool

	// standsForTest says that this unknownKind is no value of its own: a test of the script, or a
	// limit of the flow, hides which of the others get here.
	standsForTest bool

	// isAnnotated says that a type stands for what is not known of this field, or of its table.
	isAnnotated bool
}

// facts has all values that an expression may have, except nil, booleans and numbers.
type facts []fact

// The facts of most expressions. They are never changed.
var (
	anything = facts{{}}
	anyText  = facts{{kind: textKind}}
	tested   = facts{{standsForTest: true}}
)

// factsOf describes a value of the loaded script.
func factsOf(v lua.Value) facts {
	switch v.Kind() {
	case lua.KindNil, lua.KindBool, lua.KindNumber:
		return nil
	case lua.KindString:
		return facts{{kind: textKind, value: v}}
	}
	return facts{{kind: loadedKind, value: v}}
}

func tableOf(s *shape) facts { return facts{{kind: tableKind, shape: s}} }

// part returns a field of the table.
func (f fact) part(s *shape) facts {
	return facts{{kind: tableKind, shape: s, isAnnotated: f.isAnnotated}}
}

// or returns the union.
func (a facts) or(b facts) facts {
	if len(a) == 0 {
		return b
	}
	for _, f := range b {
		if len(a) >= maxFacts {
			f = fact{}
		}
		if !slices.Contains(a, f) {
			a = append(slices.Clip(a), f)
		}
	}
	return a
}

// without leaves out the facts of a kind.
func (a facts) without(k kind) facts {
	if !a.has(k) {
		return a
	}
	return slices.DeleteFunc(slices.Clone(a), func(f fact) bool { return f.kind == k })
}

func (a facts) has(k kind) bool {
	return slices.ContainsFunc(a, func(f fact) bool { return f.kind == k })
}

// filtered marks the texts as mayBeFiltered.
func (a facts) filtered() facts {
	a = slices.Clone(a)
	for i := range a {
		a[i].mayBeFiltered = a[i].isLiteral()
	}
	return a
}

// names returns the texts that are known, and get here.
func (a facts) names() facts {
	return slices.DeleteFunc(slices.Clone(a),
		func(f fact) bool { return !f.isLiteral() || f.mayBeFiltered })
}

// isLiteral reports whether the value is a string whose text is known.
func (f fact) isLiteral() bool { return f.value.IsString() }
