package whole_test

import (
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/loads"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

func wayIn(ways []rules.Way, name string) rules.Way {
	return ways[slices.IndexFunc(ways, func(way rules.Way) bool { return way.Name == name })]
}

func shrunkWay(name string) rules.Way { return wayIn(rules.ShrunkWays(), name) }

// runGreedy lets a user take in one way, by its first entrance and without faults. It wants some
// kind of observation.
func runGreedy(t *testing.T, way rules.Way, nodes int, rule, kind string) {
	size := whole.Part{Name: "size", Prepare: func(w *whole.World) {
		w.Options.Nodes, w.Options.Latency, w.Options.ApplyDelay = nodes, time.Millisecond, 0
	}}
	load := "greedy-user:" + string(way.Entrances[0])
	s := whole.Selection{With: []string{"size", load}, Only: []string{}}
	if nodes == 1 {
		s.With = append(s.With, whole.OneReplica)
	}
	parts := append(setups.Parts(), size, loads.Greedy("greedy-user", 0, []rules.Way{way}, nil))
	plan, err := whole.Draw(1, parts, s)
	if err != nil {
		t.Fatal(err)
	}
	result, seen := whole.RunScenario(t, plan, nil, func(*whole.World) {}), 0
	for _, v := range result.Verdicts {
		if err := v.Err(); err != nil {
			t.Errorf("rule %s: %v", v.Rule, err)
		}
		if v.Rule == rule {
			seen += v.Judged[kind]
		}
	}
	if seen == 0 {
		t.Errorf("the rule %s has judged no %s:\n%s", rule, kind, result.Story)
	}
}

// TestGreedyUserAtTheRealLimits fills the keys with replies of 4 MB.
func TestGreedyUserAtTheRealLimits(t *testing.T) {
	way := shrunkWay("large replies with keys")
	way.Shrink, way.IsLarge = 1, true
	runGreedy(t, way, 1, "comeback", "returns")
}

func TestKeysOnTheirWayLeaveTheReserve(t *testing.T) {
	runGreedy(t, shrunkWay("keys at once"), 3, "memory", "overruns")
}

func TestWaitingCommandsKeepToTheQuota(t *testing.T) {
	way := shrunkWay("waiting commands under a quota")
	for _, e := range way.Entrances {
		way.Entrances = []rules.Entrance{e}
		runGreedy(t, way, 1, "memory", "waiting commands")
	}
}

func TestMixedBatchesTakeNoMoreThanSingleOnes(t *testing.T) {
	for _, name := range []string{"mixed batches", "mixed batches under a quota"} {
		t.Run(name, func(t *testing.T) { runGreedy(t, shrunkWay(name), 1, "memory", "mixed batches") })
	}
}

func TestModestVisitorsAreServedBesideOneWithManyHosts(t *testing.T) {
	for _, name := range []string{"connections from many hosts", "memory from many hosts"} {
		t.Run(name, func(t *testing.T) { runGreedy(t, shrunkWay(name), 1, "modest", "visits") })
	}
}

func TestNoEntranceTakesTheWholeOutbox(t *testing.T) {
	ways := []rules.Way{wayIn(rules.TableWays(), "outside calls from many hosts")}
	for _, e := range []rules.Entrance{rules.Route, rules.Webhook, rules.Timer, rules.Answer} {
		way := wayIn(rules.TableWays(), "outside calls")
		way.Entrances = []rules.Entrance{e}
		ways = append(ways, way)
	}
	for _, way := range ways {
		t.Run(way.Name+" by "+string(way.Entrances[0]), func(t *testing.T) {
			runGreedy(t, way, 1, "modest", "visits")
		})
	}
}

func TestIdleSessionsOfModestUsersOutlastAGreedyOne(t *testing.T) {
	for _, name := range []string{"sessions", "large replies in sessions", "sessions everywhere"} {
		t.Run(name, func(t *testing.T) { runGreedy(t, shrunkWay(name), 1, "retained", "sessions") })
	}
}
