package diagnose

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestWhySaysWhyNoScriptIsInstalled(t *testing.T) {
	w := healthyNodes()
	for i := range w {
		g := groupOf(&w[i])
		g.Unready, g.UnreadyCause = "no script is installed yet", core.UnreadyNoScript
	}
	w[0].Status.Logged = []core.LoggedProblem{{Text: "node 3 lacks library words", Part: "script"}}
	got := NewView(w).checkedFindings()
	if len(got) != 1 || got[0].Cause != "not_serving" || got[0].Severity != Error ||
		!strings.Contains(got[0].Text, "library words") {
		t.Errorf("got %+v", got)
	}
}

func TestSymptomHasTheLoggedErrorsAsEvidence(t *testing.T) {
	w := healthyNodes()
	w[0].Status.Logged = []core.LoggedProblem{{Text: "sending", Peer: 2}, {Text: "other"}}
	w[1].Status.Logged = []core.LoggedProblem{{Text: "no room"}, {Text: "other", Machine: "m"}}
	if got := NewView(w).checkedFindings(); len(got) != 0 {
		t.Errorf("errors that are over: got %+v", got)
	}
	groupOf(&w[1]).Unready = "it is behind"
	got := fmt.Sprint(NewView(w).checkedFindings()[0].Evidence)
	if got != "[it is behind node 1 logged 0s ago: sending node 2 logged 0s ago: no room]" {
		t.Errorf("got %s", got)
	}
}

func TestEveryCauseIsCounted(t *testing.T) {
	down := Finding{Cause: "down", Severity: Error}
	got := Counts([]Finding{down, down}, errors.New("busy"))
	for name := range causeTable {
		if !slices.ContainsFunc(got, func(c Count) bool { return c.Cause == name }) {
			t.Errorf("%s is missing", name)
		}
	}
	got = slices.DeleteFunc(got, func(c Count) bool { return c.Findings == 0 })
	if want := []Count{{"down", Error, 2}, {"survey_failed", Error, 1}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
