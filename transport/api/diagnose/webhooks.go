package diagnose

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// fewFailures is how many signatures in a row may fail without a finding.
const fewFailures = 2

// hasWebhook reports whether the configuration of a node that has answered has a webhook for a
// machine.
func (r *Replica) hasWebhook(name, machine string) bool {
	s := r.Node.Status
	return s.UnsignedRoutes || slices.ContainsFunc(s.Webhooks, func(w core.WebhookStatus) bool {
		return w.Name == name && access.Machines(w.Machines).Has(machine)
	})
}

// missingWebhooks detects members that would refuse the deliveries of a webhook. The node that
// receives a request checks it, so those without a replica of the machine count, too.
func missingWebhooks(v *View) (list []Finding) {
	if v.Leader == nil || v.Leader.Node.Status == nil {
		return nil
	}
	machine := cmp.Or(v.Leader.Group.Name, core.DefaultMachine)
	for _, name := range v.Leader.Node.Status.ScriptWebhooks {
		about := slices.DeleteFunc(cmp.Or(v.cluster, v).answeringMembers(), func(r *Replica) bool {
			return r.hasWebhook(name, machine)
		})
		if len(about) == 0 {
			continue
		}
		f := finding(Warning, "webhook_missing", about, "the script receives the webhook %s, but the "+
			"configuration of %s lacks it", name, count(len(about), "node"))
		for _, r := range about {
			f.saw("node %d refuses its deliveries with the status 503", r.ID)
		}
		f.advise(do(actReconfigure, "add [webhook.%s] to the configuration file, or %s to its key "+
			"machines, and restart these nodes", name, machine).at(f.Nodes...))
		list = append(list, f)
	}
	return list
}

// failingWebhooks detects webhooks whose signatures keep failing, or whose secrets cannot be read.
func failingWebhooks(v *View) (list []Finding) {
	var all []string
	for _, r := range v.answeringMembers() {
		for _, w := range r.Node.Status.Webhooks {
			all = append(all, w.Name)
		}
	}
	slices.Sort(all)
	for _, name := range slices.Compact(all) {
		if f := failingWebhook(v, name); f != nil {
			list = append(list, *f)
		}
	}
	return list
}

func failingWebhook(v *View, name string) *Finding {
	var about []*Replica
	var troubles []core.WebhookStatus
	for _, r := range v.answeringMembers() {
		for _, w := range r.Node.Status.Webhooks {
			if w.Name == name && (w.SecretError != "" || keepsFailing(w)) {
				about, troubles = append(about, r), append(troubles, w)
			}
		}
	}
	if about == nil {
		return nil
	}
	f := finding(Warning, "webhook_fails", about, "%s may refuse the deliveries of the webhook %s",
		names(about), name)
	for i, w := range troubles {
		if w.SecretError != "" {
			f.saw("node %d keeps its earlier secrets, and would not start: %s", about[i].ID, w.SecretError)
		}
		if keepsFailing(w) {
			f.saw("node %d has refused %d in a row, within %v: %s", about[i].ID, w.Failures,
				(time.Duration(w.FailingMS) * time.Millisecond).Round(time.Second), w.Error)
		}
	}
	f.advise(do(actFixService, "put the sender's secret into the secret_file of [webhook.%s], "+
		"which is read without a restart; if the timestamp is wrong, set the clock",
		name).at(f.Nodes...), askAgain("after the next delivery"))
	return &f
}

func keepsFailing(w core.WebhookStatus) bool {
	return w.Failures > fewFailures && w.FailingMS >= failingFor.Milliseconds()
}
