package main

const (
	guardPackage = "plugins/server/internal/serving/guard"
	crowdPackage = "cli/internal/lab/crowd"
)

// nodeShares breaks the shares of users in what is not replicated; see core.ExceedsShare.
var nodeShares = []Mutant{
	{
		Name: "greedy users take the reserve", File: "core/share.go",
		Old:  "own > 6*(limit-limit/8-used)",
		New:  "own > 6*(limit-used)",
		Test: "TestGreedyUsersLeaveAReserve", Package: "core",
	}, {
		Name: "one user takes all memory for clients", File: "core/hold.go",
		Old:  "if !isOnly && ExceedsShare(",
		New:  "if isOnly && ExceedsShare(",
		Test: "TestOneUserLeavesTheBudgetToOthers", Package: "core",
	}, {
		Name: "one user takes all places to wait for an index", File: "core/engine/freshness.go",
		Old:  "g.parked[user]++",
		New:  "g.parked[user] = 0",
		Test: "TestOneUserLeavesRoomToWaitForAnIndex", Package: "core/engine",
	}, {
		Name: "slow queries stay on the shared workers", File: "core/node/slow.go",
		Old:  "m.slow.account(user, n, now-began)",
		New:  "m.slow.account(user, n, began-now)",
		Test: "TestSlowQueriesDelayOnlyTheirUser", Package: "core/node",
	}, {
		Name: "one user fills the queues of a node", File: guardPackage + "/shares.go",
		Old:  "if own > n && core.ExceedsShare(",
		New:  "if own < n && core.ExceedsShare(",
		Test: "TestOneUserLeavesRoomForTheCallsOfOthers", Package: guardPackage,
	}, {
		Name: "polls count as requests", File: guardPackage + "/quota.go",
		Old:  "c.isPoll = q.Requests > 0 &&",
		New:  "c.isPoll = q.Requests < 0 &&",
		Test: "TestPollsDoNotCountAsRequests", Package: guardPackage,
	}, {
		Name: "a user with a debt is forgotten", File: guardPackage + "/quota.go",
		Old:  "&& u.requests.isFull(now) &&",
		New:  "&&",
		Test: "TestManyUsersDoNotResetAQuota", Package: guardPackage,
	}, {
		Name: "a refusal by a quota ignores the debt", File: guardPackage + "/quota.go",
		Old:  "(b.used + 1 - b.size) / rate",
		New:  "1 / rate",
		Test: "TestRefusalByQuotaSaysWhenThereIsRoom", Package: guardPackage,
	}, {
		Name: "a query that was given up leaves the window", File: "transport/client/conn.go",
		Old:  "c.lanes.owed[x.request.ID] = x.lane",
		New:  "c.lanes.leave(x.lane)",
		Test: "TestOneUserLeavesRoomInTheWindow", Package: "transport/client",
	}, {
		Name: "the client comes back too early", File: "transport/client/task.go",
		Old:  "wait += t.after",
		New:  "wait += t.after / 100",
		Test: "TestRefusalSaysWhenToComeBackInEveryAPI", Package: crowdPackage,
	}, {
		Name: "one user keeps all connections", File: "transport/api/port/port.go",
		Old:  " &&\n\t\t!p.displace(c)",
		New:  "",
		Test: "TestWhoHoldsMostConnectionsGivesOneUp", Package: "transport/api/port",
	}, {
		Name: "a burst keeps out the other users of its host", File: "transport/api/port/burst.go",
		Old:  "return isCrowded",
		New:  "return false",
		Test: "TestBurstOfOneUserLeavesRoomForOthersOnItsHost", Package: "transport/api/port",
	}, {
		Name: "one machine takes all memory for clients", File: "core/hold.go",
		Old:  "b.hasMachines.Store(true)",
		New:  "b.hasMachines.Store(false)",
		Test: "TestOneMachineLeavesTheBudgetToOthers", Package: "core",
	}, {
		Name: "a refusal for time ignores unanswered calls", File: guardPackage + "/turns.go",
		Old:  "a.debt-a.advanced+unanswered",
		New:  "a.debt-a.advanced-unanswered",
		Test: "TestRefusalForTimeCountsTheResultsOfUnansweredCalls", Package: guardPackage,
	}, {
		Name: "dead connections stay", File: "transport/api/port/port.go",
		Old:  "err := keepalive.Watch(c.Conn)",
		New:  "err := keepalive.Watch(nil)",
		Test: "TestConnectionsAreWatched", Package: "transport/api/port",
	},
}
