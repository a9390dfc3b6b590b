package sim

// Checkers returns all default checkers for a World, which may be running. The order matters:
// checkers that compare a change with the state before it come before the oracle, which records the
// change.
func Checkers(w *World) []Observer {
	s := newOracle(w)
	applied := newAppliedChecker(s)
	return []Observer{
		newDurabilityChecker(s),
		newVotesChecker(s),
		newMatchingChecker(s),
		s,
		newAppendOnlyChecker(s),
		newLeadersChecker(s),
		newYieldingChecker(s),
		newProgressChecker(s),
		newMessagesChecker(s),
		newCommitChecker(s),
		newReadIndexChecker(s),
		newCompletenessChecker(s),
		applied,
		newAheadChecker(s),
		newDigestsChecker(s),
		newAcknowledgedChecker(s),
		newResultsChecker(applied),
		newOnceChecker(applied),
		newOrderChecker(s.w),
		newReadsChecker(applied),
		newBoundedChecker(s.w),
		newLinearizableChecker(s.w),
		newReplayChecker(applied),
		newInvariantChecker(s.w),
		newScriptChecker(applied),
		newCollectionsChecker(applied),
		newIndexesChecker(applied),
		newConversionsChecker(applied),
		newSentChecker(applied),
		newAnswersChecker(applied),
		newTimersChecker(applied),
		newDeliveriesChecker(applied),
		newResourcesChecker(s),
	}
}
