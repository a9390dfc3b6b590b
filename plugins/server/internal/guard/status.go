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
		if u == nil || !p.Enabled {
			continue
		}
		s.HasQuota = u.Quota.Connections > 0
		for _, g := range u.Grants {
			machines := cmp.Or(g.Machine, core.DefaultMachine)
			if g.Machine == "" && (g.Role == access.Admin || g.Role == access.Operate) {
				machines = "*"
			}
			if prefix, claim, _ := g.Claim(); claim != "" {
				machines = prefix + "*"
			}
			if g.On == "" && g.Role != access.Gateway && g.Role != access.Provision {
				s.Watches = append(s.Watches, machines)
			}
			if (g.Role == access.Write || g.Role == access.Admin) &&
				(g.On == "" || strings.HasPrefix(g.On, access.Command+":")) {
				s.Writes = append(s.Writes, machines)
			}
		}
	}
	return issuers
}
