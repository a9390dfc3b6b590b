package main

// applications are the mutants of indexes, conversions and calls to outside services.
var applications = []Mutant{
	{
		Name: "a build misses writes behind its cursor", File: "scripting/internal/state/space.go",
		Old: "if s.key(at) < o.sorted {", New: "if o.sorted == beyond {",
		Test: "TestBuildChangesNoOutcome", Package: behaviour,
	}, {
		Name: "an index sorts by its first field only", File: "scripting/internal/state/fields.go",
		Old:      "\t\tif more, ok := rankPlain(dst, scanField(val, name)); ok {",
		New:      "rest = \"\"\nif more, ok := rankPlain(dst, scanField(val, name)); ok {",
		Violates: "an index is sorted",
	}, {
		Name: "a row is renamed behind the cursor unconverted",
		File: "scripting/internal/language/rows.go",
		Old:  "val = s.current(f, number, script.Text(a), val)", New: "",
		Violates: "a script sees converted rows",
	}, {
		Name: "an answer leaves its call pending", File: "scripting/internal/deferred/answers.go",
		Old: "\to.box().Remove(&c)\n\to.Space.Commit()\n", New: "",
		Violates: "a call has one answer",
	}, {
		Name: "a restored cluster sends calls",
		File: "plugins/server/internal/web/outbox/caller.go",
		Old:  "(o.History != 0 || o.Made <= h.From)", New: "o.History != 0",
		Test:    "TestAnotherHistorySendsNothingUntilItIsResumed",
		Package: "plugins/server/internal/web/outbox",
	}, {
		Name: "a push does not finish a build", File: "scripting/internal/state/reorder.go",
		Old: "\t\t\tif sorts {",
		New: "\t\t\tif sorts && !slices.ContainsFunc(c.orders, func(o *collection) bool {\n" +
			"return o.by == name }) {",
		Violates: "an index is whole",
	}, {
		Name: "a push overlooks duplicates", File: "scripting/internal/takeover/refusals.go",
		Old: "\t\t\tcase 2:", New: "\t\t\tcase 3:",
		Violates: "an index is unique",
	}, {
		Name: "a conversion may change a converted row",
		File: "scripting/internal/language/convert.go",
		Old:  "if !s.isAlike(again, next) &&", New: "if false &&",
		Violates: "a row is converted once",
	}, {
		Name: "a retry by an operator changes the key", File: "scripting/internal/script/outbox.go",
		Old: "uint64(c.Time), uint64(c.Number)}", New: "uint64(c.Queued), uint64(c.Number)}",
		Violates: "a call has one key",
	}, {
		Name: "a command that fails leaves its calls", File: "scripting/internal/language/services.go",
		Old: "\tbox.Add(c)\n", New: "\tbox.Add(c)\n\ts.Space.Commit()\n",
		Violates: "only committed calls are sent",
	}, {
		Name: "a caller resumes the calls of another history",
		File: "plugins/server/internal/web/outbox/caller.go",
		Old:  "history.ID != 0 && !IsPaused(o, history) {", New: "history.ID != 0 {",
		Violates: "no call in another history",
	}, {
		Name: "a call is not sent again after an error",
		File: "plugins/server/internal/web/outbox/caller.go",
		Old:  "q.trouble)\n\tc.end(q, &again)", New: "q.trouble)\n\tc.end(q, nil)",
		Violates: "every call is answered",
	}, {
		Name: "deadlines: an attempt outlasts the deadline",
		File: "plugins/server/internal/web/outbox/caller.go",
		Old:  "request.Until = now + left", New: "request.Until = now + 2*left",
		Violates: "no attempt after the deadline",
	}, {
		Name: "deadlines: the caller ignores them",
		File: "plugins/server/internal/web/outbox/caller.go",
		Old:  "if call.Deadline != 0 {", New: "if false {",
		Violates: "no attempt after the deadline",
	}, {
		Name: "deadlines: a call times out early", File: "scripting/internal/deferred/deadlines.go",
		Old: "if deadline > e.Time/1e6 {", New: "if deadline > e.Time/1e6+1000 {",
		Violates: "no timeout before the deadline",
	}, {
		Name: "deadlines: a timeout is a success", File: "scripting/internal/deferred/deadlines.go",
		Old: "timeoutStatus = 408", New: "timeoutStatus = 204",
		Parts: "deadlines", Rule: "deadlines",
	}, {
		Name: "requests: allow is ignored", File: "plugins/server/internal/web/outbox/policy.go",
		Old: "if p.allowsAll {", New: "if true {",
		Violates: "only allowed requests are sent",
	}, {
		Name: "requests: a pause is ignored", File: "plugins/server/internal/web/outbox/caller.go",
		Old: "q.policy.gate.pause(r.Pause)", New: "",
		Violates: "a host keeps a pause",
	}, {
		Name: "requests: a service that is down gets every call",
		File: "plugins/server/internal/web/outbox/caller.go", Old: "q.outage.fail(r.Status)",
		New:   "",
		Parts: "backlog", Rule: "attempts",
	}, {
		Name: "requests: Retry-After does not delay a call",
		File: "plugins/server/internal/web/outbox/caller.go",
		Old:  "again.at = now + r.Delay", New: "",
		Parts: "backlog", Rule: "attempts",
	}, {
		Name: "requests: parallel is ignored", File: "plugins/server/internal/web/outbox/policy.go",
		Old: "limit: c.Parallel, ", New: "",
		Violates: "a host keeps to parallel",
	}, {
		Name: "requests: each machine has all of parallel",
		File: "plugins/server/internal/web/outbox/caller.go",
		Old:  "&turn{gate: &p.gate,", New: "&turn{gate: &gate{limit: p.gate.limit},",
		Test: "TestMachinesShareParallelAndPauses", Package: "plugins/server/internal/web/outbox",
	}, {
		Name: "keys: a receiver executes a key that it may have forgotten", File: "core/session/keys.go",
		Old: "h.Age.Refusal(e.Time); f != nil", New: "h.Age.Refusal(e.Time); false",
		Test: "TestNoCallIsExecutedTwiceUnderFaults", Package: "plugins/server/internal/web/outbox",
	}, {
		Name: "keys: the time in a queue does not count", File: "core/session/age.go",
		Old: "if a.Since != 0 {", New: "if false {",
		Test: "TestNoCallIsExecutedTwiceUnderFaults", Package: "plugins/server/internal/web/outbox",
	}, {
		Name: "keys: a new leader takes a call for unsent",
		File: "plugins/server/internal/web/outbox/keys.go",
		Old:  "if isOfTerm && c.isNewTerm ||", New: "if isOfTerm || c.isNewTerm ||",
		Test: "TestNoCallIsExecutedTwiceUnderFaults", Package: "plugins/server/internal/web/outbox",
	}, {
		Name: "requests: machines is ignored", File: "plugins/server/internal/web/outbox/runner.go",
		Old: " && s.Serves(r.name)", New: "",
		Test: "TestOtherMachinesLackAService", Package: "plugins/server/internal/web/outbox",
	}, {
		Name: "requests: the key lacks the path", File: "scripting/internal/script/outbox.go",
		Old: "part := range []string{r.Method, r.Path,", New: "part := range []string{r.Method,",
		Test: "TestKeyCoversEveryPartOfARequest", Package: behaviour,
	},
}
