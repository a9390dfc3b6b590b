package language

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// routeForm shows a route with options in messages.
const routeForm = `{webhook = "stripe", headers = {"user-agent"}, run = function(request) ... end}`

// routes reads the field routes: {[pattern] = function, or a table like routeForm}.
func (d *definition) routes(v lua.Value) {
	t := v.Table()
	if t == nil {
		d.refuse(`routes is %s; it must be a table like {["GET /items/{id}"] = function}`, kindOf(v))
		return
	}
	if t.Count() > reserved.MaxRoutes {
		d.refuse("routes has %d fields, at most %d are allowed", t.Count(), reserved.MaxRoutes)
		return
	}
	var all []*reserved.RouteSpec
	byPattern := map[string]*reserved.RouteSpec{}
	d.s.routes = map[string]lua.Value{}
	for k, v := range t.All {
		r, o, err := readRoute(k, v, &d.s.Rules)
		if err != nil {
			d.refuse("routes[%q]: %v", shownValue(k), err)
			continue
		}
		all, byPattern[r.Pattern], d.s.routes[r.Pattern] = append(all, r), r, o.run
		if d.s.Rules.ExplicitRoutes {
			d.checkExplicit(r, &o)
		}
	}
	table, err := reserved.NewRouteTable(all)
	if err != nil {
		d.refuse("routes: %v", err)
		return
	}
	d.s.Routes = script.Routes{Table: table, ByPattern: byPattern, Webhooks: table.Webhooks()}
	if len(d.s.Routes.Webhooks) > 0 && len(d.s.Names()) > state.MaxCollections {
		d.refuse("routes: webhooks need a collection, and a script has at most %d", state.MaxCollections)
	}
}

// checkExplicit refuses a route that leaves open whether anybody may run it, or whether it gets
// cookies as they were sent. A webhook is not public: the node has verified its sender.
func (d *definition) checkExplicit(r *reserved.RouteSpec, o *routeOptions) {
	refuse := func(format string) {
		file, line := d.placeOfRoute(r.Pattern, o.run)
		d.problems = append(d.problems,
			&bundle.ScriptError{File: file, Line: line, Message: fmt.Sprintf(format, r.Pattern)})
	}
	hasAllow := !d.result.Table().Field("allow").IsNil()
	if hasAllow && r.Webhook == "" && !o.isPublic {
		refuse("allow does not guard routes, so anybody can run %s; say so with " +
			"{ public = true, run = ... }")
	}
	if _, isSet := o.digest["cookie"]; !isSet && slices.Contains(r.Headers, "cookie") {
		refuse("%s lists cookie; add digest = { cookie = true } to keep cookies out of the log, or " +
			"false if the function needs their text")
	}
}

// placeOfRoute returns the line of code that has a pattern as a key. Routes may share a function,
// so its place stands in only for a pattern that is computed.
func (d *definition) placeOfRoute(pattern string, run lua.Value) (file string, line int) {
	files, _ := bundle.Unbundle(d.s.suspicions.text) // it was compiled
	double, single := `"`+pattern+`"]`, `'`+pattern+`']`
	for i, f := range files {
		file = f.Module + ".lua"
		if i == 0 {
			file, _ = d.p.End()
		}
		for n, text := range strings.Split(script.Text(f.Text), "\n") {
			code, _, _ := strings.Cut(text, "--")
			if strings.Contains(code, double) || strings.Contains(code, single) {
				return file, n + 1
			}
		}
	}
	return lua.Declared(run)
}

// readRoute reads one field of routes.
func readRoute(
	k, v lua.Value, rules *lua.Rules,
) (r *reserved.RouteSpec, o routeOptions, err error) {
	if !k.IsString() {
		return nil, o, errors.New(`the key must be a pattern like "GET /items/{id}"`)
	}
	o.run = v
	if t := v.Table(); t != nil {
		if o, err = readRouteOptions(t, rules); err != nil {
			return nil, o, err
		}
	}
	if o.run.Kind() != lua.KindClosure {
		return nil, o, fmt.Errorf("got %s, want a function of the script, alone or as in %s",
			kindOf(o.run), routeForm)
	}
	pattern := strings.Clone(k.Text())
	if rules.HeaderDigests {
		r, err = reserved.NewDigestRouteSpec(pattern, o.webhook, o.headers, o.digest)
	} else {
		r, err = reserved.NewRouteSpec(pattern, o.webhook, o.headers)
	}
	return r, o, err
}

// routeOptions has the fields of routeForm.
type routeOptions struct {
	run      lua.Value
	webhook  string
	headers  []string
	digest   map[string]bool
	isPublic bool
}

func readRouteOptions(t *lua.Table, rules *lua.Rules) (o routeOptions, err error) {
	for k, v := range t.All {
		switch shownValue(k) {
		case "run":
			o.run = v
		case "webhook":
			if !v.IsString() || !script.IsName(v.Text()) {
				return o, fmt.Errorf("webhook must be letters, digits, _ or -, at most %d", state.MaxName)
			}
			o.webhook = strings.Clone(v.Text())
		case "headers":
			list, ok := stringsIn(v)
			if !ok {
				return o, errors.New(`headers must be a list of names, like {"user-agent"}`)
			}
			for _, name := range list {
				o.headers = append(o.headers, strings.Clone(name))
			}
		default:
			if err = o.readAdded(shownValue(k), v, rules); err != nil {
				return o, err
			}
		}
	}
	return o, nil
}

// readAdded reads a field that version 8 of the language lacks.
func (o *routeOptions) readAdded(name string, v lua.Value, rules *lua.Rules) (err error) {
	known := " and headers"
	switch {
	case name == "digest" && rules.HeaderDigests:
		o.digest, err = readDigest(v)
		return err
	case name == "public" && rules.ExplicitRoutes:
		if o.isPublic = v.Kind() == lua.KindBool && v.Truth(); !o.isPublic {
			return errors.New("public must be true; only a command or a query can be guarded")
		}
		return nil
	case rules.ExplicitRoutes:
		known = ", headers, digest and public"
	case rules.HeaderDigests:
		known = ", headers and digest"
	}
	return fmt.Errorf("it has a field '%s'; there are run, webhook%s", name, known)
}

var errDigest = errors.New("digest must have true or false by the names of headers, each once, " +
	"like {cookie = true}")

// readDigest reads the field digest of a route. It returns the names in lower case.
func readDigest(v lua.Value) (map[string]bool, error) {
	t, digest := v.Table(), map[string]bool{}
	if t == nil {
		return nil, errDigest
	}
	for k, v := range t.All {
		if !k.IsString() || !reserved.IsHeaderName(k.Text()) || v.Kind() != lua.KindBool {
			return nil, errDigest
		}
		digest[strings.ToLower(k.Text())] = v.Truth()
	}
	if len(digest) != t.Count() {
		return nil, errDigest
	}
	return digest, nil
}

// stringsIn returns the elements of a list of strings.
func stringsIn(v lua.Value) (list []string, ok bool) {
	t := v.Table()
	if t == nil {
		return nil, false
	}
	for i := range t.Count() {
		element := t.Index(i + 1)
		if !element.IsString() {
			return nil, false
		}
		list = append(list, element.Text())
	}
	return list, true
}
