package guard

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// withRights returns issuers with the rights of their end users.
func withRights(issuers []core.IssuerStatus, p *access.Policy) []core.IssuerStatus {
	issuers = slices.Clone(issuers)
	for i := range issuers {
		s, u := &issuers[i], p.User(issuers[i].Name)
		s.LooseGrants = p.LooseGrants(s.Name)
		if u == nil || !p.Enabled {
			continue
		}
		s.HasQuota = u.Quota.Connections > 0
		for _, g := range u.Grants {
			machines := g.Machine
			if machines == "" && g.Role == access.Admin && p.Opens(u, g, "*") {
				machines = "*"
			}
			if prefix, claim, _ := g.Claim(); claim != "" {
				machines = prefix + "*"
			}
			machines = cmp.Or(machines, core.DefaultMachine)
			if (g.Role == access.Write || g.Role == access.Admin) && p.Opens(u, g, machines) &&
				(g.On == "" || strings.HasPrefix(g.On, access.Command+":")) {
				s.Writes = append(s.Writes, machines)
			}
		}
	}
	return issuers
}

// checkGrants returns an error for a grant that would give end users other machines than it says.
func (g *Guard) checkGrants(c *access.Change) error {
	isItsIssuer := func(i core.IssuerStatus) bool { return i.Name == c.User }
	if !slices.ContainsFunc(g.config.Issuers.Status(), isItsIssuer) {
		return g.policy().CheckMarks(c)
	}
	return cmp.Or(c.CheckForEndUsers(), g.policy().CheckMarks(c))
}
