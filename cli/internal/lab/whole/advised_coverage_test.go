package whole

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// coveringSeeds is the number of seeds from which on each finding must have been raised and cured.
const coveringSeeds = 1000

// notAdvised has the findings that the operator's seeds need not raise and cure, by the reason.
var notAdvised = map[string]string{
	"the disks of these seeds take no time": "disk_hung disk_slow",
	"all nodes run one program, at the newest level": "version_skew not_upgraded lost_keys " +
		"machine_not_upgraded",
	"all nodes share these settings": "wrong_cluster other_machine wrong_transport tls_mismatch " +
		"tls_optional issuers_differ zone_missing shared_zone script_mismatch",
	"the network in memory has only addresses on loopback":      "unresolved_name open_peer_port",
	"the seeds of RunForkedSeed cure it":                        "other_entries quarantined",
	"it needs faulty memory, or a fork while a replica is down": "diverged",
	"it needs two processes on copies of one directory":         "runs_twice",
	"a script takes no virtual time":                            "long_command",
	"no user of these seeds is limited to some machines":        "service_shared",
	"the remedy is a decision about the data of the script": "conversion_stopped machine_full " +
		"calls_held calls_forbidden timers_held timers_lost",
	"the seeds have no gateway, and no scheduled backups":   "gateway backup_fails backup_missing",
	"the tests may read every file that exists":             "unreadable",
	"the cure is to wait ten times the error of the clocks": "log_ahead",
	"it needs a fault during a step that takes an instant here; some seeds meet it": "starting " +
		"not_ready change_pending not_promoted create_stuck move_stuck drop_stuck no_leader lagging " +
		"unknown_replica issuer_keys_stale",
}

// documentedCauses returns the causes in the tables of findings in the manual.
func documentedCauses(t *testing.T) (causes []string) {
	page, err := os.ReadFile("../../../../docs/findings.md")
	if err != nil {
		t.Fatal(err)
	}
	_, tables, _ := strings.Cut(string(page), "| error | meaning |")
	tables, _, _ = strings.Cut(tables, "\n#")
	for _, row := range regexp.MustCompile("(?m)^\\| (`[^|]+)\\|").FindAllStringSubmatch(tables, -1) {
		causes = append(causes, regexp.MustCompile(`\w+`).FindAllString(row[1], -1)...)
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
		if claims[cause] == nil && !slices.Contains(passing, cause) && !isAboutLink(cause) &&
			!hasReason(cause) {
			t.Errorf("%s needs a fault and a claim, or a reason in notAdvised", cause)
		}
	}
}

// checkCoverage checks that each finding was cured, or has a reason.
func checkCoverage(t *testing.T, cured map[string]int) {
	for _, cause := range documentedCauses(t) {
		if cured[cause] == 0 && !hasReason(cause) {
			t.Errorf("no seed has raised and cured %s", cause)
		}
	}
}
