package guard

import "github.com/tidelock-raft/tidelock/core/access"

// templates are the machines that a grant of access.Provision names, and that no claim opens. Other
// machines stay open although one was created like them: they may be those of tenants. A value is
// never modified.
type templates struct {
	policy *access.Policy
	names  map[string]bool
}

// templatesOf returns the templates of a policy. It reads the users only after they have changed.
func (g *Guard) templatesOf(p *access.Policy) *templates {
	if t := g.templates.Load(); t != nil && t.policy == p {
		return t
	}
	t := &templates{policy: p, names: map[string]bool{}}
	for _, u := range p.Users() {
		for _, grant := range u.Grants {
			if grant.Like != "" {
				t.names[grant.Like] = true
			}
		}
	}
	g.templates.Store(t)
	return t
}
