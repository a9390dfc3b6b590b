package script

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Routes has the routes of a script. The zero value has none.
type Routes struct {
	Table     *reserved.RouteTable // nil: none
	ByPattern map[string]*reserved.RouteSpec
	Webhooks  []string
}

// Routed is a call of reserved.Route, without its request. The zero value is another call.
type Routed struct {
	*reserved.RouteSpec
	Delivery string // shares the memory of the call
}

// OpenRoute reads the arguments of reserved.Route, and makes c the call of the route's function:
// its name is the pattern, and its argument the request.
func (s *Script) OpenRoute(kind Kind, c *Call) (Routed, *core.Failure) {
	var texts [4]string
	for i := range texts {
		t, err := c.R.Next()
		if err != nil || t.Kind != value.String || c.Arguments != len(texts)+1 {
			return Routed{}, Failed(BadArguments, "@route takes four strings and a request").Failure
		}
		texts[i] = Text(t.Bytes)
	}
	pattern, webhook, table, delivery := texts[0], texts[1], texts[2], texts[3]
	r := s.Routes.ByPattern[pattern]
	switch {
	case r == nil || r.Webhook != webhook || table != s.Routes.Table.Hash():
		return Routed{}, RoutesChanged()
	case r.IsQuery() != (kind == Query):
		return Routed{}, Failed(BadArguments, "GET, HEAD and OPTIONS are queries, and other methods "+
			"are commands").Failure
	case (webhook == "") != (delivery == "") || len(delivery) > reserved.MaxDeliveryID:
		return Routed{}, Failed(BadArguments, fmt.Sprintf("a request has an id, of 1 to %d bytes, if "+
			"and only if its route has a webhook", reserved.MaxDeliveryID)).Failure
	}
	c.Name, c.Arguments = Raw(r.Pattern), 1
	return Routed{r, delivery}, nil
}

// RoutesChanged returns the failure of a request that was matched by another table.
func RoutesChanged() *core.Failure {
	return Failed(reserved.RoutesChanged, "the script has other routes now").Failure
}

// QueryRoute is QueryCall for the results of OpenRoute.
func (s *Script) QueryRoute(v *state.View, r Routed, c *Call) core.Result {
	s.Entry, s.Space, s.View, s.IsQuery = nil, nil, v, true
	s.Seed(0, false)
	if s.Counter != nil {
		s.Counter.Begin(stats.Query, r.Pattern)
	}
	s.probe = memoryProbe{}
	result := s.probe.judge(s.AnswerRoute(r, c))
	s.IsQuery = false
	if s.Counter != nil {
		s.Count(s.Used().Steps, result.Failure)
	}
	return result
}

// HasRoute reports whether the script has a route with a pattern.
func (s *Script) HasRoute(pattern string) bool { return s.Routes.ByPattern[pattern] != nil }

// AnswerRoute is Answer for the results of OpenRoute. It runs nothing for a delivery that is
// stored, and stores any other. After a failure the caller rolls that back with the other writes.
// With Rules.RetriedDeliveries, AnswerRoute does so itself if the sender is going to retry.
func (s *Script) AnswerRoute(r Routed, c *Call) core.Result {
	s.Reset()
	if r.Delivery == "" {
		return s.Invoke(Route, r.Pattern, c)
	}
	mark := s.Mark()
	if !s.Deliver(r) {
		return core.Result{Value: s.Nothing}
	}
	result := s.Invoke(Route, r.Pattern, c)
	if s.Rules.RetriedDeliveries && result.Failure == nil && statusOf(result.Value) >= 300 {
		s.Rollback(mark)
	}
	return result
}

// statusOf returns the status in a result of reserved.Route.
func statusOf(response []byte) float64 {
	r := value.NewReader(response)
	_, _ = r.Next() // the interpreter has encoded a list that begins with a number
	status, _ := r.Number()
	return status
}

// Deliver stores the id of a delivery, and reports whether it is new.
func (s *Script) Deliver(r Routed) bool {
	s.Take(deliverySteps, deliveryBytes) // no limit is lower
	d, id := s.deliveries(), deliveryID(r)
	if d.has(id) {
		return false
	}
	d.add(id)
	return true
}
