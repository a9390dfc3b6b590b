package scripting

import (
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Only a whole command or query can be @route. Within a batch, @wait, @follow or a timer, it is a
// name that the script lacks.

// admitRoute refuses a command @route with another table than that of a script. The machine would
// refuse it too, but its entry may have a header in clear that the script no longer lists, or lists
// as a digest.
func admitRoute(i *installed.Script, data []byte) *core.Failure {
	name, a, _ := reserved(data)
	if name != names.Route {
		return nil
	}
	a.next(value.String) // the pattern
	a.next(value.String) // the webhook
	table := a.next(value.String).Bytes
	if !a.IsValid() || i != nil && i.Routes != nil && string(table) == i.Routes.Hash() {
		return nil
	}
	return script.RoutesChanged()
}

// route executes the command @route.
func (m *Machine) route(e *core.Entry, a *arguments) (core.Result, error) {
	routed, f := m.writer.OpenRoute(script.Command, a.Call())
	if f != nil {
		return core.Result{Failure: f}, nil
	}
	user := m.user
	m.user, m.wrapped = "", opened{Call: *a.Call(), data: e.Data, route: routed}
	m.effects.ChargeRoute(access.AccountOf("", m.claims))
	result := m.execute(e, &m.wrapped, 0)
	m.effects.EndCharge()
	m.user, m.wrapped = user, opened{}
	return result, nil
}

// route answers the query @route.
func (v *view) route(a *arguments) core.Result {
	if err := v.acquire(); err != nil {
		return script.Failed(Error, err.Error())
	}
	v.s.Clock, v.s.Request = queryClock(&v.last, v.wall, 0), v.request
	result := queryRoute(v.s, v.v, a.Call())
	v.steps = v.s.Used().Steps
	return result
}

// queryRoute runs the query @route in an interpreter.
func queryRoute(s *script.Script, v *state.View, c *script.Call) core.Result {
	routed, f := s.OpenRoute(script.Query, c)
	if f != nil {
		s.Reset()
		return core.Result{Failure: f}
	}
	return s.QueryRoute(v, routed, c)
}

// listRoutes answers the query @routes.
func (v *view) listRoutes(a *arguments) core.Result {
	if f := a.end(); f != nil {
		return core.Result{Failure: f}
	}
	if v.installed.Routes == nil {
		return core.Result{Value: value.AppendArray(nil, 0)}
	}
	return core.Result{Value: v.installed.Routes.Encoded()}
}

// addRouteChanges adds routes_added and routes_removed to the report of a plan, unless they are
// empty. A route whose webhook changes is in both.
func addRouteChanges(report map[string]any, old, next *script.Script) {
	add := func(field string, in, notIn script.Routes) {
		for _, pattern := range slices.Sorted(maps.Keys(in.ByPattern)) {
			webhook := in.ByPattern[pattern].Webhook
			if other := notIn.ByPattern[pattern]; other != nil && other.Webhook == webhook {
				continue
			}
			if webhook != "" {
				pattern += " (webhook " + webhook + ")"
			}
			list, _ := report[field].([]any)
			report[field] = append(list, pattern)
		}
	}
	add("routes_added", next.Routes, old.Routes)
	add("routes_removed", old.Routes, next.Routes)
}
