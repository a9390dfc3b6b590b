package diagnose

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestLinkInTheStepOfAWitnessBecomesTidelock(t *testing.T) {
	for sent, want := range map[string]string{
		"raft-client machine describe raft-client": "tidelock machine describe raft-client",
		"raft-node init":            "tidelock node init",
		"tidelock rejoin raft-node": "tidelock rejoin raft-node",
		"df -h":                     "df -h",
	} {
		var f Finding
		f.advise(Step{Act: actRun, Command: strings.Fields(sent)})
		adoptSteps([]Finding{f})
		if got := strings.Join(f.Remedies[0].Steps[0].Command, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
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
	adoptSteps(got)
	v.FitToDiscovery(&got[0])
	want := "on the host of nodes 1 and 2, " + dirHint + ": tidelock recover DIR --plan"
	if !slices.Equal(got[0].Next, []string{want}) {
		t.Errorf("got %q, want %q", got[0].Next, want)
	}
}
