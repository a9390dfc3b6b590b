package rules

import (
	_ "embed" // for entrances.lua
	"fmt"
	"slices"
	"strings"
)

// Entrance is a way by which a request reaches a machine.
type Entrance string

// The entrances. The last four need a script that WithEntrance has extended.
const (
	Native   Entrance = "native"
	HTTP     Entrance = "HTTP"
	Batch    Entrance = "batch" // by HTTP, in a session and beside other calls or streams
	GRPC     Entrance = "gRPC"
	Redis    Entrance = "Redis"    // it reaches the one machine that the Redis API serves
	Pipeline Entrance = "pipeline" // within a batch, as the calls of a Redis pipeline are
	Route    Entrance = "route"
	Webhook  Entrance = "webhook" // for commands; queries use a route
	Timer    Entrance = "timer"   // a command sets a timer, which makes the call
	Answer   Entrance = "answer"  // a command calls the service EchoService, whose answer does
)

// EchoService is the service of the entrance Answer. It has to answer each call with status 200.
const EchoService = "echo"

var protocols = []Entrance{Native, HTTP, Batch, GRPC, Redis}

// Entrances returns all entrances.
func Entrances() []Entrance { return append(APIs(), Route, Webhook, Timer, Answer) }

// APIs returns the entrances that every machine has.
func APIs() []Entrance { return append(slices.Clone(protocols), Pipeline) }

// UsesRoutes reports whether requests arrive at the port for routes.
func (e Entrance) UsesRoutes() bool { return e == Route || e == Webhook }

// IsDeferred reports whether a command runs in a later entry than the one that its client submits.
func (e Entrance) IsDeferred() bool { return e == Timer || e == Answer }

// HostOf returns the host name under which the port for routes has to serve a machine.
func HostOf(machine string) string { return machine + ".test" }

//go:embed entrances.lua
var entrancesScript string

// WithEntrance returns a script whose functions can also be reached by an entrance.
func WithEntrance(script string, e Entrance) string {
	if !e.UsesRoutes() && !e.IsDeferred() {
		return script
	}
	return strings.Replace(entrancesScript, `{}, ""`,
		fmt.Sprintf("(function()\n%s\nend)(), %q", script, e), 1)
}

// entrances returns those that the clients use.
func (w *Workload) entrances() []Entrance {
	switch {
	case w.config.Entrance != "":
		return []Entrance{w.config.Entrance}
	case w.named() != "":
		return []Entrance{Native, HTTP, Batch, GRPC}
	}
	return protocols
}
