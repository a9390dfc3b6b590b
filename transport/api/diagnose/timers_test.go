package diagnose

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestFailedTimersAreFound(t *testing.T) {
	lost := core.TimerStatus{Lost: 2, Command: "charge", Code: "no_funds"}
	held := core.TimerStatus{Held: 1, Command: "charge", Code: "no_funds"}
	for name, c := range map[string]struct {
		timers             core.TimerStatus
		cause, text, steps string
	}{
		"held": {held, "timers_held", "has 1 held timer", "timers list --held"},
		"lost": {lost, "timers_lost", "has lost 2 timers", "tidelock script upgrade"},
	} {
		nodes := healthyNodes()
		for i := range nodes {
			nodes[i].Status.Timers = c.timers
		}
		found, advice := adviceOn(NewView(nodes), c.cause)
		if len(found) != 1 || found[0].Severity != Warning || !strings.Contains(found[0].Text, c.text) {
			t.Errorf("%s: got %+v, want one warning with %q", name, found, c.text)
		}
		for _, want := range []string{"charge", "no_funds", c.steps} {
			if !strings.Contains(advice, want) {
				t.Errorf("%s: got %s, want %q", name, advice, want)
			}
		}
	}
}

func TestSkippedTimesAreFoundBesideHeldRuns(t *testing.T) {
	nodes := healthyNodes()
	for i := range nodes {
		nodes[i].Status.Timers = core.TimerStatus{
			Held: 100, Refused: 7, Command: "bill", Code: "no_rate",
			GivenUp: &core.SkippedTimes{Count: 2, Ranges: []string{"bill: in May"}},
			Skipped: &core.SkippedTimes{Count: 30, Ranges: []string{"bill: in June"}, MoreRanges: 4},
		}
	}
	for cause, want := range map[string]string{
		"timers_held": "7 runs of a schedule ended by fail", "runs_given_up": "bill: in May",
		"times_skipped": "bill: in June|and 4 older ranges",
	} {
		found, _ := adviceOn(NewView(nodes), cause)
		if len(found) != 1 || !strings.Contains(strings.Join(found[0].Evidence, "|"), want) {
			t.Errorf("%s: got %+v, want %q", cause, found, want)
		}
	}
}

func TestAllAdviceOnTimersNamesTheMachine(t *testing.T) {
	nodes := healthyNodes()
	for i := range nodes {
		some := &core.SkippedTimes{Count: 2}
		nodes[i].Status.Timers = core.TimerStatus{Held: 1, GivenUp: some, Skipped: some}
	}
	const drop = "timers drop --skipped --command NAME --on-machine m"
	for cause, want := range map[string]string{
		"timers_held": "; give each command --on-machine m", "runs_given_up": drop,
		"times_skipped": drop,
	} {
		found, _ := adviceOn(NewView(nodes), cause)
		found[0].onMachine("m")
		if got := strings.Join(found[0].Next, "\n"); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %s, want %q at the end", cause, got, want)
		}
	}
}
