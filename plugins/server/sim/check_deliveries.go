package sim

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The rules of deliveriesChecker.
const (
	ruleDeliveredOnce = "a delivery is applied once"
	ruleDeliveryKept  = "no delivery is lost"
	ruleRoutesCurrent = "a request runs only under the routes that have matched it"
)

// deliveryMS is how long a machine has to know a delivery.
const deliveryMS = 7 * 24 * 60 * 60 * 1000

// deliveriesChecker compares the results of the webhook of machines/routes.lua with a model. They
// are the results of the hosts, which appliedChecker holds to be equal on all, whatever snapshots
// and restarts they have met.
type deliveriesChecker struct {
	Bystander
	applied *appliedChecker
}

func newDeliveriesChecker(a *appliedChecker) Observer { return &deliveriesChecker{applied: a} }

// Checkpoint implements Observer.
func (c *deliveriesChecker) Checkpoint() {
	if w := c.applied.s.w; w.Options.hasRoutes() {
		m := deliveriesModel{w: w, expiry: map[string]int64{}}
		c.applied.replay(m.apply, func(*Operation) {})
	}
}

// deliveriesModel is what the machine of routesIn has to know.
type deliveriesModel struct {
	w       *World
	version int64            // of the running script
	count   int              // of the deliveries that were applied
	expiry  map[string]int64 // by id
}

func (m *deliveriesModel) apply(a *appliedEntry) {
	switch call := decodeCall(a.entry.Data, "", nil); call.name {
	case reserved.Install, reserved.Push, reserved.Rollback:
		if version := wholeNumber(fieldsOf(&a.result)["version"]); version != 0 {
			m.version = version
		}
	case reserved.Route:
		request, _ := call.arg(4).(map[string]any)
		m.deliver(a, call.text(3), request)
	}
}

func (m *deliveriesModel) deliver(a *appliedEntry, id string, request map[string]any) {
	var failure error
	if a.result.Failure != nil {
		failure = a.result.Failure
	}
	r, err := reserved.DecodeResponse(a.result.Value, failure)
	matched, _ := strconv.ParseInt(fmt.Sprint(request["body"]), 10, 64)
	isOutdated, now := (matched-m.version)%routeTables != 0, millisecondsOf(&a.entry)
	at := fmt.Sprintf("delivery %s at index %d", id, a.entry.Index)
	switch isKnown := m.expiry[id] > now; {
	case isOutdated != errors.Is(err, reserved.ErrRoutesChanged):
		m.w.Fail(ruleRoutesCurrent, "%s, for version %d under %d: got status %d and error %v", at,
			matched, m.version, r.Status, err)
	case isOutdated:
	case isKnown && !r.IsRepeated:
		m.w.Fail(ruleDeliveredOnce, "%s has run again, with status %d", at, r.Status)
	case isKnown:
	case r.IsRepeated:
		m.w.Fail(ruleDeliveryKept, "%s counts as repeated, but was never applied", at)
	case (request["path"] == "/hooks/ok") != (failure == nil):
		m.w.Fail(ruleDeliveryKept, "%s to %s has status %d", at, request["path"], r.Status)
	case failure == nil:
		if m.count, m.expiry[id] = m.count+1, now+deliveryMS; string(r.Body) != fmt.Sprint(m.count) {
			m.w.Fail(ruleDeliveredOnce, "%s: the machine has counted %s, want %d", at, r.Body, m.count)
		}
	}
}
