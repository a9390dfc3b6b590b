package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestAcceptedReplayKeepsTheData(t *testing.T) {
	w := healthyNodes()
	groupOf(&w[1]).Replay = &core.ReplayStatus{State: core.ReplayDiffers, Index: 40}
	f := replayDiffers(NewView(w))[0]
	f.onMachine("shop")
	next, accept := strings.Join(f.Next, "\n"), f.Remedies[len(f.Remedies)-1]
	if !strings.Contains(next, "the data stays, but acknowledged writes may come out differently") ||
		strings.Contains(next, "all data") || !accept.KeepsData || accept.Loses == nil {
		t.Errorf("got %+v with the text\n%s", accept, next)
	}
}

func TestReplayIsTheOnlyCauseOfALackOfLeaders(t *testing.T) {
	for _, c := range []struct{ state, want, advice string }{
		{core.ReplayDiffers, "replay_differs error [1 2 3]", "accept-replay DIR --on-machine default"},
		{core.ReplayPending, "replaying error [1 2 3]", "cluster why again"},
		{core.ReplayWarning, "digest_changed warning [1 2 3]", "the previous binary"},
	} {
		w := healthyNodes()
		for i := range w {
			g := groupOf(&w[i])
			g.Replay = &core.ReplayStatus{State: c.state, Index: 40}
			if c.state != core.ReplayWarning {
				g.Role, g.Leader = "follower", 0
			}
			if c.state == core.ReplayDiffers {
				g.Quarantined = &core.Quarantine{Index: 40}
			}
		}
		findings := NewView(w).checkedFindings()
		if len(findings) != 1 {
			t.Fatalf("%s: got %+v, want one finding", c.state, findings)
		}
		f := findings[0]
		got := fmt.Sprint(f.Cause, " ", f.Severity, " ", f.Nodes)
		if got != c.want || !strings.Contains(strings.Join(f.Next, "\n"), c.advice) ||
			!strings.Contains(f.Evidence[0], "40") {
			t.Errorf("got %+v, want %s and %q", f, c.want, c.advice)
		}
	}
}

func TestAnotherBuildIsNamedBeforeAResync(t *testing.T) {
	for version, want := range map[string]bool{"": false, "another": true} {
		w := healthyNodes()
		groupOf(&w[1]).Quarantined = &core.Quarantine{Index: 7}
		w[1].Status.Version += version
		v := NewView(w)
		f := quarantined(v, v.Replicas[1])
		if got := strings.Contains(f.Next[0], "the same build"); got != want {
			t.Errorf("version %q: got %q, want the build first: %v", version, f.Next, want)
		}
	}
}
