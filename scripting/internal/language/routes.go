package language

import (
	"errors"
	"fmt"
	"strings"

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
		r, run, err := readRoute(k, v, d.s.Rules.HeaderDigests)
		if err != nil {
			d.refuse("routes[%q]: %v", shownValue(k), err)
			continue
		}
		all, byPattern[r.Pattern], d.s.routes[r.Pattern] = append(all, r), r, run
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

// readRoute reads one field of routes.
func readRoute(k, v lua.Value, hasDigests bool) (_ *reserved.RouteSpec, run lua.Value, err error) {
	if !k.IsString() {
		return nil, run, errors.New(`the key must be a pattern like "GET /items/{id}"`)
	}
	o := routeOptions{run: v}
	if t := v.Table(); t != nil {
		if o, err = readRouteOptions(t, hasDigests); err != nil {
			return nil, run, err
		}
	}
	if o.run.Kind() != lua.KindClosure {
		return nil, run, fmt.Errorf("got %s, want a function of the script, alone or as in %s",
			kindOf(o.run), routeForm)
	}
	pattern := strings.Clone(k.Text())
	if hasDigests {
		r, err := reserved.NewDigestRouteSpec(pattern, o.webhook, o.headers, o.digest)
		return r, o.run, err
	}
	r, err := reserved.NewRouteSpec(pattern, o.webhook, o.headers)
	return r, o.run, err
}

// routeOptions has the fields of routeForm.
type routeOptions struct {
	run     lua.Value
	webhook string
	headers []string
	digest  map[string]bool
}

func readRouteOptions(t *lua.Table, hasDigests bool) (o routeOptions, err error) {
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
			switch name := shownValue(k); {
			case !hasDigests:
				err = fmt.Errorf("it has a field '%s'; there are run, webhook and headers", name)
			case name != "digest":
				err = fmt.Errorf("it has a field '%s'; there are run, webhook, headers and digest", name)
			default:
				o.digest, err = readDigest(v)
			}
			if err != nil {
				return o, err
			}
		}
	}
	return o, nil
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
