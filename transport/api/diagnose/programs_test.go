package diagnose

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestProgramsGetTheLinkAndPeopleTidelock gives each command as a rule writes it, and as a witness
// of any version sends it.
func TestProgramsGetTheLinkAndPeopleTidelock(t *testing.T) {
	for typed, linked := range map[string]string{
		"tidelock cluster remove 3":             "raft-client cluster remove 3",
		"tidelock machine describe raft-client": "raft-client machine describe raft-client",
		"tidelock node init":                    "raft-node init",
		"tidelock rejoin raft-node":             "tidelock rejoin raft-node",
		"tidelock log replay DIR":               "tidelock log replay DIR",
		"df -h":                                 "df -h",
	} {
		for _, given := range []string{typed, linked} {
			var f Finding
			f.advise(Step{Act: actRun, Command: strings.Fields(given)})
			got := strings.Join(f.Remedies[0].Steps[0].Command, " ")
			if got != linked || !slices.Equal(f.Next, []string{typed}) {
				t.Errorf("%s: got %q and %q, want %q and %q", given, got, f.Next, linked, typed)
			}
		}
	}
}

func TestStepOfAWitnessIsNotFittedAgain(t *testing.T) {
	v := NewView(discovering(healthyNodes(), core.DiscoveryMember))
	var f Finding
	f.advise(run("tidelock recover DIR --plan").at(1, 2))
	v.FitToDiscovery(&f)
	sent, err := json.Marshal(f)
	got := make([]Finding, 1)
	if err := cmp.Or(err, json.Unmarshal(sent, &got[0])); err != nil {
		t.Fatal(err)
	}
	markFitted(got)
	v.FitToDiscovery(&got[0])
	want := "on the host of nodes 1 and 2, " + dirHint + ": tidelock recover DIR --plan"
	if !slices.Equal(got[0].Next, []string{want}) {
		t.Errorf("got %q, want %q", got[0].Next, want)
	}
}
