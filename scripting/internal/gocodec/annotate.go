package gocodec

import (
	"reflect"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// Annotation returns a Go type in the syntax of package valuetype. The fields of an argument are
// all optional. What the syntax cannot say becomes table or any.
func Annotation(t reflect.Type, isArgument bool) string {
	return valuetype.OrAny(annotate(t, isArgument, nil)).String()
}

// annotate is Annotation for a type within those of outer.
func annotate(t reflect.Type, isArgument bool, outer []reflect.Type) string {
	text := "any"
	inner := func(part reflect.Type) string { return annotate(part, isArgument, append(outer, t)) }
	switch l, k := layoutOf(t), t.Kind(); {
	case t == timeType:
		text = "integer"
	case l.hasEncoder || l.hasDecoder:
	case k == reflect.Bool:
		text = "boolean"
	case isInteger(t):
		text = "integer"
	case isFloat(t):
		text = "number"
	case k == reflect.String || isBytes(t):
		text = "string"
	case slices.Contains(outer, t) || l.isArray:
		text = "table"
	case k == reflect.Pointer:
		text = inner(t.Elem())
	case k == reflect.Slice || k == reflect.Array:
		text = orTable("(" + inner(t.Elem()) + ")[]")
	case k == reflect.Map:
		text = orTable("table<" + inner(t.Key()) + ", " + inner(t.Elem()) + ">")
	case k == reflect.Struct:
		var fields []string
		for _, f := range l.fields {
			if isArgument || f.omitsEmpty {
				f.name += "?"
			}
			fields = append(fields, f.name+": "+inner(f.typ))
		}
		text = orTable("{ " + strings.Join(fields, ", ") + " }")
	}
	if HasNil(t) {
		return valuetype.OrAny(text).OrNil().String()
	}
	return text
}

// orTable returns the type of a table if it is valid, and else table.
func orTable(text string) string {
	if _, rest, err := valuetype.Parse(text); err != nil || rest != "" {
		return "table"
	}
	return text
}
