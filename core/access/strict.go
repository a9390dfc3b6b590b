package access

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// From core.LevelStrictGrants on, end users get only what a grant names for them:
//
//  1. A grant without On allows them no topic.
//  2. A wide grant, which is for more than one machine, needs EveryEndUser. Without that, a pattern
//     opens nothing, and Operate and Admin open core.DefaultMachine.
//
// Below that level a policy is loose: a grant allows end users all that it allows their user, as
// far as IsForEndUsers. The rules are for the node that checks a request. No replica applies them.

// markPrefix begins the On of a mark. A grant with EveryEndUser is stored as two grants: itself
// without that field, and its mark, whose On is an operation that does not exist. Nodes of 0.9 keep
// a mark and allow no call for it, so a grant can be confirmed while a rollback is still possible.
const markPrefix = Cluster + ":every-end-user/"

// AtLevel returns the state for a group at a feature level. The level is neither in its digest nor
// in its encoding, so a policy is strict until its level is known. That includes a restored group,
// which has level 1 until its first leader records the level of the backup. End users need level 3.
func (s *State) AtLevel(level core.FeatureLevel) *State {
	p := *s.Policy
	p.isLoose = level >= core.LevelNumbered && level < core.LevelStrictGrants
	if p.isLoose == s.Policy.isLoose {
		return s
	}
	return &State{&p, s.Trail, s.digest}
}

// AllowsEndUser reports whether an end user of u, whose token has some claims, may do something.
func (p *Policy) AllowsEndUser(u *User, a core.Action, claims Claims) bool {
	return IsForEndUsers(a) && u.mayBy(a, claims, func(g Grant) bool {
		return p.isLoose || (a.Kind != Topic || g.On != "") && u.opens(g, machineOf(a))
	})
}

// Opens reports whether a grant of u that covers a machine also does so for its end users.
func (p *Policy) Opens(u *User, g Grant, machine string) bool {
	return p.isLoose || u.opens(g, machine)
}

// LooseGrants returns the grants of a user that give end users more than they will from
// core.LevelStrictGrants on. There are none at that level.
func (p *Policy) LooseGrants(name string) (list []core.LooseGrant) {
	u := p.User(name)
	if u == nil || !p.isLoose {
		return nil
	}
	for _, g := range u.Listed() {
		namesTopics := func(h Grant) bool { return h.On == Topic+":*" && h.scope() == g.scope() }
		l := core.LooseGrant{
			Role: string(g.Role), On: g.On, Machine: g.Machine, EveryEndUser: g.EveryEndUser,
			LosesMachines: g.isWide() && !g.EveryEndUser,
			LosesTopics:   g.On == "" && !slices.ContainsFunc(u.Grants, namesTopics),
		}
		if g.servesEndUsers() && (l.LosesMachines || l.LosesTopics) {
			list = append(list, l)
		}
	}
	return list
}

// CheckForEndUsers returns an error if the change, whose user is that of an issuer, adds a pattern
// of machines that has neither a claim nor EveryEndUser.
func (c *Change) CheckForEndUsers() error {
	for _, g := range c.Grants {
		prefix, isPattern := strings.CutSuffix(g.Machine, "*")
		if c.Op != RevokeRole && isPattern && g.servesEndUsers() && !g.EveryEndUser {
			return fmt.Errorf("%s is an issuer, and the pattern %s has no claim: use --on-machine "+
				"'%s{CLAIM}' to give each end user the machine that their token names, or add "+
				"--every-end-user to give each of them all these machines", c.User, g.Machine, prefix)
		}
	}
	return nil
}

// CheckMarks returns an error if a change adds a grant without EveryEndUser, which the mark of an
// earlier grant would open to end users. A node of 0.9 leaves the mark when it revokes a grant.
func (p *Policy) CheckMarks(c *Change) error {
	for _, g := range c.Grants {
		if c.Op == GrantRole && !g.EveryEndUser && p.User(c.User).hasOnlyMarkOf(g) {
			return fmt.Errorf("an earlier grant %s had --every-end-user, and a part of it is left; "+
				"first run tidelock role revoke with these arguments", g)
		}
	}
	return nil
}

// Stored returns a change as it goes into the log, with marks in place of EveryEndUser. Revoking a
// grant also revokes its mark, or only that if the grant is gone.
func (p *Policy) Stored(c Change) Change {
	u, asked := p.User(c.User), c.Grants
	c.Grants = nil
	for _, g := range asked {
		hasMark := g.EveryEndUser
		if c.Op == RevokeRole {
			hasMark = u != nil && u.hasMarkOf(g)
		}
		g.EveryEndUser = false
		if c.Op != RevokeRole || !u.hasOnlyMarkOf(g) {
			c.Grants = append(c.Grants, g)
		}
		if hasMark {
			g.On = markPrefix + g.On
			c.Grants = append(c.Grants, g)
		}
	}
	return c
}

// Listed returns the grants of the user as they were given, with EveryEndUser in place of marks.
func (u *User) Listed() (list []Grant) {
	for _, g := range u.Grants {
		if !g.isMark() {
			g.EveryEndUser = u.hasMarkOf(g)
			list = append(list, g)
		}
	}
	return list
}

// opens is Policy.Opens for a strict policy.
func (u *User) opens(g Grant, machine string) bool {
	return !g.isWide() || g.Machine == "" && machine == core.DefaultMachine || u.hasMarkOf(g)
}

func (u *User) hasMarkOf(g Grant) bool {
	return slices.ContainsFunc(u.Grants, func(m Grant) bool {
		on, isMark := strings.CutPrefix(m.On, markPrefix)
		return isMark && on == g.On && m.Role == g.Role && m.Machine == g.Machine
	})
}

// hasOnlyMarkOf reports whether a user, who may be nil, has the mark of a grant without the grant.
func (u *User) hasOnlyMarkOf(g Grant) bool {
	return u != nil && u.hasMarkOf(g) && !slices.Contains(u.Grants, g)
}

func (g Grant) isMark() bool { return strings.HasPrefix(g.On, markPrefix) }

// scope returns Machine, or what an empty one stands for.
func (g Grant) scope() string {
	if g.Role == Operate || g.Role == Admin {
		return cmp.Or(g.Machine, "*")
	}
	return cmp.Or(g.Machine, core.DefaultMachine)
}

func (g Grant) isWide() bool { return strings.HasSuffix(g.scope(), "*") }

// servesEndUsers reports whether the grant has a command, a query or a topic for end users.
func (g Grant) servesEndUsers() bool {
	kind, name, _ := strings.Cut(g.On, ":")
	return slices.Contains(readers, g.Role) &&
		(g.On == "" || kind != Cluster && IsForEndUsers(core.Action{Kind: kind, Name: name}))
}

// checkEveryEndUser returns an error if the grant has EveryEndUser to no effect.
func (g Grant) checkEveryEndUser() error {
	if g.EveryEndUser && !(g.isWide() && g.servesEndUsers()) {
		return errors.New("--every-end-user needs a grant of commands, queries or topics on a " +
			"pattern of machines, such as --on-machine 'room-*'")
	}
	if most := MaxPattern - len(markPrefix); g.EveryEndUser && len(g.On) > most {
		return fmt.Errorf("with --every-end-user, --on has at most %d bytes, got %d", most, len(g.On))
	}
	return nil
}
