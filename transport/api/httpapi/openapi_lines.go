package httpapi

import "maps"

// manyCallsOperation returns the fields of the routes for sessions, batches and streams. OpenAPI
// 3.1 has no schema for a sequence of objects, so x-line has that of one line.
func manyCallsOperation(pattern string) object {
	text, number := object{"type": "string"}, object{"type": "integer", "format": "int64"}
	failure := object{"error": text, "message": text, "status": number, "retry_after_ms": number}
	switch pattern {
	case "POST /v1/sessions":
		flag := object{"type": "boolean"}
		return object{
			"summary": "Opens a session, in which the commands of batches are applied once.",
			"requestBody": object{
				"content": inJSON(objectSchema(object{"replaces": text, "ordered": flag}))},
			"responses": responses(objectSchema(object{
				"session": text, "idle_ms": number, "keep_ms": number, "window": number, "ordered": flag,
			}, "session", "idle_ms", "window")),
		}
	case "DELETE /v1/sessions/{session}":
		return object{"summary": "Closes a session, and drops its results."}
	case batchPattern, sharedPattern:
		answer := object{"call": number, "value": object{}, "index": number, "wait_ms": number,
			"waits": object{"type": "boolean"}, "unapplied_ms": number,
			"outcome": object{"enum": []string{refused, declined, applied, unknown}}}
		maps.Copy(answer, failure)
		if pattern == sharedPattern {
			operation := linesOperation("Carries out the batches of many users. A line with a token "+
				"begins a batch. The request has no Authorization header.",
				sharedLines, linesType, objectSchema(answer, "call"))
			operation["security"] = []object{{}}
			return operation
		}
		return linesOperation("Carries out the call on each line, and answers each on a line.",
			batchLines, linesType, objectSchema(answer, "call"))
	case "POST /v1/streams":
		event := object{"stream": number, "id": text, "value": object{}, "index": number,
			"from": number, "to": number,
			"event": object{"enum": []string{"alive", "lost", "refused", "end"}}}
		maps.Copy(event, failure)
		return linesOperation("Serves the followed query or the watch on each line in one stream.",
			streamLines, streamType, objectSchema(event, "stream"))
	}
	return nil
}

// linesOperation describes a route whose body has lines of some kinds.
func linesOperation(summary string, kinds []lineKind, answerType string, answer object) object {
	var schemas []object
	for _, k := range kinds {
		members := object{string(k): memberSchema(string(k))}
		for _, name := range lineMembers[k] {
			members[name] = memberSchema(name)
		}
		schemas = append(schemas, objectSchema(members, string(k)))
	}
	content := func(contentType string, line object) object {
		return object{contentType: object{"schema": object{"type": "string"}, "x-line": line}}
	}
	all := responses(nil)
	all["200"].(object)["content"] = content(answerType, answer)
	return object{
		"summary": summary, "responses": all,
		"requestBody": object{"required": true, "content": content(linesType, object{"oneOf": schemas})},
	}
}

func memberSchema(name string) object {
	switch name {
	case "args":
		return object{"type": []string{"array", "object"}}
	case "seq", "done", "after", "at_least":
		return object{"type": "integer", "format": "int64"}
	case "token":
		return object{"type": "string", "format": "password",
			"description": "The credentials for this stream, or for the batch that this line begins."}
	case "machine":
		return object{"type": "string", "description": "The machine of this line, in /v1/streams."}
	case "may_wait":
		return object{"type": "boolean"}
	}
	return object{"type": "string"}
}

func objectSchema(properties object, required ...string) object {
	schema := object{"type": "object", "properties": properties}
	if len(required) > 0 {
		schema["required"] = required
	}
	return schema
}
