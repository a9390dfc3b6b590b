package sim

import (
	"bytes"
	_ "embed" // for the machine
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

//go:embed machines/routes.lua
var routesLua []byte

// routesLanguage is the first version of the language with routes.
const routesLanguage = 8

// routeTables is the number of consecutive versions of the machine that have different routes.
const routeTables = 3

// routesIn returns a version of the machine with routes.
func routesIn(version int) scripting.Source {
	line := fmt.Appendf(nil, "version = %d\n", version)
	return scripting.Source{
		Name: "routes.lua", Text: bytes.Replace(routesLua, []byte("version = 1\n"), line, 1),
	}
}

// hasRoutes reports whether the machine is that of routesIn.
func (o *Options) hasRoutes() bool {
	return o.Script != nil && bytes.Equal(o.Script.Text, routesLua)
}

// routeKinds holds the operations on the machine of routesIn.
var routeKinds = []operationKind{
	{most: 60, always: true, make: func(_ *mix, c *Client) *Operation {
		rng := c.w.workload
		mode := []string{"ok", "ok", "ok", "fail", "crash", "invalid"}[rng.IntN(6)]
		id := rng.IntN(1 + len(c.w.History)/2) // most are sent several times, and some late
		return c.request("POST", "/hooks/"+mode, fmt.Sprint(id))
	}},
	{most: 10, make: func(_ *mix, c *Client) *Operation { return c.request("GET", "/count", "") }},
	{most: 4, always: true, make: changeRoutes},
}

// routesWorkload draws operations on the machine of routesIn.
func routesWorkload(w *World) func(c *Client) *Operation {
	return drawMix(w.workload, routeKinds).next
}

// request returns a request that a random host has matched, whose routes may be outdated. Its body
// is the version of that host's script.
func (c *Client) request(method, path, id string) *Operation {
	none := &Operation{Name: reserved.Routes, Query: true}
	h := c.w.Hosts[c.w.workload.IntN(len(c.w.Hosts))]
	if !h.Up() || !h.Machine.Ready() {
		return none
	}
	table, err := reserved.DecodeRoutes(h.Machine.Query(reserved.EncodeRoutes()).Value, nil)
	if err != nil {
		c.w.Fail("workload", "read the routes: %v", err)
		return none
	}
	m, _, ok := table.Match(method, path)
	if !ok {
		c.w.Fail("workload", "no route matches %s %s", method, path)
		return none
	}
	data := m.Encode(reserved.RouteRequest{Body: fmt.Append(nil, h.Machine.Version()), Delivery: id})
	return &Operation{Name: reserved.Route, Args: []any{path, id}, Data: data, Query: m.IsQuery()}
}

// changeRoutes returns a rollback, or a push. One push in three keeps the routes.
func changeRoutes(m *mix, c *Client) *Operation {
	running, ok := c.running()
	if !ok || c.w.workload.IntN(5) < 2 {
		return rollback(m, c)
	}
	next := routesIn(running.Version + 1 + c.w.workload.IntN(routeTables))
	if lua.RulesOf(running.Language).Migrations { // the push may skip versions
		next.Text = bytes.Replace(next.Text, []byte("routes = routes"),
			[]byte("routes = routes, migrations = {}"), 1)
	}
	data, err := scripting.EncodePushIn(next, running.Hash, running.Language)
	if err != nil {
		c.w.Fail("workload", "encode a push: %v", err)
	}
	return &Operation{Name: reserved.Push, Args: []any{running.Version}, Data: data}
}
