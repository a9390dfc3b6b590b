package access

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Op is the operation of a Change. It is named after the command of tidelock.
type Op string

// The operations, and the fields of Change that they use besides User.
const (
	Enable      Op = "access enable"  // no User
	Disable     Op = "access disable" // no User
	AddUser     Op = "user add"       // Password, Grants
	RemoveUser  Op = "user remove"
	SetPassword Op = "user password" // Password; nil removes it
	SetQuota    Op = "user quota"    // Quota
	GrantRole   Op = "role grant"    // Grants
	RevokeRole  Op = "role revoke"   // Grants
	CreateToken Op = "token create"  // Token
	RevokeToken Op = "token revoke"  // TokenID; no User
)

// Change is a change of a Policy. Its JSON form is part of the format of the log. It contains
// hashes, but no secrets.
type Change struct {
	Op       Op        `json:"op"`
	User     string    `json:"user,omitempty"`
	Password *Password `json:"password,omitempty"`
	Grants   []Grant   `json:"grants,omitempty"`
	Quota    Quota     `json:"quota,omitzero"`
	Token    *Token    `json:"token,omitempty"`
	TokenID  string    `json:"token_id,omitempty"`
	// Level is the feature level of the group from core.LevelNumbered on, and zero before. The node
	// sets it, not the client.
	Level core.FeatureLevel `json:"level,omitempty"`
}

// The codes of failures of a Change.
const (
	CodeInvalid  = "invalid"
	CodeExists   = "exists"
	CodeNotFound = "not_found"
	CodeNoAdmin  = "no_admin" // access control would be on without an admin
)

// edits holds the operations on one user. Each modifies a copy.
var edits = map[Op]func(c *Change, u *User, e *core.Entry) *core.Failure{
	AddUser: func(c *Change, u *User, e *core.Entry) *core.Failure {
		u.Password, u.Since = c.Password, e.Index
		return c.grant(u, e)
	},
	RemoveUser: func(*Change, *User, *core.Entry) *core.Failure { return nil },
	SetPassword: func(c *Change, u *User, e *core.Entry) *core.Failure {
		u.Password, u.Since = c.Password, e.Index
		return nil
	},
	SetQuota: func(c *Change, u *User, _ *core.Entry) *core.Failure {
		u.Quota = c.Quota
		return nil
	},
	GrantRole: (*Change).grant, RevokeRole: (*Change).revoke,
	CreateToken: (*Change).createToken, RevokeToken: (*Change).revokeToken,
}

// Check returns an error if the change is malformed, has a grant that allows nothing, or has a
// token in place of a name.
func (c *Change) Check() error {
	if len(FindTokens(c.User)) > 0 {
		return errors.New("the name of a user is logged and listed, so it must not be a token; give " +
			"the name")
	}
	if err := c.checkForm(); err != nil {
		return err
	}
	for _, g := range c.Grants {
		if err := cmp.Or(g.checkUseful(), g.checkEveryEndUser()); err != nil {
			return err
		}
	}
	return nil
}

// checkForm is the part of Check that replicas repeat. It does not depend on the table of
// operations, which later versions may extend.
func (c *Change) checkForm() error {
	needsUser := c.Op != Enable && c.Op != Disable && c.Op != RevokeToken
	switch {
	case needsUser && edits[c.Op] == nil:
		return fmt.Errorf("unknown operation %.64q", c.Op)
	case (needsUser || c.User != "") && !IsName(c.User):
		return fmt.Errorf("the name %.80q must have 1 to %d letters, digits or _-.@, and not begin "+
			"with @", c.User, MaxName)
	case (c.Op == RevokeToken || c.TokenID != "") && len(c.TokenID) != 2*idBytes:
		return fmt.Errorf("the ID of a token has %d characters, want %d", len(c.TokenID), 2*idBytes)
	}
	u := User{Password: c.Password, Grants: c.Grants, Quota: c.Quota}
	if c.Op == CreateToken {
		return errors.Join(c.Token.check(), u.check())
	}
	return u.check()
}

// NamesMachine reports whether a grant has a Machine.
func (c *Change) NamesMachine() bool {
	return slices.ContainsFunc(c.Grants, func(g Grant) bool { return g.Machine != "" })
}

// check returns an error if a field other than the name is malformed or exceeds a limit.
func (u *User) check() error {
	switch q := u.Quota; {
	case len(u.Grants) > MaxGrants:
		return fmt.Errorf("a user has at most %d grants", MaxGrants)
	case len(u.Tokens) > MaxTokens:
		return fmt.Errorf("a user has at most %d tokens", MaxTokens)
	case min(q.Requests, q.Bytes, q.Connections) < 0:
		return errors.New("a quota must not be negative")
	}
	errs := []error{u.Password.check()}
	for _, g := range u.Grants {
		errs = append(errs, g.check())
	}
	for _, t := range u.Tokens {
		errs = append(errs, t.check())
	}
	return errors.Join(errs...)
}

// String describes the change without its hashes.
func (c *Change) String() string {
	words := []string{string(c.Op), c.User, c.TokenID}
	for _, g := range c.Grants {
		words = append(words, g.String())
	}
	if c.Token != nil {
		words = append(words, c.Token.ID())
	}
	if q := c.Quota; c.Op == SetQuota {
		words = append(words,
			fmt.Sprintf("requests=%d bytes=%d connections=%d", q.Requests, q.Bytes, q.Connections))
	}
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
}

// With returns the policy after an entry's change, or why the change is refused.
func (p *Policy) With(c *Change, e *core.Entry) (*Policy, *core.Failure) {
	if err := c.checkForm(); err != nil {
		return nil, refusal(CodeInvalid, "%v", err)
	}
	next := *p
	next.Index = e.Index
	// A node reads the changes in its log before it applies the raise that precedes them.
	next.isLoose = p.isLoose && c.Level < core.LevelStrictGrants
	if c.Op == Enable || c.Op == Disable {
		if next.Enabled = c.Op == Enable; next.Enabled && !p.Enabled {
			next.began = p.birth(c, e)
		}
	} else if f := next.edit(c, e); f != nil {
		return nil, f
	}
	switch {
	case !next.Enabled || next.admins > 0:
		return &next, nil
	case c.Op == Enable: // a replicated result, so it keeps the name of the link
		return nil, refusal(CodeNoAdmin,
			"there is no admin; raft-client user add NAME --role admin adds one")
	}
	return nil, refusal(CodeNoAdmin, "%s is the last admin, and access control is on", c.User)
}

// birth returns the index of a change for MayOwn, or zero if the group can have nodes that do not
// record it. A group that has recorded one has no such nodes, even while a restore has lowered its
// level.
func (p *Policy) birth(c *Change, e *core.Entry) core.Index {
	if c.Level < core.LevelSessionOwners && p.began == 0 {
		return 0
	}
	return e.Index
}

// edit carries out an operation on one user.
func (p *Policy) edit(c *Change, e *core.Entry) *core.Failure {
	old := p.User(c.User)
	if c.Op == RevokeToken {
		if old = p.ownerOf(c.TokenID); old == nil {
			return refusal(CodeNotFound, "there is no token %s", c.TokenID)
		}
	}
	switch {
	case c.Op == AddUser && old != nil:
		return refusal(CodeExists, "user %s exists already", c.User)
	case c.Op == AddUser && p.count >= MaxUsers:
		return refusal(CodeInvalid, "a cluster has at most %d users", MaxUsers)
	case c.Op == AddUser:
		old = &User{Name: c.User, Added: p.birth(c, e)}
	case old == nil:
		return refusal(CodeNotFound, "there is no user %s", c.User)
	case c.Op == CreateToken && p.ownerOf(c.Token.ID()) != nil:
		return refusal(CodeExists, "token %s exists already", c.Token.ID())
	}
	u := new(*old)
	u.Grants, u.Tokens = slices.Clone(u.Grants), slices.Clone(u.Tokens)
	if f := edits[c.Op](c, u, e); f != nil {
		return f
	}
	if err := u.check(); err != nil {
		return refusal(CodeInvalid, "%v", err)
	}
	if c.Op == RemoveUser {
		u = nil
	}
	p.set(old.Name, u)
	return nil
}

// ownerOf returns the only user who has a token with this ID, or nil.
func (p *Policy) ownerOf(id string) *User { return p.User(lookup(p.owners, id)) }

func (c *Change) grant(u *User, _ *core.Entry) *core.Failure {
	for _, g := range c.Grants {
		if !slices.Contains(u.Grants, g) {
			u.Grants = append(u.Grants, g)
		}
	}
	return nil
}

func (c *Change) revoke(u *User, e *core.Entry) *core.Failure {
	for _, g := range c.Grants {
		i := slices.Index(u.Grants, g)
		if i < 0 {
			return refusal(CodeNotFound, "user %s has no grant %s", u.Name, g)
		}
		u.Grants, u.Since = slices.Delete(u.Grants, i, i+1), e.Index
	}
	return nil
}

// createToken also removes the tokens of the user that have expired.
func (c *Change) createToken(u *User, e *core.Entry) *core.Failure {
	u.Tokens = slices.DeleteFunc(u.Tokens, func(t Token) bool { return t.HasExpired(e.Time) })
	u.Tokens = append(u.Tokens, *c.Token)
	return nil
}

func (c *Change) revokeToken(u *User, e *core.Entry) *core.Failure {
	u.Tokens = slices.DeleteFunc(u.Tokens, func(t Token) bool { return t.ID() == c.TokenID })
	u.Since = e.Index
	return nil
}

func refusal(code, format string, args ...any) *core.Failure {
	return &core.Failure{Code: code, Message: fmt.Sprintf(format, args...)}
}
