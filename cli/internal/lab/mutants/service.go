package main

// service breaks the answers to clients: forwarding, reads, leases and sessions.
var service = []Mutant{
	{
		Name: "a forwarded command that arrives twice is proposed twice", File: "core/engine/requests.go",
		Old: "case !g.duplicates.isNew(m):",
		New: "case !g.duplicates.isNew(m) && false:",
	}, {
		Name: "a caller receives the result of another command", File: "core/node/machine.go",
		Old: "result = m.results[commands]",
		New: "result = m.results[0]",
	}, {
		Name: "a forwarded command that times out is reported as refused",
		File: "core/engine/forwards.go",
		Old:  "reply := core.Reply{Err: core.ErrUnknownOutcome}",
		New:  "reply := core.Reply{Err: core.ErrBusy}",
	}, {
		Name: "a linearizable query does not wait until its index is applied",
		File: "core/engine/group.go",
		Old:  "if r.index > g.lastHandedOut {",
		New:  "if r.index > g.lastHandedOut && r.index == 0 {",
	}, {
		Name: "a lease never expires", File: "core/engine/freshness.go",
		Old:  "return now.since(g.fresh.leased) < c.leastTimeout(2*c.ClockDriftPPM)",
		New:  "return c.Tick > 0",
		Test: "TestLeasePauseSkew",
	}, {
		Name: "the time that the computer is suspended does not count for a lease",
		File: "core/engine/freshness.go",
		Old:  "return max(int64(m.now-earlier.now), m.wall-earlier.wall)",
		New:  "return int64(m.now-earlier.now)",
		Test: "TestLeaseAndSuspend",
	}, {
		Name: "a bounded read returns a state of any age", File: "core/engine/freshness.go",
		Old: "since.now != 0 && now.since(since) <= maxStale && index",
		New: "since.now != 0 && index",
	}, {
		Name: "a query does not wait until AtLeast is applied", File: "core/engine/requests.go",
		Old: "switch index = max(index, q.AtLeast); {",
		New: "switch index = max(index, 0); {",
	}, {
		Name: "a restored machine has no applied index", File: "core/node/machine.go",
		Old: "\tm.at, m.time = meta.Position, meta.Time\n",
		New: "\tm.time = meta.Time\n",
	}, {
		Name: "a session executes a repeated command again", File: "core/session/machine.go",
		Old: "\tif found {\n\t\treturn append(dst, escapeRecorded(s.replies[i].result)), nil\n\t}\n",
		New: "",
	}, {
		Name: "a command passes the one that it must follow", File: "core/session/machine.go",
		Old: "case h.After > done &&", New: "case false &&",
		Test: "TestOrderHoldsForAnyArrivalOfCopies", Package: "core/session",
	}, {
		Name: "a key executes a repeated command again", File: "core/session/keys.go",
		Old: "\tif k != nil {\n\t\treturn append(dst, escapeRecorded(k.result)), nil\n\t}\n",
		New: "",
	}, {
		Name: "a command loses its user", File: "core/session/users.go",
		Old: "m.applyAs(dst, &e, sender{stamp.User, stamp.Born, m.hashClaims(stamp.Claims)})",
		New: "m.applyAs(dst, &e, sender{})",
	}, {
		Name: "a new user gets the sessions and keys of a removed one", File: "core/access/policy.go",
		Old:  "(u == nil || created > u.Added)",
		New:  "(u == nil || created > 0)",
		Test: "TestSessionsAndKeysBelongToAUserNotToAName", Package: "core/session",
	}, {
		Name: "a user gets a session from before access control", File: "core/access/policy.go",
		Old:  "return created > p.began && ",
		New:  "return created > 0 && ",
		Test: "TestSessionsAndKeysBelongToAUserNotToAName", Package: "core/session",
	}, {
		Name: "a restored snapshot lacks the sessions", File: "core/session/snapshot.go",
		Old: "\tm.table = t\n",
		New: "\t_ = t\n",
	},
}
