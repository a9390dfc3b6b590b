package valuetype

import (
	"encoding/json"
	"slices"
)

// Schema is a JSON Schema of draft 2020-12, as OpenAPI 3.1 has it.
type Schema = map[string]any

// ArgumentSchema returns the schema of an argument. It does not allow null for the argument itself,
// which the caller leaves out instead.
func (t *Type) ArgumentSchema() Schema { return new(schemaWriter).schema(t.withoutNil()) }

// ResultSchema returns the schema of a result, in which an empty table is always an array.
func (t *Type) ResultSchema() Schema { return (&schemaWriter{isResult: true}).schema(t) }

// schemaWriter writes out classes and aliases. One admits any value where it contains itself, and
// after MaxNamedParts parts.
type schemaWriter struct {
	isResult bool
	open     []*Type // the names that are being written
	parts    int
}

func (w *schemaWriter) schema(t *Type) Schema {
	switch w.parts++; {
	case t.is("any"), t.kind == named && (w.parts > MaxNamedParts || slices.Contains(w.open, t)):
		return Schema{}
	case t.kind == named:
		w.open = append(w.open, t)
		s := w.schema(t.parts[0])
		w.open = w.open[:len(w.open)-1]
		return s
	case t.kind == constant:
		return Schema{"const": json.RawMessage(t.name)}
	case t.is("nil"):
		return Schema{"type": "null"}
	case t.is("integer"):
		return Schema{"type": "integer", "format": "int64"}
	case t.is("number"):
		return Schema{"type": "number", "format": "double"}
	case t.is("table") || t.kind == dictionary && !t.parts[0].is("string"):
		return Schema{"anyOf": []Schema{{"type": "object"}, {"type": "array", "items": Schema{}}}}
	case t.kind == basic:
		return Schema{"type": t.name}
	case len(t.Literals()) == len(t.Resolved()):
		return Schema{"type": "string", "enum": t.Literals()}
	case t.kind == array:
		return Schema{"type": "array", "items": w.schema(t.parts[0])}
	case t.kind == tuple:
		return Schema{"type": "array", "items": Schema{}, "maxItems": len(t.parts)}
	case t.kind == union:
		var list []Schema
		for _, part := range t.parts {
			list = append(list, w.schema(part))
		}
		return Schema{"anyOf": list}
	}
	s := w.object(t)
	if w.isResult && s["required"] == nil {
		return Schema{"anyOf": []Schema{s, {"type": "array", "items": Schema{}, "maxItems": 0}}}
	}
	return s
}

// object returns the schema of a dictionary or a record.
func (w *schemaWriter) object(t *Type) Schema {
	if t.kind == dictionary {
		return Schema{"type": "object", "additionalProperties": w.schema(t.parts[1])}
	}
	properties, required := Schema{}, []string{}
	for i, name := range t.names {
		properties[name] = w.schema(t.parts[i].withoutNil())
		if !t.parts[i].IsOptional() {
			required = append(required, name)
		}
	}
	s := Schema{"type": "object", "properties": properties, "additionalProperties": false}
	if len(required) > 0 {
		s["required"] = required
	}
	return s
}

func (t *Type) withoutNil() *Type {
	rest := slices.DeleteFunc(slices.Clone(t.alternatives()), func(p *Type) bool {
		return p.is("nil")
	})
	switch len(rest) {
	case 0:
		return t
	case 1:
		return rest[0]
	}
	return &Type{kind: union, parts: rest}
}
