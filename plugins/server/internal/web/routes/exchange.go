package routes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/webhook"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// maxMatches bounds how often a request is matched while pushes change the routes.
	maxMatches = 4
	// attemptTime is the time that must remain for submitting a request again.
	attemptTime = 100 * time.Millisecond
	// callCopies is how often the call of a request is in memory: with and without its stamp.
	callCopies = 2
)

// exchange serves one request at a time.
type exchange struct {
	server *Server
	sender api.Sender
	hold   core.Hold
	current
}

// current is the part of an exchange that belongs to one request.
type current struct {
	w       http.ResponseWriter
	request *http.Request
	machine *machine
	host    netip.Addr
	link    *link
	visitor *core.Credentials // the account of host
	account *core.Credentials // see chargeTo

	hasForwarded bool // see proxies.hostOf
	isCounted    bool // see countStream

	pattern   string  // of the last match; empty: none
	counts    *counts // of that route
	body      []byte
	hasBody   bool             // all of it was read
	isCharged bool             // it was counted against a rate
	hook      *webhook.Webhook // of the last match; nil: none
	verdict   verdict

	route *reserved.RouteSpec // of the last match, or the one that a preflight asks about; nil: none
}

// verdict is the result of Webhook.Verify. A request that is matched again keeps it, so that its
// failure counts once.
type verdict struct {
	by       *webhook.Webhook // nil: the request was not verified
	delivery string
	err      error
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := s.exchanges.Get().(*exchange)
	x.current = current{w: w, request: r, machine: s.machineOf(r.Host)}
	x.host, x.hasForwarded = s.proxies.hostOf(r)
	x.begin()
	response, f := x.serve()
	x.recordDelivery(&response, f)
	if f != nil {
		if f.reason != tooMany { // so that a host cannot make the node refuse without limit
			if over := x.charge(noWork); over != nil {
				f = over
			}
		}
		s.refusals[f.reason].Add(1)
		x.recordOverload(f)
		response = f.response()
	}
	x.log(response.Status, f)
	x.write(&response)
	x.hold.Release()
	x.link.requests.Add(-1)
	x.current = current{}
	s.exchanges.Put(x)
}

// serve matches the request, and does so again with a newer table if the machine has other routes,
// or if a table that is older than confirmTime refuses it. A request that is signed for another
// webhook needs a table that is no older than itself: a push may just have given the route to it.
func (x *exchange) serve() (reserved.RouteResponse, *refusal) {
	clock, since := x.server.node.Clock, core.Instant(math.MinInt64)
	arrived := clock.Now()
	recent := arrived - core.Instant(confirmTime)
	for range maxMatches {
		t, err := x.server.tableSince(x.context(), x.machine, since)
		if err != nil {
			return reserved.RouteResponse{}, notServed(err)
		}
		switch response, f := x.serveBy(t, t.asked >= recent); {
		case f != nil && errors.Is(f.cause, reserved.ErrRoutesChanged):
			since = t.asked + 1
		case f != nil && reasons[f.reason].isByTable && t.asked < recent:
			since = recent
		case f != nil && f.reason == unsigned && t.asked < arrived && x.isSignedForOther():
			since = arrived
		default:
			return response, f
		}
	}
	return reserved.RouteResponse{}, outdated()
}

// context returns the context for the calls to the machine, which have their own timeouts. net/http
// cancels that of a request when its client closes the sending side, as nc -N does. Such a client
// still reads the response, so only a query is given up.
func (x *exchange) context() context.Context {
	switch x.request.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return x.request.Context()
	}
	return context.Background()
}

// outdated returns the refusal of a request that was matched by an outdated table.
func outdated() *refusal { return notServed(reserved.ErrRoutesChanged) }

// serveBy serves the request by one table.
func (x *exchange) serveBy(t *table, isRecent bool) (none reserved.RouteResponse, f *refusal) {
	r, origins := x.request, &x.server.origins
	method, asked := r.Method, origins.preflight(r)
	if asked != "" {
		method = asked
	}
	m, allow, ok := t.Match(method, r.URL.EscapedPath())
	x.pattern, x.counts, x.hook, x.route = "", nil, nil, m.RouteSpec
	isMissing := t.service == nil && x.machine.name != core.DefaultMachine
	switch {
	case isMissing && !isRecent:
		return none, outdated()
	case isMissing: // it may yet be created or restored, and a sender may give up after a 404
		return none, notServed(core.ErrNoMachine)
	case !ok && allow == "":
		return none, refuse(notFound, "no such route")
	case !ok:
		return none, &refusal{reason: wrongMethod, message: "the route has other methods", allow: allow}
	case asked != "" && !isRecent: // no machine would notice that the table is outdated
		return none, outdated()
	case !isRecent && logsCredentials(m.RouteSpec):
		return none, outdated()
	case asked != "":
		return preflightResponse(r, asked, m.RouteSpec), x.charge(noWork)
	}
	x.pattern, x.counts = m.Pattern, t.counts[m.Pattern]
	if f := origins.checkWrite(r, m.RouteSpec); f != nil {
		return none, f
	}
	var delivery string
	if m.Webhook != "" {
		delivery, f = x.admitWebhook(m.RouteSpec)
	} else {
		f = x.admit(m.RouteSpec)
	}
	if f != nil {
		return none, f
	}
	return x.submit(t.service, &m, delivery)
}

// logsCredentials reports whether the entries of a route may have credentials. A push can hide
// them, and a leader that has not applied it yet would accept the old table.
func logsCredentials(route *reserved.RouteSpec) bool {
	return !route.IsQuery() && slices.ContainsFunc(route.Headers, func(name string) bool {
		return name == "cookie" || strings.HasSuffix(name, "authorization")
	})
}

// admit checks the rate of a request without a webhook, and then reads its body.
func (x *exchange) admit(route *reserved.RouteSpec) *refusal {
	if x.link.isExcess() {
		return noSlot()
	}
	x.chargeTo(x.server.visitors, x.visitor) // an earlier match may have had a webhook
	w := commandWork
	if route.IsQuery() {
		w = queryWork
	}
	if f := x.charge(w); f != nil {
		return f
	}
	return x.readBody(route.MaxBody())
}

// charge counts the request against the rates of its host and its work, unless it was counted.
func (x *exchange) charge(w work) *refusal {
	if x.isCharged {
		return nil
	}
	x.isCharged = true
	return overRate(x.server.limiter.admit(x.host, w))
}

// admitWebhook reads and verifies a request, and returns the id of its delivery. The rate of its
// host does not apply: others behind the same address could use that up.
func (x *exchange) admitWebhook(route *reserved.RouteSpec) (delivery string, _ *refusal) {
	hook := x.server.node.Webhooks[route.Webhook]
	if !hook.Serves(x.machine.name) {
		return "", refuse(noWebhook, "the node is not configured for this webhook")
	}
	x.hook = hook
	x.chargeUnverified()
	if f := x.readBody(route.MaxBody()); f != nil {
		return "", f
	}
	if x.verdict.by != hook {
		delivery, err := hook.Verify(x.request.Header, x.body)
		x.verdict = verdict{by: hook, delivery: delivery, err: err}
	}
	switch err := x.verdict.err; {
	case errors.Is(err, webhook.ErrNoID):
		return "", refuse(malformed, "%v", err)
	case err != nil:
		return "", refuse(unsigned, "%v", err)
	default:
		x.isCharged = true
		x.chargeVerified(route.Webhook)
		return x.verdict.delivery, overRate(x.server.limiter.admitWebhook(route.Webhook))
	}
}

// isSignedForOther reports whether another webhook of the machine would verify the request.
func (x *exchange) isSignedForOther() bool {
	for _, hook := range x.server.node.Webhooks {
		if hook != x.hook && hook.Serves(x.machine.name) && hook.Matches(x.request.Header, x.body) {
			return true
		}
	}
	return false
}

// recordDelivery tells the webhook of a request how it has ended. Of the refusals that are due to
// the state of the cluster, it counts only those for lack of room, which last until someone acts.
func (x *exchange) recordDelivery(r *reserved.RouteResponse, f *refusal) {
	d := webhook.Delivery{Machine: x.machine.name, Route: x.pattern, ID: x.verdict.delivery}
	switch status := r.Status; {
	case x.hook == nil:
	case x.verdict.by != x.hook:
		if f.reason == tooLarge {
			x.hook.RecordTooLarge(x.request.Header)
		}
	case f == nil && r.IsRepeated:
		x.hook.RecordRepeated(d, x.body)
	case f == nil && status < http.StatusMultipleChoices:
		x.hook.RecordApplied(d, x.body)
		x.hook.RecordResponse(status, "")
	case f == nil:
		x.hook.RecordResponse(status, fmt.Sprintf("status %d from %s of the machine %s", status,
			x.pattern, x.machine.name))
	case f.reason == malformed || f.reason == tooLarge || f.reason == tooMany:
		status = reasons[f.reason].status
		x.hook.RecordResponse(status, fmt.Sprintf("status %d: %s", status, f.message))
	case lacksRoom(f.cause):
		status = reasons[f.reason].status
		x.hook.RecordResponse(status, fmt.Sprintf("status %d: %s in the machine %s", status,
			api.OutcomeOf(f.cause).Name, x.machine.name))
	}
}

// submit sends the request to the machine.
func (x *exchange) submit(
	to core.Service, m *reserved.RouteMatch, delivery string,
) (none reserved.RouteResponse, _ *refusal) {
	size := len(x.body) + len(x.request.RequestURI)
	if err := x.hold.Take(callCopies*size, size); err != nil {
		return none, notServed(err)
	}
	r := core.Request{Group: core.DefaultGroup, Kind: core.RequestCommand, Claims: x.account.User}
	if m.IsQuery() {
		r.Kind, r.Level = core.RequestQuery, core.Linearizable
	}
	r.Data = m.Encode(reserved.RouteRequest{
		Query: x.request.URL.RawQuery, Body: x.body, Header: x.header, Delivery: delivery,
	})
	if x.request.Header[api.KeyName] != nil && m.TakesKeys() {
		if f := x.addKey(&r); f != nil {
			return none, f
		}
	}
	defer x.link.addWorking(-1)
	if !x.link.addWorking(1) {
		return none, noSlot()
	}
	reply, err := x.sender.Do(x.context(), to, r,
		api.Retry{NoLeader: true, Reserve: attemptTime, Timeout: api.DefaultTimeout})
	if lacksRoom(err) {
		return none, notServed(err)
	}
	if f := x.keyRefusal(err); f != nil {
		return none, f
	}
	switch response, err := reserved.DecodeResponse(reply.Result.Value, err); {
	case err == nil:
		return response, nil
	case errors.Is(err, reserved.ErrRoutesChanged), errors.Is(err, core.ErrNoMachine):
		return none, outdated()
	default:
		return none, refusalOf(err)
	}
}

// header returns a header for the script. It withholds signatures, because a command is in the log.
func (x *exchange) header(name string) string {
	if name == "content-type" { // most routes have no other, and this spelling needs no allocation
		name = "Content-Type"
	}
	switch name = http.CanonicalHeaderKey(name); {
	case name == "Authorization" && x.hook == nil: // even if a webhook has its signature there
	case slices.Contains(x.server.signatures, name):
		return ""
	case name == "Host":
		return x.request.Host
	case name == "Cookie":
		return strings.Join(x.request.Header[name], "; ")
	}
	return strings.Join(x.request.Header[name], ", ")
}

// log counts and logs a request by its pattern. A path may have a secret.
func (x *exchange) log(status int, f *refusal) {
	if x.counts != nil {
		x.counts.add(status)
	}
	if log := x.server.node.Log; f != nil && log.Enabled(x.request.Context(), slog.LevelDebug) {
		log.Debug("route refused", "machine", x.machine.name, "route", x.pattern, "from", x.host,
			"status", status, "reason", f.message, "err", f.cause)
	}
}

func (x *exchange) write(r *reserved.RouteResponse) {
	if x.countStream() != nil {
		r.Body = nil // of a refusal; the client could keep it waiting, but not the headers
	}
	h := x.w.Header()
	for _, pair := range r.Headers {
		h.Add(pair[0], pair[1])
	}
	x.stateKeyTime(h)
	x.server.origins.share(h, x.request, x.route)
	markOwnPage(h, x.request)
	if r.Status != http.StatusNoContent && r.Status != http.StatusNotModified {
		h["Content-Length"] = []string{strconv.Itoa(len(r.Body))}
	}
	if x.hold.Budget.IsShort() {
		_ = http.NewResponseController(x.w).SetWriteDeadline(hurried(len(r.Body)))
	}
	x.w.WriteHeader(r.Status)
	_, _ = x.w.Write(r.Body) // the client may have left
	if x.request.ProtoMajor > 1 && len(r.Body) > 0 {
		_ = http.NewResponseController(x.w).Flush() // or it would wait when it no longer counts
	}
}
