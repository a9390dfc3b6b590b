package diagnose

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// fewFailures is how many requests in a row may fail without a finding.
const fewFailures = 2

// hasWebhook reports whether the configuration of a node that has answered has a webhook for a
// machine.
func (r *Replica) hasWebhook(name, machine string) bool {
	s := r.Node.Status
	return s.UnsignedRoutes || slices.ContainsFunc(s.Webhooks, func(w core.WebhookStatus) bool {
		return w.Name == name && access.Machines(w.Machines).Has(machine)
	})
}

var causeWebhookMissing = declareCause(cause{
	name: "webhook_missing", severity: Warning, subject: subjectRoutes,
	page:  "docs/scripts/routes.md#configure-a-webhook",
	scope: ofMachine, mergeKey: byText,
	meaning: "The script receives a webhook for which a node has no section.",
})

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
		f := finding(Warning, causeWebhookMissing, about, "the script receives the webhook %s, but the "+
			"configuration of %s lacks it", name, english.Plural(len(about), "node", ""))
		for _, r := range about {
			f.saw("node %d refuses its deliveries with the status 503", r.ID)
		}
		f.advise(do(actReconfigure, "add [webhook.%s] to the configuration file, or %s to its key "+
			"machines, and restart these nodes", name, machine).at(f.Nodes...))
		list = append(list, f)
	}
	return list
}

// webhookAt is a webhook in the status of a member.
type webhookAt struct {
	*Replica
	core.WebhookStatus
}

var (
	causeWebhookFails = declareCause(cause{
		name: "webhook_fails", severity: Warning, subject: subjectRoutes,
		page: "docs/scripts/routes.md#configure-a-webhook",
		meaning: "A node keeps failing to verify the requests of a webhook, or cannot read its " +
			"secrets.",
	})
	causeWebhookRefused = declareCause(cause{
		name: "webhook_refused", severity: Warning, subject: subjectRoutes,
		page: "docs/scripts/routes.md#webhook-deliveries",
		meaning: "Verified deliveries keep being refused: for their id, for lack of space, by the " +
			"rate or by the script.",
	})
)

// failingWebhooks detects webhooks whose requests keep failing, or whose secrets cannot be read.
func failingWebhooks(v *View) (list []Finding) {
	byName := map[string][]webhookAt{}
	for _, r := range v.answeringMembers() {
		for _, w := range r.Node.Status.Webhooks {
			byName[w.Name] = append(byName[w.Name], webhookAt{r, w})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		list = slices.Concat(list, unverifiedRequests(name, byName[name]),
			refusedDeliveries(name, byName[name]))
	}
	return list
}

// unverifiedRequests detects nodes that cannot verify the requests of a webhook.
func unverifiedRequests(name string, all []webhookAt) []Finding {
	f := finding(Warning, causeWebhookFails, nil, "")
	for _, w := range all {
		isStranger := w.IsUnsigned && slices.ContainsFunc(all, func(o webhookAt) bool {
			return o.HasVerified && o.Header == w.Header // so the sender does use this header
		})
		fails := keepsFailing(w.Failures, w.FailingMS) && !isStranger
		if fails || w.SecretError != "" {
			f.Nodes = append(f.Nodes, w.ID)
		}
		if w.SecretError != "" {
			f.saw("node %d keeps its earlier secrets, and would not start: %s", w.ID, w.SecretError)
		}
		if fails && w.IsUnsigned {
			f.saw("node %d has verified none since it started, and %d have come without the header %s; "+
				"they may be a stranger's", w.ID, w.Failures, w.Header)
		} else if fails {
			f.saw("node %d has refused %d in a row, within %v: %s", w.ID, w.Failures,
				inSeconds(w.FailingMS), w.Error)
		}
	}
	if len(f.Nodes) == 0 {
		return nil
	}
	f.Text = quote.Sprintf("%s may refuse the deliveries of the webhook %s", nodeNames(f.Nodes), name)
	f.advise(do(actFixService, "put the sender's secret into the secret_file of [webhook.%s], "+
		"which is read without a restart; if the timestamp is wrong, set the clock; if the body is too "+
		"large, have the sender send less", name).at(f.Nodes...), askAgain("after the next delivery"))
	f.adviseIf(persists(), do(actReconfigure, "correct scheme, header, prefix or encoding in "+
		"[webhook.%s], and restart these nodes one by one; a proxy must pass the headers and the body "+
		"unchanged", name).at(f.Nodes...))
	return []Finding{f}
}

// refusedDeliveries detects nodes at which the verified deliveries of a webhook keep failing.
func refusedDeliveries(name string, all []webhookAt) []Finding {
	f := finding(Warning, causeWebhookRefused, nil,
		"deliveries of the webhook %s keep being refused, although their signatures match", name)
	for _, w := range all {
		if keepsFailing(w.Refusals, w.RefusingMS) {
			f.Nodes = append(f.Nodes, w.ID)
			f.saw("node %d has refused %d within %v, the last with %s", w.ID, w.Refusals,
				inSeconds(w.RefusingMS), w.Refusal)
		}
	}
	if len(f.Nodes) == 0 {
		return nil
	}
	f.advise(do(actFixScript, "if the status is from a route, push a script that accepts the "+
		"deliveries; if they lack an id, have the sender add one; if the machine, a disk or the "+
		"memory is full, delete data or add capacity"), askAgain("after the next delivery"))
	f.adviseIf(persists(), do(actReconfigure, "for the status 429, raise webhooks in rate of "+
		"[routes]; for dropped deliveries, set id_header to a header that differs for each event; "+
		"restart these nodes one by one").at(f.Nodes...))
	return []Finding{f}
}

func keepsFailing(n int, ms int64) bool {
	return n > fewFailures && ms >= failingFor.Milliseconds()
}

func inSeconds(ms int64) time.Duration {
	return (time.Duration(ms) * time.Millisecond).Round(time.Second)
}
