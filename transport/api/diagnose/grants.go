package diagnose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

var causeLooseGrant = declareCause(cause{
	name: "loose_grant", severity: Warning, subject: subjectAccess,
	page: "docs/operate/upgrade.md#enable-the-new-features",
	meaning: "A grant gives end users topics or machines that it does not name for them. It blocks " +
		"`cluster upgrade`.",
})

// looseGrants detects the grants whose meaning changes at core.LevelStrictGrants.
func looseGrants(v *View) (list []Finding) {
	for _, i := range v.newestIssuers() {
		for _, l := range i.LooseGrants {
			g := access.Grant{
				Role: access.Role(l.Role), On: l.On, Machine: l.Machine, EveryEndUser: l.EveryEndUser,
			}
			f := finding(Warning, causeLooseGrant, nil, "the grant %s gives every end user of %s more "+
				"than it names for them", g.String(), i.Name)
			if l.LosesMachines {
				f.saw("each of them reaches all machines that match %s", cmp.Or(g.Machine, "*"))
			}
			if l.LosesTopics {
				f.saw("each of them may watch all topics; a grant with --on topic:NAME gives only one")
			}
			f.saw("feature level %d ends that, so the upgrade is refused", core.LevelStrictGrants)
			f.adviseIf(when(ifChosen, nil, "they do not need that, and no program logs in as %s", i.Name),
				replaceGrant(i.Name, g, l)...)
			f.adviseIf(when(ifChosen, nil, "every end user is to keep that"),
				confirmGrant(i.Name, g, l)...)
			list = append(list, f)
		}
	}
	return list
}

// confirmGrant returns the steps after which end users keep all that a grant gives them.
func confirmGrant(user string, g access.Grant, l core.LooseGrant) (steps []Step) {
	if l.LosesMachines {
		g.EveryEndUser = true
		steps = append(steps, grantRole(user, g, g.On))
	}
	if l.LosesTopics {
		steps = append(steps, grantRole(user, g, access.Topic+":*"))
	}
	return steps
}

// replaceGrant returns the steps that leave end users the commands and queries of a grant, on their
// own machines. The new grant comes first, so that no request is refused in between.
func replaceGrant(user string, old access.Grant, l core.LooseGrant) []Step {
	g, on := old, []string{cmp.Or(old.On, access.Query+":*")}
	if old.On == "" && (old.Role == access.Write || old.Role == access.Admin) {
		on = append(on, access.Command+":*")
	}
	if l.LosesMachines {
		g.Role, g.Machine = access.Read, "MACHINE"
		if old.Role == access.Write || old.Role == access.Admin {
			g.Role = access.Write
		}
	}
	grant := grantRole(user, g, on...)
	if l.LosesMachines {
		grant.Fill = []string{g.Machine}
		grant = grant.saying("with a MACHINE that has a claim, such as %s{tenant}",
			cmp.Or(strings.TrimSuffix(old.Machine, "*"), "tenant-"))
	}
	revoke := run("tidelock role revoke %s %s", user, string(old.Role))
	return []Step{grant, revoke.withGrant(old, old.On)}
}

// grantRole returns the command that grants g, with some patterns in place of its On.
func grantRole(user string, g access.Grant, on ...string) Step {
	return run("tidelock role grant %s %s", user, string(g.Role)).withGrant(g, on...)
}

// withGrant adds the flags of g to a command, with some patterns in place of its On.
func (s Step) withGrant(g access.Grant, on ...string) Step {
	for _, pattern := range slices.DeleteFunc(on, func(p string) bool { return p == "" }) {
		s.Command = append(s.Command, "--on", pattern)
	}
	if g.Machine != "" {
		s.Command = append(s.Command, "--on-machine", g.Machine)
	}
	if g.EveryEndUser {
		s.Command = append(s.Command, "--every-end-user")
	}
	return s
}
