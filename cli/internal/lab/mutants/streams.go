package main

// streams breaks streams, and the way in which clients follow the members of a cluster.
var streams = []Mutant{
	{
		Name: "the first message of a stream has no position", File: "transport/api/watch.go",
		Old:  "w.hasCaughtUp = true\n\t\treturn w.yield(Event{Kind: Alive, Next: w.at})",
		New:  "w.hasCaughtUp = true\n\t\treturn w.yield(Event{Kind: Alive})",
		Test: "TestStreamHasAPositionFromItsFirstMessageOn", Package: wholeNodes,
	}, {
		Name: "a stream says alive without a leader", File: "transport/api/stall.go",
		Old:  "r.Level, r.MaxStale, r.Local = core.Linearizable, 0, false",
		New:  "r.Level, r.MaxStale, r.Local = core.Stale, 0, false",
		Test: "TestStreamsEndWithoutALeader", Package: wholeNodes,
	}, {
		Name: "a stream continues at a position of another history", File: "transport/api/place.go",
		Old:  "return p.History == 0 || p.History == h.ID ||",
		New:  "return p.History == 0 || h.ID != 0 ||",
		Test: "TestStreamsTellOfAnotherHistory", Package: wholeNodes,
	}, {
		Name: "a shared stream is charged to its first connection", File: "transport/api/tail.go",
		Old:  "return new(c.Key())",
		New:  "return c",
		Test: "TestSharedQueryIsChargedToNoConnection", Package: wholeNodes,
	}, {
		Name: "a new stream hides an entry from those that wait", File: "transport/api/tail.go",
		Old:  "= s.oldest+1,",
		New:  "= s.applied+1,",
		Test: "TestNewWatcherDelaysNoOther", Package: "transport/api",
	}, {
		Name: "a watcher that comes during a query misses its news", File: "transport/api/news.go",
		Old:  "range is.added {\n\t\tis.advance(in, end)",
		New:  "range is.added[:0] {\n\t\tis.advance(in, end)",
		Test: "TestEachWatcherGetsExactlyItsEvents", Package: "transport/api",
	}, {
		Name: "a mark outlives its epoch", File: "transport/api/news.go",
		Old:  "if in.epoch != string(epoch) {",
		New:  "if false {",
		Test: "TestEachWatcherGetsExactlyItsEvents", Package: "transport/api",
	}, {
		Name: "a watcher stays where it fell asleep", File: "transport/api/watch.go",
		Old:  "w.streams.endOf(z); w.at.Index <= through {",
		New:  "w.streams.endOf(z); false {",
		Test: "TestQuietWatcherLosesNothingWhenOtherEventsAreDropped", Package: "transport/api",
	}, {
		Name: "a forged mark gets news", File: "scripting/internal/watch/marks.go",
		Old:  "q.find(q.mark(s.class, s.name))",
		New:  "q.find(q.mark(s.class, s.name)[:headBytes])",
		Test: "TestNewsNeedAMarkThatThePolicyHasAllowed", Package: "plugins/server",
	}, {
		Name: "a restarted node keeps no changes for streams", File: "transport/api/relay.go",
		Old:  "if !isPaused {",
		New:  "if !isPaused && isOver {",
		Test: "TestRestartedNodesKeepChangesForAGateway", Package: wholeNodes,
	}, {
		Name: "a stream of keys at a gateway asks one node only", File: "transport/api/relay.go",
		Old:  "q.limit > 0 && !p.hasAllFrom(q.at)",
		New:  "q.limit < 0 && !p.hasAllFrom(q.at)",
		Test: "TestGatewayFindsTheNodeThatHasTheChanges", Package: wholeNodes,
	}, {
		Name: "a gateway answers from the next history", File: "transport/api/gateway/gateway.go",
		Old:  "client.Route{FirstHistory: true}",
		New:  "client.Route{}",
		Test: "TestGatewayAnswersFromItsOwnHistoryOnly", Package: "transport/api/gateway",
	}, {
		Name: "a client does not follow the members", File: "transport/client/members.go",
		Old:  `if m.API == "" || b.reaches(m) {`,
		New:  `if m.API != "" || b.reaches(m) {`,
		Test: "TestGatewayFollowsTheMembers", Package: wholeNodes,
	}, {
		Name: "a client address stays in the membership after a move", File: "core/raft/change.go",
		Old:  "} else if r.hasAnnouncement() {",
		New:  "} else if r.hasAnnouncement() && false {",
		Test: "TestMembershipHasTheAddressesForClients", Package: wholeNodes,
	}, {
		Name: "a follower does not announce its address for clients", File: "core/raft/apis.go",
		Old: "self.member.API != r.config.API {",
		New: "self.member.API == r.config.API {",
	},
}
