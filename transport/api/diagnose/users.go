package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

var causeTokenEnds = declareCause(cause{
	name: "token_ends", severity: Warning, subject: subjectAccess,
	page: "docs/operate/access.md#credentials",
	meaning: "A user's last token is in the last quarter of its lifetime and expires " +
		"within 14 days, or has just expired.",
})

// endingTokens detects tokens that expire soon.
func endingTokens(v *View) []Finding {
	for _, r := range v.answeringMembers() {
		if t := r.Node.Status.EndingTokens; t.Count > 0 {
			f := finding(Warning, causeTokenEnds, nil, "a token expires soon, and its user has no later "+
				"one; the client that has it will then be refused")
			first, verb := time.UnixMilli(t.FirstMS), "expires"
			if first.UnixNano() <= r.Node.Status.Time {
				f.Text, verb = "a token has expired, and its user has no later one; the client that has it "+
					"is refused", "expired"
			}
			f.saw("such tokens: %d; the first %s at %s", t.Count, verb, first.UTC().Format(time.RFC3339))
			f.advise(run("tidelock token list").as(actLook), do(actFixClients, "give the client a new "+
				"token from tidelock token create, or revoke one that is no longer used"))
			return []Finding{f}
		}
	}
	return nil
}

// newestIssuers returns the issuers of all members, each from the one that has applied most.
func (v *View) newestIssuers() (list []core.IssuerStatus) {
	members := v.answeringMembers()
	slices.SortStableFunc(members, func(a, b *Replica) int {
		return cmp.Compare(b.Group.AppliedIndex, a.Group.AppliedIndex)
	})
	for _, r := range members {
		for _, i := range r.Node.Status.Issuers {
			if !slices.ContainsFunc(list, func(o core.IssuerStatus) bool { return o.Name == i.Name }) {
				list = append(list, i)
			}
		}
	}
	return list
}

// eachMatching calls f for each machine that has a status, and whose name matches a pattern.
func (v *View) eachMatching(patterns []string, f func(name string, g core.GroupStatus)) {
	check := func(name string, g core.GroupStatus) {
		if g.AppliedIndex > 0 && slices.ContainsFunc(patterns, func(p string) bool {
			prefix, isPrefix := strings.CutSuffix(p, "*")
			return p == name || isPrefix && strings.HasPrefix(name, prefix)
		}) {
			f(name, g)
		}
	}
	check(core.DefaultMachine, v.furthest())
	for _, m := range v.machines {
		check(m.group.Name, m.furthest())
	}
}

var causeUnlimitedUsers = declareCause(cause{
	name: "unlimited_users", severity: Warning, subject: subjectAccess,
	page:  "docs/operate/access.md#quotas",
	scope: ofMachine,
	meaning: "End users can write to a machine without a size limit, or have no quota of " +
		"connections.",
})

// unlimitedUsers detects end users of whom one can take all room or all connections.
func unlimitedUsers(v *View) (list []Finding) {
	for _, i := range v.newestIssuers() {
		f, steps := newMerged(Warning, causeUnlimitedUsers), []Step(nil)
		v.eachMatching(i.Writes, func(name string, g core.GroupStatus) {
			if g.MaxSize == 0 && (g.Size > 0 || g.Installed > 0) { // only a Lua machine has a size
				f.add(name, nil, "it has no size limit, and the end users of %s may write", i.Name)
				steps = append(steps, run("tidelock machine set %s --max-size SIZE", name))
			} else if !i.HasQuota {
				f.include(name, nil)
			}
		})
		steps = steps[:min(len(steps), maxNamed)]
		if !i.HasQuota {
			f.saw("the user %s has no quota of connections", i.Name)
			steps = append(steps, run("tidelock user quota %s --connections 32", i.Name))
		}
		list = append(list, f.end("one end user can take all free capacity or all connections of %s",
			func(string) { f.advise(steps...) })...)
	}
	return list
}
