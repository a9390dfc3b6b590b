package main

// tables break the shares that users have of the replicated tables.
var tables = []Mutant{
	{
		Name: "tables: a node ignores the feature level", File: "core/node/apply.go",
		Parts: "greedy-shrunk:native",
		Old:   "return len(entries), m.sm.ApplyMembership(last)",
		New:   "return len(entries), nil",
	}, {
		Name: "tables: a restored replica forgets the feature level", File: "core/node/machine.go",
		Test: "TestSharesFollowTheLevelOfTheLog", Package: "core/node",
		Old: "m.sm.SetLevel(meta.Membership.FeatureLevel())",
		New: "m.sm.SetLevel(0)",
	}, {
		Name: "tables: the results of a whole batch are held", File: "core/node/apply.go",
		Test: "TestLargeResultsAreSentBeforeTheBatchEnds", Package: "core/node",
		Old: "bytes += len(results[i].Value)",
		New: "bytes += 0 * len(results[i].Value)",
	}, {
		Name: "tables: shares apply below their level", File: "core/session/shares.go",
		Test: "TestKeysBelowTheLevelKeepTheirRule", Package: "core/session",
		Old: "m.hasBounds = level >= core.LevelShares,",
		New: "m.hasBounds = true,",
	}, {
		Name: "tables: one user takes all keys", File: "core/session/usage.go",
		Test: "TestUserWhoIsAloneLeavesOnlyAReserve", Package: "core/session",
		Old: "access.IsWithinShare(own.keys, all.keys, l.keys)",
		New: "access.IsWithinShare(0, all.keys, l.keys)",
	}, {
		Name: "tables: keys are checked once in a batch", File: "core/session/keys.go",
		Test: "TestWithoutUsersAllKeysAreUsedAndNoMore", Package: "core/session",
		Old: "isNewBlock || m.hasShares && len(t.large.staged) > 0",
		New: "isNewBlock",
	}, {
		Name: "tables: one result takes the reserve", File: "core/session/keys.go",
		Test: "TestOneResultDoesNotTakeTheReserve", Package: "core/session",
		Old: "(m.most.keyBytes-t.bytes)/2",
		New: "m.most.keyBytes",
	}, {
		Name: "tables: a refusal names too early a time", File: "core/session/usage.go",
		Test: "TestRefusalOfAKeySaysWhenToComeBack", Package: "core/session",
		Old: "t.seconds[i].start+1e9 > now-KeyTime",
		New: "t.seconds[i].start > now-KeyTime",
	}, {
		Name: "tables: the sessions of any user are evicted", File: "core/session/shares.go",
		Test: "TestSessionsOfWhoeverHoldsMostAreEvicted", Package: "core/session",
		Old: "return m.hasShares && m.Access().Policy.Enabled",
		New: "return false",
	}, {
		Name: "tables: replies are checked too rarely", File: "core/session/shares.go",
		Test: "TestSessionsOfWhoeverHoldsMostAreEvicted", Package: "core/session",
		Old: "evictSharedEvery = 16",
		New: "evictSharedEvery = 256",
	}, {
		Name: "tables: a restore loses the accounts of keys", File: "core/session/keys.go",
		Test: "TestSharesDependOnNeitherBatchesNorSnapshots", Package: "core/session",
		Old: "t.digest ^= k.digest\n\tif !k.pending {",
		New: "t.digest ^= k.digest\n\tif false {",
	}, {
		Name: "tables: a leader refuses a key that is known", File: "core/session/keeper.go",
		Test: "TestLeaderKeepsTheReserveOfKeys", Package: "core/session",
		Old: "known != nil && !known.hasWaited()",
		New: "known != nil && known.hasWaited()",
	}, {
		Name: "tables: keys on their way take the reserve", File: "core/session/keeper.go",
		Test: "TestKeysThatWereOnTheirWayLeaveTheReserveToOthers", Package: "core/session",
		Old: "hasExcess := who != heaviest &&",
		New: "hasExcess := who == heaviest &&",
	}, {
		Name: "tables: a share that has shrunk counts as excess", File: "core/session/excess.go",
		Test: "TestKeysWithinTheirShareCountAgainstTheLimitOfANode", Package: "core/session",
		Old: "h.all - bytes - (since.all - ownSince)",
		New: "h.all - bytes - 0*(since.all-ownSince)",
	}, {
		Name: "tables: one tenant takes the keys of its user", File: "core/session/claimant.go",
		Test: "TestBusyTenantsLeaveKeysToOtherTenantsOfTheirUser", Package: "core/session",
		Old: "h.elsewhere/elsewhereDivisor",
		New: "h.elsewhere",
	}, {
		Name: "tables: each machine gives a user a full share", File: "core/session/claimant.go",
		Test: "TestUserWithManyMachinesLeavesKeysToOtherUsers", Package: "core/session",
		Old: "h.elsewhere/elsewhereDivisor",
		New: "0",
	}, {
		Name: "tables: sessions have no limit on a node", File: "core/session/keeper.go",
		Test: "TestLeaderClosesTheSessionsOfWhoeverHoldsMost", Package: "core/session",
		Old: "k.replyBytes > k.maxReplies && k.hasMostReplies(k.loads[m])",
		New: "false",
	}, {
		Name: "tables: one user takes the whole outbox", File: "scripting/internal/language/services.go",
		Test: "TestUserHasAShareOfTheOutbox", Package: behaviour,
		Old: "c.User = s.chooseShare(",
		New: "_ = s.chooseShare(",
	}, {
		Name: "tables: a timer that is undone stays charged", File: "scripting/internal/effects/store.go",
		Test: "TestUserHasAShareOfTheTimers", Package: behaviour,
		Old: "\ts.undoCharges(mark - len(s.made))\n",
		New: "",
	},
}
