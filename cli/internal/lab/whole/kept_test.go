package whole_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// TestSeedsThatOnceFailed runs a seed for each cause of an earlier failure. Each names all its
// parts, so that a new part does not change it.
func TestSeedsThatOnceFailed(t *testing.T) {
	for _, c := range []struct {
		cause string
		seed  uint64
		only  string
	}{
		{"two loads share a host", 15, "tasks,deadlines"},
		{"a remedy fails to start a node", 542,
			"small-disks,learner,tally,full-disks,tls,data-losses,mistakes,advice"},
		{"only a removed node has a replica", 536,
			"small-disks,access,learner,tally,cuts,full-disks,data-losses,mistakes,advice"},
		{"a drop is advised that waits for a node behind a cut", 1040045,
			"tally,cuts,data-losses,advice"},
		{"a new leader trusts reports that lack its growth as a follower", 7015, "conversions,hangs"},
		{"all nodes restart before a step of a conversion is committed", 90300090, "conversions,crashes"},
		{"a tenant signs up while its template has one replica", 90300049, "named:HTTP,sign-ups,moves"},
		{"a call that is undone has deleted a missing row", 90400222, "undos,crashes,restarts"},
		{"all nodes that a client knows are replaced", 90400262,
			"small-disks,crowded-disks,discovery,secrets:pipeline,settings,crashes,hangs,cuts,delays," +
				"clocks,gateway,restarts,twins,addresses,healing"},
		{"a copy resumes its calls beside its original", 1, "named:native,machine-restores"},
		{"a disk is lost beside a stalled replica", 913, "small-disks,access,writes:native,fill:timer," +
			"greedy-user:timer,cuts,delays,lost-disks,older-copies,machines,scripts"},
		{"a needed disk is too small for the machine even when doubled", 20270102049,
			"small-disks,access,zones,small-memory,fill:gRPC,ordered:batch,sign-ups,crashes,hangs,cuts," +
				"damaged-files,replacements,moves,members"},
		{"a full node frees space, which a move takes", 20270102047,
			"small-disks,access,grpc-peers,discovery,apis,ordered:batch,saving,cuts,clocks,full-disks," +
				"empty-volumes,healing,moves"},
		{"the log of a machine is damaged soon after its restore", 20270101027,
			"scheduled-backups,zones,apis,functions:pipeline,backlog,crashes,hangs,cuts,delays," +
				"broken-backups,lost-disks,damaged-files,older-copies,restarts,machines,scripts"},
		{"a move is advised to nodes between which a link is cut", 2701081023,
			"small-disks,tally,crashes,cuts,clocks,full-disks,data-losses,advice"},
		{"a move is advised of which the leader of the machine cannot learn", 2701095216,
			"small-disks,size-limit,tally,crashes,cuts,full-disks,data-losses,mistakes,advice"},
		{"a push comes between two uses of a route's key at feature level 9", 2701100058,
			"small-disks,old-level,discovery,shared-tls,writes:route,deliveries,ordered:batch,crashes," +
				"full-disks,older-copies,replacements,twins,addresses,strangers,healing,machines"},
		{"the only replica of a machine restarts on a node that trusts another CA", 2701105060,
			"access,learner,tally,crashes,tls,data-losses,outages,advice"},
		{"a leader whose clock is wrong changes an address", 231,
			"small-disks,one-replica,documents:gRPC,sign-ups,tally,hangs,cuts,clocks,lost-disks," +
				"full-disks,replacements,moves,machines,mistakes,advice"},
	} {
		t.Run(c.cause, func(t *testing.T) {
			plan, err := whole.Draw(c.seed, catalog(), selectionOf("", "", c.only))
			if err != nil {
				t.Fatal(err)
			}
			result := whole.RunSeed(t, plan, nil)
			for _, v := range brokenRules(result) {
				t.Errorf("rule %s: %v\n%sagain: %s", v.Rule, v.Err(), result.Story, command(plan))
			}
		})
	}
}
