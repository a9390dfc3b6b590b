package diagnose

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

var causeNotServing = declareCause(cause{
	name: "not_serving", severity: errorOrWarning, subject: subjectNodes,
	page:           "docs/operate/monitor.md#status-and-logs",
	sparesReplicas: true,
	meaning:        "A node has logged why its script, an API or its routes do not work.",
})

// notServing detects the parts of nodes that have logged why they do not work.
func notServing(v *View) (list []Finding) {
	for _, r := range v.answered() {
		for _, p := range r.Node.Status.Logged {
			if p.Part == "" {
				continue
			}
			f := r.finding(Error, causeNotServing, "node %d: %s", r.ID, p.Text)
			if p.Warning {
				f.Severity = Warning
			}
			f.saw("it logged this %v ago, about its %s", ago(p), p.Part)
			if p.Part == "script" {
				v.adviseOnScript(&f, r)
			} else {
				f.advise(do(actFollowError, "remove the cause, and restart node %d if this stays",
					r.ID).at(r.ID).stopping())
			}
			list = append(list, f)
		}
	}
	return list
}

// adviseOnScript completes the finding about a node that cannot install the first script. It
// explains why the other nodes are not ready, too.
func (v *View) adviseOnScript(f *Finding, r *Replica) {
	for _, o := range v.answered() {
		if o != r && o.Group.UnreadyCause == core.UnreadyNoScript {
			f.Nodes = append(f.Nodes, o.ID)
		}
	}
	slices.Sort(f.Nodes)
	f.saw("no request succeeds until a script is installed")
	f.advise(do(actFollowError, "give all nodes a binary that can run the script, or restart node "+
		"%d with another --script", r.ID))
}

// quoteLogs adds the errors that nodes have logged to the findings that name only a symptom.
func (v *View) quoteLogs(findings []Finding) {
	for i := range findings {
		f := &findings[i]
		if !f.cause().isSymptom {
			continue
		}
		for _, r := range v.answered() {
			for _, p := range r.Node.Status.Logged {
				isAbout := slices.Contains(f.Nodes, r.ID) || slices.Contains(f.Nodes, p.Peer)
				if p.Part == "" && isAbout && (p.Machine == "" || slices.Contains(f.Machines, p.Machine)) {
					f.saw("node %d logged %v ago: %s", r.ID, ago(p), p.Text)
				}
			}
		}
	}
}

func ago(p core.LoggedProblem) time.Duration {
	return (time.Duration(p.AgoMS) * time.Millisecond).Round(time.Second)
}
