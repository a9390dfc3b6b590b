package api

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// Rule says what a client must be allowed to do to use a route. Package core/access has the roles
// for each action.
type Rule struct {
	Action core.Action // zero: a public route; if it has no name, the request supplies it
	// IsDeferred means that the route answers only from requests, or from calls of a core.Guard, which
	// the node authorizes itself. Other routes are authorized before their handler runs.
	IsDeferred bool
}

func operation(name string) Rule      { return Rule{Action: access.Operation(name)} }
func deferred(kind, name string) Rule { return Rule{core.Action{Kind: kind, Name: name}, true} }

// Rules has every route of every API: the patterns of HTTP, the methods of gRPC, groups of Redis
// commands, and the operations of the native protocol. A route that is missing is refused, and
// fails the tests of its API. A route under /v1/machines/NAME has the rule of the one without that.
var Rules = map[string]Rule{
	"POST /v1/commands/{name}":       deferred(access.Command, ""),
	"GET /v1/queries/{name}":         deferred(access.Query, ""),
	"POST /v1/queries/{name}":        deferred(access.Query, ""),
	"POST /v1/batch":                 deferred(access.Command, ""),
	"POST /v1/batches":               deferred(access.Command, ""),
	"POST /v1/sessions":              deferred(access.Cluster, access.Session),
	"DELETE /v1/sessions/{session}":  deferred(access.Cluster, access.Session),
	"POST /v1/streams":               operation(access.Describe), // and that of each stream
	"GET /v1/watch":                  deferred(access.Topic, ""),
	"GET /v1/watch/{topic...}":       deferred(access.Topic, ""),
	"GET /v1/watch-keys/{prefix...}": deferred(access.Keys, ""),
	"GET /v1/identity":               deferred(access.Cluster, access.Describe),
	"POST /v1/stream-cookie":         operation(access.Describe),
	"DELETE /v1/stream-cookie":       {},
	"GET /v1/state":                  deferred(access.Cluster, "state"),
	"GET /v1/state/{collection}":     deferred(access.Cluster, "state"),
	"POST /v1/eval":                  deferred(access.Cluster, "state"),
	"GET /v1/script":                 deferred(access.Cluster, "source"),
	"GET /v1/script/stats":           deferred(access.Cluster, "status"),
	"GET /v1/script/logs":            deferred(access.Cluster, "script"),
	"GET /v1/timers":                 deferred(access.Cluster, "state"),
	"GET /v1/machines":               deferred(access.Cluster, "status"),
	"GET /v1/users":                  deferred(access.Cluster, "access"),
	"GET /v1/metrics/recent":         operation("status"),
	"GET /v1/cluster/status":         deferred(access.Cluster, "status"),
	"GET /v1/cluster/members":        deferred(access.Cluster, "status"),
	"GET /v1/cluster/nodes":          deferred(access.Cluster, "status"),
	"GET /v1/cluster/why":            deferred(access.Cluster, "status"),
	"GET /v1/cluster/health":         deferred(access.Cluster, "health"),
	"POST /v1/cluster/change":        deferred(access.Cluster, "change"),
	"POST /v1/cluster/transfer":      deferred(access.Cluster, "transfer"),
	"POST /v1/cluster/resync":        operation("resync"),
	"POST /v1/cluster/upgrade":       deferred(access.Cluster, "change"),
	"POST /v1/cluster/set-machine":   deferred(access.Cluster, "machines"),
	"POST /set":                      deferred(access.Command, "put"),
	"GET /get":                       deferred(access.Query, "get"),
	"GET /del":                       deferred(access.Command, "del"),
	"POST /del":                      deferred(access.Command, "del"),
	"DELETE /del":                    deferred(access.Command, "del"),
	"GET /entry":                     deferred(access.Query, "entry"),
	"GET /keys":                      deferred(access.Query, "list_keys"),
	"POST /txn":                      deferred(access.Command, "txn"),
	"GET /status":                    deferred(access.Cluster, "status"),
	"GET /openapi.json":              operation(access.Describe),
	"GET /metrics":                   operation("status"),
	"GET /v1/debug/log":              operation("debug"),
	"GET /v1/debug/config":           operation("debug"),
	"GET /v1/debug/pprof/{profile}":  operation("debug"),
	"GET /livez":                     {},
	"GET /readyz":                    {},
	"GET /safez":                     {},
	"GET /ui":                        {},
	"GET /ui/{file...}":              {},

	"GET /v1/machines/{machine_name}":    deferred(access.Cluster, ""),
	"PUT /v1/machines/{machine_name}":    deferred(access.Cluster, ""),
	"DELETE /v1/machines/{machine_name}": deferred(access.Cluster, ""),

	"/tidelock.v1.Machine/Call":     deferred(access.Command, ""),
	"/tidelock.v1.Machine/Query":    deferred(access.Query, ""),
	"/tidelock.v1.Machine/Follow":   deferred(access.Query, ""),
	"/tidelock.v1.Machine/Watch":    deferred(access.Topic, ""),
	"/tidelock.v1.Machine/Status":   deferred(access.Cluster, "status"),
	"/tidelock.v1.Machine/Cluster":  deferred(access.Cluster, ""),
	"/tidelock.v1.Machine/Describe": deferred(access.Cluster, access.Describe),
	"/tidelock.v1.KeyValue/Put":     deferred(access.Command, "put"),
	"/tidelock.v1.KeyValue/Get":     deferred(access.Query, "get"),
	"/tidelock.v1.KeyValue/Delete":  deferred(access.Command, "del"),
	"/grpc.health.v1.Health/Check":  {},
	"/grpc.health.v1.Health/List":   {},
	"/grpc.health.v1.Health/Watch":  {},

	"/tidelock.v1.Servers/StartServer": operation("change"),
	"/tidelock.v1.Servers/StopServer":  operation("change"),

	"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo":      {},
	"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo": {},

	"redis login":      {},
	"redis connection": operation(access.Describe),
	"redis pubsub":     operation("status"),
	"redis server":     operation("debug"),
	"redis traffic":    operation("log"),
	"redis call":       deferred(access.Command, ""),
	"redis subscribe":  deferred(access.Topic, ""),

	"native command":  deferred(access.Command, ""),
	"native session":  deferred(access.Command, ""),
	"native keyed":    deferred(access.Command, ""),
	"native query":    deferred(access.Query, ""),
	"native status":   deferred(access.Cluster, "status"),
	"native probe":    deferred(access.Cluster, "health"),
	"native change":   deferred(access.Cluster, "change"),
	"native transfer": deferred(access.Cluster, "transfer"),
	"native resync":   deferred(access.Cluster, "resync"),
	"native admit":    deferred(access.Cluster, "admit"),
	"native backup":   deferred(access.Cluster, "backup"),
	"native log":      deferred(access.Cluster, "log"),
	"native access":   deferred(access.Cluster, ""),

	"native directory": deferred(access.Cluster, ""),
}

// Guarded calls the handler of a route if its rule lets the client of ctx use it. A nil guard
// allows everything.
func Guarded(ctx context.Context, g core.Guard, route string, handle func() error) error {
	rule, ok := Rules[route]
	if !ok {
		return fmt.Errorf("internal error: the route %s has no access rule", route)
	}
	if !rule.IsDeferred && rule.Action != (core.Action{}) {
		if err := Authorize(ctx, g, rule.Action); err != nil {
			return err
		}
	}
	err := handle()
	if err != nil && rule.IsDeferred && mayDescribe(OutcomeOf(err)) {
		if denied := Authorize(ctx, g, access.Operation(access.Describe)); denied != nil {
			return denied
		}
	}
	return err
}

// mayDescribe reports whether an API may give this outcome before it asks the node, with a message
// that names the functions of the machine or their parameters. Only users get to see it.
func mayDescribe(o Outcome) bool {
	return o.GRPC == invalidArgument || o.GRPC == notFound || o.GRPC == internal
}

// Authorize is g.Authorize within DefaultTimeout. A nil guard allows everything.
func Authorize(ctx context.Context, g core.Guard, a core.Action) error {
	if g == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	return asNoLeader(g.Authorize(ctx, a))
}

// Denial is Authorize, but returns nil unless the client is refused, or would be by a node that is
// not up to date. It lets a stream fail before it begins, although its queries are checked in any
// case.
func Denial(ctx context.Context, g core.Guard, a core.Action) error {
	if err := Authorize(ctx, g, a); core.IsDenied(err) || errors.Is(err, ErrNoLeader) {
		return err
	}
	return nil
}

// Action returns what a client must be allowed to do to watch the topic.
func (t Topic) Action() core.Action {
	if t.Keys {
		return core.Action{Kind: access.Keys, Name: t.Name}
	}
	return core.Action{Kind: access.Topic, Name: t.Name}
}
