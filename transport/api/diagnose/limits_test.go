package diagnose

import (
	"fmt"
	"slices"
)

// This file has the rules that all findings of the tests must keep. The tests call checkedFindings,
// checkedReport and checkedOverview. The lab counts the remedies of its seeds too.

func (v *View) checkedFindings() []Finding { return mustKeepLimits(v.Findings()) }

func (v *View) checkedReport() Report {
	r := v.Report()
	mustKeepLimits(r.Findings)
	return r
}

func (v *View) checkedOverview() Overview {
	o := v.Overview()
	mustKeepLimits(o.Findings)
	return o
}

// mustKeepLimits panics if a finding breaks a rule. The test of links in core/internal/tidy checks
// that the guide of each cause exists, because docs/reference/findings.md links to it.
func mustKeepLimits(findings []Finding) []Finding {
	root := ""
	for _, f := range findings {
		if f.Follows == "" {
			root = f.Cause
		}
		broken := ""
		switch {
		case len(f.Remedies) == 0 || len(f.Remedies) > MaxRemedies:
			broken = fmt.Sprint("has ", len(f.Remedies), " remedies")
		case f.Guide == "" || f.Guide != f.cause().page:
			broken = "lacks the guide of its cause"
		case f.Follows != "" && f.Follows != root:
			broken = "is not behind the finding that it follows from"
		case slices.ContainsFunc(f.Remedies, destroysUnseen):
			broken = "destroys data that no step has shown or saved"
		}
		if broken != "" {
			panic(fmt.Sprintf("%s %s: %q", f.Cause, broken, f.Next))
		}
	}
	return findings
}

// destroysUnseen reports whether a remedy deletes data before a step has shown or saved that.
func destroysUnseen(r Remedy) bool {
	for _, s := range r.Steps {
		has := func(word string) bool { return slices.Contains(s.Command, word) }
		switch {
		case s.Act == actLook, s.Act == actPlan, s.Act == actCopyData, has("save"), has("--save"):
			return false
		case s.Act == actDeleteAside, has("drop"), has("resync"), has("accept-replay"):
			return true
		}
	}
	return false
}
