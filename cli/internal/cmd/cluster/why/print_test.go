package why

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func TestConsequenceIsOneLineUnlessAllAreAskedFor(t *testing.T) {
	remedies := []diagnose.Remedy{{Steps: []diagnose.Step{
		{Command: []string{"tidelock", "machine", "describe", "raft-client"}},
		{Command: []string{"tidelock", "node", "init"}},
	}}}
	r := diagnose.Report{Headline: "h", Findings: []diagnose.Finding{
		{Severity: "error", Cause: "a", Text: "A", Evidence: []string{"x"}, Remedies: remedies,
			Guide: "the guide"},
		{Severity: "warning", Cause: "b", Text: "B", Evidence: []string{"y"}, Follows: "a"},
	}, Unsafe: []diagnose.Hazard{{Reason: "a machine has no leader", Machines: []string{"m"}}}}
	const (
		cause = "h\n\nerror a: A\n  x\n"
		steps = "  1. tidelock machine describe raft-client\n     then: tidelock node init\n" +
			"  More: the guide\n"
	)
	for all, want := range map[bool]string{
		false: cause + "  also b: B\n" + steps,
		true:  cause + steps + "\nwarning b: B\n  y\n\n/safez fails: machine m has no leader\n",
	} {
		var got strings.Builder
		if err := printReport(&got, r, all); err != nil || got.String() != want {
			t.Errorf("all: %t; got %v and\n%s\nwant\n%s", all, err, &got, want)
		}
	}
}
