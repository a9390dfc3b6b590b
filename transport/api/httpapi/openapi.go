package httpapi

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"unicode"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// object is a JSON object.
type object = map[string]any

// openAPI describes the machine that runs now in OpenAPI 3.1. Under the name of a machine, it
// leaves out the routes of the cluster.
func (x *exchange) openAPI() error {
	d, err := api.Describe(x.request.Context(), x.machine.Service)
	if err != nil {
		return err
	}
	d.Name = cmp.Or(d.Name, "machine")
	paths, names := object{}, x.machine.NamesOf(d)
	for _, f := range d.Functions {
		kind := "commands"
		if f.IsQuery {
			kind = "queries"
		}
		paths[pathOn(x.named(), "/v1/"+kind+"/"+f.Name)] = pathOf(f, names, d.ChecksTypes)
	}
	for _, r := range table() {
		method, path, _ := strings.Cut(r.pattern, " ")
		short := shortOperation(d, method, path)
		if strings.Contains(path, "/{name}") || short == nil && formsOf(method, path) != nil {
			continue
		}
		if r.isOfMachine() {
			path = pathOn(x.named(), path)
		} else if x.named() != "" && path != "/v1/stream-cookie" {
			continue
		}
		path = strings.Replace(path, "...}", "}", 1)
		item, ok := paths[path].(object)
		if !ok {
			item = object{}
			paths[path] = item
		}
		operation := object{"responses": responses(nil)}
		if _, name, ok := strings.Cut(path, "{"); ok {
			operation["parameters"] = []object{{"name": strings.TrimSuffix(name, "}"), "in": "path",
				"required": true, "schema": object{"type": "string"}}}
		}
		maps.Copy(operation, short)
		maps.Copy(operation, accessOf(r.pattern))
		maps.Copy(operation, manyCallsOperation(r.pattern))
		maps.Copy(operation, evalOperation(r.pattern))
		maps.Copy(operation, provisionOperation(r.pattern))
		maps.Copy(operation, safetyOperation(r.pattern))
		item[strings.ToLower(method)] = operation
	}
	nameCollidingRoutes(paths)
	answer := answerSchema(object{"description": "what the function returned"})
	return x.sendJSON(http.StatusOK, withRoutes(d, object{
		"openapi":  "3.1.0",
		"info":     withDescription(object{"title": d.Name, "version": fmt.Sprint(d.Version)}, d.Doc),
		"paths":    withHistory(paths),
		"security": []object{{}, need("password"), need("token")}, // none while access control is off
		"components": object{
			"securitySchemes": securitySchemes(), "headers": historyHeaders(),
			"schemas": object{"answer": answer, "error": errorSchema()},
		},
	}))
}

func errorSchema() object {
	return objectSchema(object{
		"error":   object{"type": "string", "description": "for programs"},
		"message": object{"type": "string", "description": "for people"},
		"leader":  object{"type": "string"},
		"outcome": object{"const": "unknown",
			"description": "the command may or may not have been carried out"},
	}, "error")
}

// withRoutes adds the routes of a script to a document. They are no paths of it, because another
// port serves them.
func withRoutes(d core.Description, document object) object {
	if len(d.Routes) > 0 {
		document["x-routes"] = api.DescriptionOf(d).Routes
	}
	return document
}

// nameCollidingRoutes gives an operationId to each route that generators would name like a function
// of the machine. They name a route without one after its method and path, so GET /status and the
// query status would both become GetStatus. Other routes get none, so that their names stay.
func nameCollidingRoutes(paths object) {
	taken, unnamed := map[string]bool{}, map[string]object{}
	for path, item := range paths {
		for method, operation := range item.(object) {
			if id, ok := operation.(object)["operationId"].(string); ok {
				taken[strings.Join(wordsOf(id), "")] = true
			} else {
				unnamed[method+path] = operation.(object)
			}
		}
	}
	for route, operation := range unnamed {
		if words := wordsOf(route); taken[strings.Join(words, "")] {
			operation["operationId"] = "route_" + strings.Join(words, "_")
		}
	}
}

// wordsOf returns the runs of letters and digits in a name, in lower case.
func wordsOf(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
}

// securitySchemes describes the credentials.
func securitySchemes() object {
	return object{
		"password": object{"type": "http", "scheme": "basic"},
		"token": object{"type": "http", "scheme": "bearer",
			"description": "the token of a user, or the JSON Web Token of an end user"},
		"streamCookie": object{"type": "apiKey", "in": "cookie", "name": cookieName,
			"description": "from POST /v1/stream-cookie; only for streams, also of queries with ?follow"},
	}
}

func need(scheme string) object { return object{scheme: []string{}} }

// streamSecurity returns the credentials that a stream accepts.
func streamSecurity() []object {
	return []object{{}, need("password"), need("token"), need("streamCookie")}
}

// accessOf returns the fields of a route that takes other credentials than the rest.
func accessOf(pattern string) object {
	switch {
	case strings.HasPrefix(pattern, "GET /v1/watch"):
		return object{"security": streamSecurity()}
	case pattern == "GET /v1/identity":
		names := object{"type": "array", "items": object{"type": "string"}}
		return object{
			"summary":   "Names the claims of a JSON Web Token that make up its identity.",
			"responses": responses(objectSchema(object{"claims": names}, "claims")),
		}
	case pattern == "POST /v1/stream-cookie":
		return object{
			"summary":  "Turns the JSON Web Token of an end user into a cookie that streams accept.",
			"security": []object{need("token")},
			"responses": responses(object{"type": "object", "required": []string{"expires_ms"},
				"properties": object{"expires_ms": object{"type": "integer", "format": "int64"}}}),
		}
	case pattern == "DELETE /v1/stream-cookie":
		return object{"summary": "Removes the cookie.", "security": []object{{}}}
	}
	return nil
}

// responses describes the answer of an operation, whose schema may be nil, and its errors.
func responses(schema object) object {
	answer := object{"description": "the answer"}
	if schema != nil {
		answer["content"] = inJSON(schema)
	}
	return object{
		"200": answer, "default": object{"description": "an error", "content": inJSON(ref("error"))},
	}
}

func inJSON(schema object) object { return object{"application/json": object{"schema": schema}} }

func ref(schema string) object { return object{"$ref": "#/components/schemas/" + schema} }
