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

// notAdvised has the findings whose advice no test follows, by the reason. The advice of none of
// them may give up data.
var notAdvised = map[string]string{
	"no write to a disk takes as long":                        "disk_hung disk_slow",
	"all nodes run one program, and no script has language 6": "version_skew lost_keys",
	"all nodes share these settings": "other_machine wrong_transport tls_mismatch " +
		"mixed_transports issuers_differ zone_missing shared_zone script_mismatch",
	"the network in memory has only addresses on loopback":          "unresolved_name access_off",
	"it needs a fleet; a test of package whole cures it":            "script_versions_differ",
	"it needs old hosts; a test of package whole cures it":          "backup_url_shared",
	"no seed deletes backups; a test of package whole cures it":     "backup_lost",
	"it needs two versions of a machine in Go":                      "command_not_enabled",
	"it needs a machine in Go with a digest of its own":             "digest_changed",
	"it needs a program that lacks a library":                       "not_serving",
	"a replay takes little virtual time":                            "replaying",
	"it needs two processes on copies of one directory":             "runs_twice",
	"only the loads that fill a machine make one with routes large": "visitors_unlimited",
	"no seed sets the time of a log with schedules back":            "schedule_stalled",
	"a script takes no virtual time":                                "long_command",
	"tokens never end, and no issuer here has rights": "token_ends loose_grant " +
		"unlimited_users",
	"only a greedy load uses up the keys":                 "keys_low",
	"only a greedy load floods the port for routes":       "routes_refused",
	"the operator starts no empty node without its peers": "claimed",
	"no user of these seeds is limited to some machines":  "service_shared",
	"the remedy is a decision about the data of the script": "conversion_stopped " +
		"calls_held calls_forbidden timers_held timers_lost runs_given_up times_skipped",
	"it ends with the finding about the other nodes":        "unconfirmed",
	"it depends on the zone rules of the host":              "timezones_old",
	"a running node repairs its files by itself":            "files_repaired",
	"no command brings a damaged last write back":           "write_dropped",
	"the tests may read every file that exists":             "unreadable",
	"the cure is to wait ten times the error of the clocks": "log_ahead",
	"the cure is to wait for an hour":                       "history_short",
	"these seeds neither archive the log nor restore":       "archive_lags machines_not_restored",
	"it needs a fault during a step that takes an instant here; some seeds meet it": "starting " +
		"not_ready change_pending not_promoted move_stuck unknown_replica issuer_keys_stale " +
		"replica_not_ready",
}

// documentedCauses returns the causes in the generated lists of findings in the manual.
func documentedCauses(t *testing.T) (causes []string) {
	page, err := os.ReadFile("../../../../docs/reference/findings.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range regexp.MustCompile("(?m)^  \\[`(\\w+)`\\]").FindAllSubmatch(page, -1) {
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

// directedCauses returns the causes that have a case in directed, or one with discovery in
// package whole.
func directedCauses(t *testing.T) (causes []string) {
	source, err := os.ReadFile("../whole/site_advice_test.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range regexp.MustCompile(`(?m)^\t\{"(\w+)", `).FindAllSubmatch(source, -1) {
		causes = append(causes, string(row[1]))
	}
	for _, c := range directed {
		causes = append(causes, c.cause)
	}
	return causes
}

func TestEveryFindingIsJudgedOrHasAReason(t *testing.T) {
	causes, withCase := documentedCauses(t), directedCauses(t)
	if !slices.Contains(causes, "down") {
		t.Fatalf("got the causes %q", causes)
	}
	for _, cause := range causes {
		hasCase := slices.Contains(withCase, cause)
		if claims[cause] == nil && clusterClaims[cause] == nil && !slices.Contains(transient, cause) &&
			!hasCase && !hasReason(cause) {
			t.Errorf("%s needs a fault and a claim, a directed case, or a reason in notAdvised", cause)
		}
		if hasCase && hasReason(cause) {
			t.Errorf("%s has a directed case, and needs no reason in notAdvised", cause)
		}
	}
}

// TestSeedsCureEachFinding runs seeds of the operator without other loads. In enough of them, each
// finding must be raised and cured, or have a directed case or a reason. TestSeeds of package whole
// judges the rules.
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
	withCase := directedCauses(t)
	unexcused := slices.DeleteFunc(slices.Clone(missing), func(c string) bool {
		return hasReason(c) || slices.Contains(withCase, c)
	})
	if len(missing) == len(causes) || *seeds >= coveringSeeds && len(unexcused) > 0 {
		t.Errorf("%s, but not %q", report, unexcused)
	}
}
