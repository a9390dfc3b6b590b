package valuetype

import "slices"

// Schema is a JSON Schema of draft 2020-12, as OpenAPI 3.1 has it.
type Schema = map[string]any

// ArgumentSchema returns the schema of an argument. It does not allow null for the argument itself,
// which the caller leaves out instead.
func (t *Type) ArgumentSchema() Schema { return t.withoutNil().schema(false) }

// ResultSchema returns the schema of a result, in which an empty table is always an array.
func (t *Type) ResultSchema() Schema { return t.schema(true) }

func (t *Type) schema(isResult bool) Schema {
	switch {
	case t.is("any"):
		return Schema{}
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
	case len(t.Literals()) == len(t.alternatives()):
		return Schema{"type": "string", "enum": t.Literals()}
	case t.kind == array:
		return Schema{"type": "array", "items": t.parts[0].schema(isResult)}
	case t.kind == tuple:
		return Schema{"type": "array", "items": Schema{}, "maxItems": len(t.parts)}
	case t.kind == union:
		var list []Schema
		for _, part := range t.parts {
			list = append(list, part.schema(isResult))
		}
		return Schema{"anyOf": list}
	}
	s := t.objectSchema(isResult)
	if isResult && s["required"] == nil {
		return Schema{"anyOf": []Schema{s, {"type": "array", "items": Schema{}, "maxItems": 0}}}
	}
	return s
}

// objectSchema returns the schema of a dictionary or a record.
func (t *Type) objectSchema(isResult bool) Schema {
	if t.kind == dictionary {
		return Schema{"type": "object", "additionalProperties": t.parts[1].schema(isResult)}
	}
	properties, required := Schema{}, []string{}
	for i, name := range t.names {
		properties[name] = t.parts[i].withoutNil().schema(isResult)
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
