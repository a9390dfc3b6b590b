package httpapi

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// form is a function of the machine kv that a short route calls.
type form struct {
	kind       core.RequestKind
	name       string
	parameters []string
	isNew      bool // version 1 of the machine lacks it
}

// formsOf returns the functions that a short route can call, or nil for another route.
func formsOf(method, path string) []form {
	const command, query = core.RequestCommand, core.RequestQuery
	page := []string{"prefix", "from", "limit"}
	switch path {
	case "/set":
		return []form{
			{command, "put", []string{"key", "value"}, false},
			{command, "put_with", []string{"key", "value", "ttl_ms", "if_revision"}, true},
		}
	case "/get":
		return []form{{query, "get", []string{"key"}, false}, {query, "list", page, true}}
	case "/entry":
		return []form{{query, "entry", []string{"key"}, true}}
	case "/keys":
		return []form{{query, "list_keys", page, true}}
	case "/txn":
		return []form{{command, "txn", []string{"conditions", "writes"}, true}}
	case "/del":
		forms := []form{
			{command, "del", []string{"key"}, false},
			{command, "del_if", []string{"key", "if_revision"}, true},
		}
		if method == http.MethodPost || method == http.MethodDelete { // a link deletes no prefix
			forms = append(forms, form{command, "del_prefix", []string{"prefix"}, true})
		}
		return forms
	}
	return nil
}

// keyValue answers a short route. The names of the arguments choose the function.
func (x *exchange) keyValue() error {
	d, err := api.Describe(x.request.Context(), x.machine.Service)
	if err != nil {
		return err
	}
	if !api.IsKeyValue(d) {
		return problem(http.StatusNotFound, "no_route",
			"%s requires the machine kv, but %s runs; see GET %s", x.request.URL.Path, d.Name,
			pathOn(x.named(), "/openapi.json"))
	}
	a, err := x.arguments()
	if err != nil {
		return err
	}
	for i := range a.named {
		if err := x.readShort(&a.named[i], a.named); err != nil {
			return err
		}
	}
	forms := formsOf(x.request.Method, x.path)
	f := slices.MaxFunc(forms, func(f, g form) int { return f.takes(a.named) - g.takes(a.named) })
	data, err := a.encode(f.name, f.parameters)
	if err != nil {
		return err
	}
	err = x.answer(f.kind, data)
	if failure, ok := errors.AsType[*core.Failure](err); ok && f.isNew && reserved.NeedsNewerKV(err) {
		return &core.Failure{Code: failure.Code, Message: failure.Message +
			", which was added in version 2: run tidelock script push kv"}
	}
	return err
}

// takes returns how many of the arguments are parameters of the function.
func (f form) takes(named []byname.Argument) (n int) {
	for _, a := range named {
		if slices.Contains(f.parameters, a.Name) {
			n++
		}
	}
	return n
}

// readShort converts ttl, a duration, to ttl_ms. It refuses to delete by an empty prefix, which is
// more often a variable that was not set.
func (x *exchange) readShort(a *byname.Argument, all []byname.Argument) error {
	r := value.NewReader(a.Value)
	t, _ := r.Next() // the value has been checked
	switch path := x.path; {
	case path == "/set" && a.Name == "ttl":
		if slices.ContainsFunc(all, func(a byname.Argument) bool { return a.Name == "ttl_ms" }) {
			return api.Malformed("use either ttl or ttl_ms")
		}
		ttl, err := time.ParseDuration(string(t.Bytes))
		if err != nil || ttl < time.Millisecond {
			return api.Malformed(`ttl must be a duration from "1ms" on, such as "30s"`)
		}
		a.Name, a.Value = "ttl_ms", value.AppendNumber(nil, float64(ttl.Milliseconds()))
	case path == "/del" && a.Name == "prefix" && x.request.Method == http.MethodGet:
		return api.Malformed("use DELETE or POST to delete by a prefix")
	case path == "/del" && a.Name == "prefix" && t.Kind == value.String && len(t.Bytes) == 0:
		return api.Malformed("the prefix is empty; POST /v1/commands/del_prefix deletes all keys")
	}
	return nil
}

// shortOperation describes the arguments and answers of a short route in OpenAPI. It returns nil if
// the machine has none of its functions.
func shortOperation(d core.Description, method, path string) object {
	var summaries, names []string
	var parameters, bodies, results []object
	for _, form := range formsOf(method, path) {
		f, ok := d.Find(form.name, form.kind == core.RequestQuery)
		if d.Name != "kv" || !ok && form.isNew {
			continue
		}
		f.Name, f.Parameters = form.name, form.parameters
		f.Annotations = slices.Clone(f.Annotations[:min(len(f.Annotations), len(f.Parameters))])
		summaries, results = append(summaries, f.Signature()), append(results, resultSchema(f, nil))
		bodies = append(bodies, argumentsSchema(f, nil, true))
		for i, name := range f.Parameters {
			if !slices.Contains(names, name) {
				names = append(names, name)
				p := object{"name": name, "in": "query", "schema": object{"type": "string"}}
				parameters = append(parameters, withDescription(p, f.Annotation(i).Doc))
			}
		}
	}
	if summaries == nil {
		return nil
	}
	o := object{
		"summary": strings.Join(summaries, ", or "), "responses": responses(object{"anyOf": results}),
	}
	if method == http.MethodPost {
		o["requestBody"] = object{"content": inJSON(object{"anyOf": bodies})}
	} else {
		o["parameters"] = parameters
	}
	return o
}
