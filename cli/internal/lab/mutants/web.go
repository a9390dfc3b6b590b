package main

const (
	httpAPI    = "transport/api/httpapi"
	issuerKeys = "plugins/server/internal/serving/issuer"
)

// web breaks what browsers and issuers rely on, and what end users and readers must not see.
var web = []Mutant{
	{
		Name: "end users see the events of @ topics", File: "scripting/internal/views/events.go",
		Old:   "if !v.hides(event.Topic) && !yield(event, size) {",
		New:   "if !yield(event, size) {",
		Parts: "web", Rule: "private",
	}, {
		Name: "any value of a claim opens every tenant's machine", File: "core/access/tenants.go",
		Old:  "slices.Contains(claims[claim], value)",
		New:  "len(claims[claim]) > 0",
		Test: "TestClaimOpensOnlyItsMachine", Package: "core/access",
	}, {
		Name: "a claim opens the machine default", File: "core/access/tenants.go",
		Old:  "hasSuffix && machine != core.DefaultMachine &&",
		New:  "hasSuffix &&",
		Test: "TestClaimOpensOnlyItsMachine", Package: "core/access",
	}, {
		Name: "a key returns the result of another tenant", File: "core/session/keys.go",
		Old: "k.claims.conflictsWith(from.claims)", New: "false",
		Test: "TestResultIsReturnedOnlyForItsClaims", Package: "core/session",
	}, {
		Name: "a session returns the result of another tenant", File: "core/session/machine.go",
		Old: "s.replies[i].claims.conflictsWith(from.claims)", New: "false",
		Test: "TestResultIsReturnedOnlyForItsClaims", Package: "core/session",
	}, {
		Name:  "the status has the error of a service",
		File:  "plugins/server/internal/web/outbox/service.go",
		Old:   "errors.New(neterr.Reason(err))",
		New:   "errors.New(neterr.Reason(err) + err.Error())",
		Parts: "web", Rule: "private",
	}, {
		Name: "a script gets the address in an error page",
		File: "plugins/server/internal/web/outbox/service.go",
		Old:  "body = clean.redact(body)",
		New:  "_ = clean.redact(body)",
		Test: "TestOnlyASuccessMayQuoteTheAddress", Package: "plugins/server/internal/web/outbox",
	}, {
		Name: "an EventSource gets 503", File: httpAPI + "/eventsource.go",
		Old:   "status >= http.StatusInternalServerError",
		New:   "status == http.StatusInternalServerError",
		Parts: "web", Rule: "browsers",
	}, {
		Name: "an EventSource ends with a query that fails now", File: httpAPI + "/stream.go",
		Old:   " && !x.outlasts(a.Failure):",
		New:   ":",
		Parts: "web", Rule: "browsers",
	}, {
		Name: "a preflight refuses the header of a trace", File: httpAPI + "/headers.go",
		Old:  "{api.TraceName, pageSends},",
		New:  "",
		Test: "TestPagesMayUseEveryHeaderOfTheAPI", Package: httpAPI,
	}, {
		Name: "an issuer has 3 s for its keys", File: issuerKeys + "/fetch.go",
		Old:  "fetchTime = 30 * time.Second",
		New:  "fetchTime = 3 * time.Second",
		Test: "TestSlowIssuerHasTimeAndDelaysNoTokenForLong", Package: issuerKeys,
	}, {
		Name: "a wrong signature under a known key id causes no fetch", File: issuerKeys + "/keys.go",
		Old:  "if !i.isWanted && (i.next == 0 ||",
		New:  "if !i.isWanted && (among == nil || !among.has(keyID)) && (i.next == 0 ||",
		Test: "TestKeyThatIsReplacedUnderItsIDIsFetched", Package: issuerKeys,
	}, {
		Name: "tokens cause a fetch of the keys each second", File: issuerKeys + "/keys.go",
		Old:  "now+core.Instant(retryTime)",
		New:  "now+core.Instant(firstRetry)",
		Test: "TestUnknownKeysAreFetchedAtMostEvery30Seconds", Package: issuerKeys,
	}, {
		Name: "a token is refused finally by keys that are older", File: issuerKeys + "/keys.go",
		Old:  "among.number > i.doubted[hash]",
		New:  "among.number >= i.doubted[hash]",
		Test: "TestRefusalIsFinalOnlyAfterAFetch", Package: issuerKeys,
	}, {
		Name: "why overlooks a node without keys", File: "transport/api/diagnose/issuers.go",
		Old:  "if k.Usable == 0 && (",
		New:  "if k.Usable < 0 && (",
		Test: "TestNodeWithoutFreshKeysIsNamed", Package: "transport/api/diagnose",
	},
}
