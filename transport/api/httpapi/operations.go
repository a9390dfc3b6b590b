package httpapi

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// pathOf describes a command or query of the machine in OpenAPI. Its types may use names.
func pathOf(f core.Function, names *valuetype.Names, checksTypes bool) object {
	post := operationOf("call_", f, names)
	if f.IsQuery {
		post = operationOf("query_", f, names) // a command may have the same name
	}
	post["requestBody"] = object{"content": inJSON(argumentsSchema(f, names, false))}
	post["x-parameters"] = append([]string{}, f.Parameters...) // properties have no order
	post["x-variadic"] = f.IsVariadic || f.Parameters == nil
	if !f.IsQuery {
		return object{"post": post}
	}
	get, parameters := operationOf("get_", f, names), []object{}
	for i, name := range f.Parameters {
		a := f.Annotation(i)
		p := object{"name": name, "in": "query", "required": !names.OrAny(a.Type).IsOptional()}
		switch schema := parameterSchema(a, names); {
		case !checksTypes || schema["type"] == nil:
			p["schema"] = object{"type": "string"}
		case schema["type"] == "array" || schema["type"] == "object":
			p["content"] = inJSON(schema)
		default:
			p["schema"] = schema
		}
		parameters = append(parameters, withDescription(p, a.Doc))
	}
	get["parameters"], get["security"] = parameters, streamSecurity() // the cookie, for ?follow
	return object{"post": post, "get": get}
}

// resultSchema returns the schema of the answer to a call.
func resultSchema(f core.Function, names *valuetype.Names) object {
	if f.Result.Type == "" {
		return ref("answer")
	}
	return answerSchema(withDescription(names.OrAny(f.Result.Type).ResultSchema(), f.Result.Doc))
}

func operationOf(prefix string, f core.Function, names *valuetype.Names) object {
	answer := resultSchema(f, names)
	o := object{
		"operationId": prefix + f.Name, "summary": f.Signature(), "responses": responses(answer),
	}
	if f.Doc == "" && f.Line > 0 {
		f.Doc = fmt.Sprintf("%s, line %d", f.File, f.Line)
	}
	return withDescription(o, f.Doc)
}

// answerSchema returns the schema of an answer with such a value.
func answerSchema(value object) object {
	return object{"type": "object", "required": []string{"value", "index"}, "properties": object{
		"value": value,
		"index": object{"type": "integer", "format": "int64", "description": "the index in the log"},
	}}
}

// argumentsSchema returns the schema of the body of a call. If all parameters have types, it leaves
// out the form of an array, so that generators make a plain structure of it. A short route also
// takes ttl for ttl_ms.
func argumentsSchema(f core.Function, names *valuetype.Names, isShort bool) object {
	isFixed := f.Parameters != nil && !f.IsVariadic
	properties, required, isTyped := object{}, []string{}, isFixed
	for i, name := range f.Parameters {
		a := f.Annotation(i)
		properties[name], isTyped = parameterSchema(a, names), isTyped && a.Type != ""
		if !names.OrAny(a.Type).IsOptional() {
			required = append(required, name)
		}
	}
	named := object{"type": "object", "properties": properties, "additionalProperties": false}
	if len(required) > 0 {
		named["required"] = required
	}
	if isTyped {
		if isShort && slices.Contains(f.Parameters, "ttl_ms") {
			properties["ttl"] = object{"type": "string", "description": "ttl_ms as a duration: 30s"}
		}
		return named
	}
	list := object{"type": "array", "items": object{}}
	if isFixed {
		list["maxItems"] = len(f.Parameters)
	}
	return object{"oneOf": []object{named, list}}
}

func parameterSchema(a core.Annotation, names *valuetype.Names) object {
	t := names.OrAny(a.Type)
	schema := t.ArgumentSchema()
	if data, err := jsonvalue.Parse(nil, []byte(a.Default)); err == nil && t.Accepts(data) {
		schema["default"] = json.RawMessage(a.Default)
	}
	return withDescription(schema, a.Doc)
}

func withDescription(o object, text string) object {
	if text != "" {
		o["description"] = text
	}
	return o
}
