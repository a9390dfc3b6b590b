package diagnose

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// pricedLanguage is the first version of the language whose steps bound the time of a command.
const pricedLanguage = 7

// minLargeState is the size in bytes from which a state can explain a slow change of the script.
const minLargeState = 1 << 20

// culprit has the long commands of one function and user.
type culprit struct {
	subject, function string
	replicas          []*Replica
	newest            []core.LongCommand // the latest long command of each replica
}

var causeLongCommand = declareCause(cause{
	name: "long_command", severity: errorOrWarning, subject: subjectScripts,
	page:  "docs/scripts/debug.md#a-slow-command",
	scope: ofMachine, sparesReplicas: true,
	meaning: "An entry, or a query of a machine in Go, has been running for 1 s. It stays a " +
		"warning for 10 minutes afterwards.",
})

// longCommands detects commands that run for seconds, or did so lately.
func longCommands(v *View) (list []Finding) {
	var all []*culprit
	for _, r := range v.answered() {
		for _, c := range slices.Backward(r.Node.Status.LongCommands) {
			i := slices.IndexFunc(all, func(o *culprit) bool { return o.subject == c.Subject() })
			if i < 0 {
				i, all = len(all), append(all, &culprit{subject: c.Subject(), function: c.Function})
			}
			if o := all[i]; !slices.Contains(o.replicas, r) {
				o.replicas, o.newest = append(o.replicas, r), append(o.newest, c)
			}
		}
	}
	for _, o := range all {
		if f := o.finding(v); len(f.Remedies) > 0 { // nothing can be done about a set-up that has ended
			list = append(list, f)
		}
	}
	return list
}

func (o *culprit) finding(v *View) Finding {
	f := finding(Warning, causeLongCommand, o.replicas, "%s has blocked all others", o.subject)
	if slices.ContainsFunc(o.newest, func(c core.LongCommand) bool { return c.Running }) {
		f = finding(Error, causeLongCommand, o.replicas, "%s is slow and blocks all others", o.subject)
		if !o.newest[0].Query {
			f.advise(do(actWait, "wait until it ends; a node that is restarted runs it again"))
		} else {
			v.adviseToLeaveQuery(&f, o.replicas)
		}
	}
	for i, c := range o.newest {
		took := time.Duration(c.MS) * time.Millisecond
		if id := o.replicas[i].ID; c.Running {
			f.saw("node %d has been running %s for %v", id, c.Place(), took)
		} else {
			ago := (time.Duration(c.AgoMS) * time.Millisecond).Round(time.Second)
			f.saw("node %d ran %s for %v, until %v ago", id, c.Place(), took, ago)
		}
	}
	replacesScript := o.function == reserved.Push || o.function == reserved.Rollback
	switch language := o.newest[0].Language; {
	case o.function == reserved.Expiry:
		f.advise(do(actFixScript, "many rows have expired at once: spread their times"))
	case replacesScript && slices.ContainsFunc(o.replicas, hasLargeState):
		f.advise(do(actFixScript, "let the script's invariant read fewer rows, or migrate the state in "+
			"parts: commands wait during each push, plan and rollback"))
		f.adviseIf(persists(), do(actFixHost, "check the load of the hosts").at(f.Nodes...))
	case replacesScript || o.function == reserved.Install || o.function == reserved.Upgrade:
		// The entry compiles and sets up a script, which happens only once.
	case language == 0:
		f.advise(do(actFollowError, "change the machine in Go, and restart the nodes with it: its "+
			"functions must be short, and one that calls its own node never ends"))
	case language < pricedLanguage:
		f.advise(run("tidelock script upgrade").saying("in version %d of the language, steps do not "+
			"bound time", language))
		fallthrough
	default:
		f.advise(do(actFixScript, "lower limits.steps in the script, or let the command do less at a "+
			"time"))
	}
	return f
}

// adviseToLeaveQuery advises another leader, if a query blocks this one.
func (v *View) adviseToLeaveQuery(f *Finding, blocked []*Replica) {
	at := slices.IndexFunc(v.answeringMembers(), func(r *Replica) bool {
		return r.isVoter() && !slices.Contains(blocked, r)
	})
	if at >= 0 && slices.Contains(blocked, v.Leader) {
		f.advise(run("tidelock cluster transfer %d", v.answeringMembers()[at].ID).
			saying("let a node lead that the query does not block"))
	}
}

func hasLargeState(r *Replica) bool { return r.Group != nil && r.Group.Size >= minLargeState }
