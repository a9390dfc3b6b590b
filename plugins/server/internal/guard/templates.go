package guard

import (
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// templates are the machines that no claim opens. A value is never modified.
type templates struct {
	policy    *access.Policy
	granted   map[string]bool // those that a grant of policy names
	directory *directory.Directory
	used      map[string]bool // those that a machine of directory was created like
}

func (t *templates) has(machine string) bool { return t.granted[machine] || t.used[machine] }

// templatesOf returns the templates of a policy and of the node's directory. It reads the users and
// the groups only after they have changed.
func (g *Guard) templatesOf(p *access.Policy) *templates {
	d, old := g.directory(), g.templates.Load()
	if old != nil && old.policy == p && old.directory == d {
		return old
	}
	t := new(templates)
	if old != nil {
		*t = *old
	}
	if t.policy != p {
		t.policy, t.granted = p, map[string]bool{}
		for _, u := range p.Users() {
			for _, grant := range u.Grants {
				if grant.Like != "" {
					t.granted[grant.Like] = true
				}
			}
		}
	}
	if t.directory != d {
		t.directory, t.used = d, map[string]bool{}
		for _, group := range d.Groups {
			if group.Like != "" && group.State != directory.Dropped {
				t.used[group.Like] = true
			}
		}
	}
	g.templates.Store(t)
	return t
}
