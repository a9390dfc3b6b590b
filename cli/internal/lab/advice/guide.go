package advice

import (
	"slices"

	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// asRead returns findings in the order in which a person reads them: first the causes, and then
// what only cluster why --all prints in full. The finding down gets the rarer cases of its guide.
func asRead(findings []diagnose.Finding) []diagnose.Finding {
	var causes, effects []diagnose.Finding
	for _, f := range findings {
		if f.Cause == "down" {
			f.Remedies = slices.Concat(f.Remedies[:1], lostNodeGuide(f), f.Remedies[1:])
		}
		if f.Follows == "" {
			causes = append(causes, f)
		} else {
			effects = append(effects, f)
		}
	}
	return append(causes, effects...)
}

// lostNodeGuide returns the cases of docs/operate/recover.md#a-node-is-lost that down may lack.
func lostNodeGuide(f diagnose.Finding) []diagnose.Remedy {
	remedy := func(condition, act string, command ...string) diagnose.Remedy {
		return diagnose.Remedy{
			If:    &diagnose.Condition{Name: condition, Nodes: f.Nodes},
			Steps: []diagnose.Step{{Act: act, Nodes: f.Nodes, Command: command}},
		}
	}
	return []diagnose.Remedy{
		remedy("refuses", "ask_there", "tidelock", "cluster", "why", "--data", "DIR"),
		remedy("refuses", "follow_error"),
		remedy("persists", "fix_network"),
	}
}
