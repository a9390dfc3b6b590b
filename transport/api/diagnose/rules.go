package diagnose

// This file has the order of the rules, which is that of the findings of equal severity.

// rule detects one problem.
type rule func(*View) []Finding

// nodeRules check the nodes and the default machine. The most severe come first.
var nodeRules = []rule{
	startsWithoutRoom, loading, cannotGrow, closedNodes, idleIssuers, refused, notAsked,
	waitingNodes, awaitingInit, forming,
	each((*View).all, olderCopy), each((*View).answered, unconfirmed),
	besideOldMember,
	nobodyAnswers, onlyGateway, otherEntries, noQuorum, wrongTransport, tlsMismatch,
	wrongCertificate,
	unresolvedName, wrongPort, partitioned, each((*View).answered, starting),
	notCounted, noLeader, wrongCluster, unaskedHistories, staleEndpoints, refusedLinks,
	claimedNodes, notServing, endingTokens,
	each((*View).answered, badDisks), each((*View).silent, down), each((*View).silent, apiUnreachable),
	each((*View).answered, damagedFiles), each((*View).answered, repairedFiles),
	each((*View).answered, droppedWrite),
	longCommands, commandsNotEnabled, replayDiffers, replaying, digestChanged,
	each((*View).answered, quarantined), diverged, each((*View).all, outdated),
	each((*View).answered, stalled),
	each((*View).answered, lagging), each((*View).all, notPromoted), changePending,
	unreplaced, moved, neededZones,
	each((*View).answered, diskLow), each((*View).answered, noSnapshots), versionSkew, clockSkew,
	mixedTransports, logAhead, each((*View).answered, memoryLow),
	each((*View).answered, scriptMismatch), each((*View).all, removed), backupFails,
	lostBackups, sharedBackups, archiveLags, notRestored,
	looseGrants, notUpgraded, lostKeys, stoppedConversions, crashingFunctions, services, failingCalls,
	failedTimers, skippedTimes, stalledSchedule, keysLow,
	sharedServices,
	differentHosts, closedRoutes, hostsWithoutMachine, missingWebhooks, failingWebhooks,
	refusedVisitors,
	issuerKeys, differentIssuers, missingZones,
	oldTimeZones, shortHistory,
}

// machineRules are the nodeRules that also check each other machine, as a cluster of its own.
var machineRules = []rule{
	longCommands, each((*View).answered, quarantined), diverged, each((*View).answered, laggingVoter),
	each((*View).answered, noSnapshots), backupFails, archiveLags, stoppedConversions, services,
	failedTimers, skippedTimes, stalledSchedule, keysLow,
	crashingFunctions, failingCalls, cannotGrow, each((*View).answered, stalled), missingWebhooks,
	replayDiffers, replaying, digestChanged,
	oldTimeZones, shortHistory, lostBackups,
}

// surveyRules returns the rules that need a survey. Two of them add machines to own, the findings
// of nodeRules.
func surveyRules(own []Finding) []rule {
	return []rule{
		forkedMachines, machinesWithoutQuorum, machinesWithoutLeader,
		func(v *View) []Finding { return v.weakened(own) },
		notSurveyed, unlimitedUsers,
		func(v *View) []Finding { return mergeBackups(own, v.byMachine()) },
		stuckMoves, stuckCreations, stuckDrops, unknownReplicas, replacedReplicas,
		fullMachines, machinesNotUpgraded, sharedZones, missingBackups, fewReplicas,
		machinesAhead, unlimitedVisitors, differentVersions, healing, cannotHeal, goneLearners,
	}
}

// apply returns the findings of some rules, in their order.
func (v *View) apply(rules []rule) (list []Finding) {
	for _, detect := range rules {
		list = append(list, detect(v)...)
	}
	return list
}

// each returns a rule that checks some replicas one by one.
func each(some func(*View) []*Replica, check func(*View, *Replica) *Finding) rule {
	return func(v *View) (list []Finding) {
		for _, r := range some(v) {
			if f := check(v, r); f != nil {
				list = append(list, *f)
			}
		}
		return list
	}
}
