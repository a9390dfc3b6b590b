package advice

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

var seeds = flag.Uint64("advice.seeds", 4, "the number of seeds of TestSeedsCureEachFinding")

// coveringSeeds is the number of seeds from which on each finding must have been raised and cured.
const coveringSeeds = 1000

// notAdvised has the findings that the operator's seeds need not raise and cure, by the reason.
var notAdvised = map[string]string{
	"no write to a disk takes as long":                        "disk_hung disk_slow",
	"all nodes run one program, and no script has language 6": "version_skew lost_keys",
	"all nodes share these settings": "wrong_cluster other_machine wrong_transport tls_mismatch " +
		"tls_optional issuers_differ zone_missing shared_zone script_mismatch",
	"the network in memory has only addresses on loopback":      "unresolved_name open_peer_port",
	"it needs a fleet; a test of package whole cures it":        "script_versions_differ",
	"TestForkedSeeds cures it":                                  "other_entries quarantined",
	"it needs faulty memory, or a fork while a replica is down": "diverged",
	"it needs another program, as in changed-library":           "replay_differs digest_changed",
	"it needs a program that lacks a library":                   "not_serving",
	"a replay takes little virtual time":                        "replaying",
	"it needs two processes on copies of one directory":         "runs_twice",
	"only the loads that fill a machine use up the memory":      "no_memory",
	"only those loads make a machine with routes large":         "visitors_unlimited",
	"no seed sets the time of a log with schedules back":        "schedule_stalled",
	"a script takes no virtual time":                            "long_command",
	"tokens never end, and no issuer here has rights": "token_ends open_topics " +
		"unlimited_users",
	"only a greedy load uses up the keys":                 "keys_low",
	"only a greedy load floods the port for routes":       "routes_refused",
	"the operator starts no empty node without its peers": "claimed",
	"no user of these seeds is limited to some machines":  "service_shared",
	"the remedy is a decision about the data of the script": "conversion_stopped " +
		"calls_held calls_forbidden timers_held timers_lost runs_given_up times_skipped",
	"it ends with the finding about the other nodes":        "unconfirmed",
	"no node of these seeds runs with discovery":            "waiting forming unreplaced moved",
	"no node of these seeds has a zone":                     "zone_needed",
	"it depends on the zone rules of the host":              "timezones_old",
	"a running node repairs its files by itself":            "files_damaged files_repaired",
	"no command brings a damaged last write back":           "write_dropped",
	"the tests may read every file that exists":             "unreadable",
	"the cure is to wait ten times the error of the clocks": "log_ahead",
	"the cure is to wait for an hour":                       "history_short",
	"these seeds neither archive the log nor restore":       "archive_lags machines_not_restored",
	"it needs a fault during a step that takes an instant here; some seeds meet it": "starting " +
		"not_ready change_pending not_promoted create_stuck move_stuck drop_stuck no_leader lagging " +
		"unknown_replica issuer_keys_stale replica_not_ready",
}

// documentedCauses returns the causes in the generated table of findings in the manual.
func documentedCauses(t *testing.T) (causes []string) {
	page, err := os.ReadFile("../../../../docs/reference/findings.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\|").FindAllSubmatch(page, -1) {
		causes = append(causes, string(row[1]))
	}
	return causes
}

func hasReason(cause string) bool {
	for _, causes := range notAdvised {
		if slices.Contains(strings.Fields(causes), cause) {
			return true
		}
	}
	return false
}

func TestEveryFindingIsJudgedOrHasAReason(t *testing.T) {
	causes := documentedCauses(t)
	if !slices.Contains(causes, "down") {
		t.Fatalf("got the causes %q", causes)
	}
	for _, cause := range causes {
		if claims[cause] == nil && clusterClaims[cause] == nil && !slices.Contains(transient, cause) &&
			!hasReason(cause) {
			t.Errorf("%s needs a fault and a claim, or a reason in notAdvised", cause)
		}
	}
}

// TestSeedsCureEachFinding runs seeds of the operator without other loads. In enough of them, each
// finding must be raised and cured, or have a reason. TestSeeds of package whole judges the rules.
func TestSeedsCureEachFinding(t *testing.T) {
	cured := map[string]int{}
	for seed := range *seeds {
		with := []string{"mistakes", "outages", []string{"data-losses", "crashes"}[seed%2]}
		plan, err := whole.Draw(seed, slices.Concat(setups.Parts(), faults.Parts(), Parts()),
			whole.Selection{With: with})
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range whole.RunSeed(t, plan, nil).Verdicts {
			for kind, n := range v.Judged {
				if v.Rule == ruleCured {
					cured[kind] += n
				}
			}
		}
	}
	causes := documentedCauses(t)
	missing := slices.DeleteFunc(slices.Clone(causes), func(c string) bool { return cured[c] > 0 })
	report := fmt.Sprintf("%d seeds have cured %d of %d findings", *seeds, len(causes)-len(missing),
		len(causes))
	t.Log(report)
	unexcused := slices.DeleteFunc(slices.Clone(missing), hasReason)
	if len(missing) == len(causes) || *seeds >= coveringSeeds && len(unexcused) > 0 {
		t.Errorf("%s, but not %q", report, unexcused)
	}
}
