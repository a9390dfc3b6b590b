package access

import (
	"errors"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// Limits of a Policy. All replicas must use the same values.
const (
	MaxUsers   = 10_000
	MaxName    = 64  // bytes of the name of a user
	MaxGrants  = 64  // of a user
	MaxTokens  = 64  // of a user
	MaxPattern = 255 // bytes of Grant.On
)

// Users that may do everything and are in no Policy.
const (
	NodeUser     = "@node"     // code in the process of a node
	RecoveryUser = "@recovery" // anyone who can write to the data directory of a node
)

// FirstAdmin is the user that a new cluster gets if its clients need a login.
const FirstAdmin = "admin"

// GatewayMark is the token by which a gateway tells a node that its clients need a login. It is
// refused like any wrong token.
const GatewayMark = "gateway-needs-login"

// IsBuiltIn reports whether a name is NodeUser or RecoveryUser.
func IsBuiltIn(name string) bool { return name == NodeUser || name == RecoveryUser }

// Policy holds the users of a group. Neither it nor its users are modified: a change makes a copy,
// which shares the other users. The zero value is that of a group that has never had a user.
type Policy struct {
	Enabled bool
	Index   core.Index // the entry that last changed it
	began   core.Index // the entry that last turned it on; zero below core.LevelSessionOwners
	isLoose bool       // see State.AtLevel
	Floor   Floor      // replaces users in a group of the machine directory; else zero
	users   *trie[*User]
	owners  *trie[string] // user names by token ID
	count   int           // number of users
	admins  int           // users whose Admin role is not limited to actions or machines
	limited int           // users who have a grant for some machines only
	digest  uint64        // the XOR of the digests of the users
}

// User is a user. Its JSON form is part of the format of snapshots.
type User struct {
	Name     string    `json:"name"`
	Password *Password `json:"password,omitempty"`
	Tokens   []Token   `json:"tokens,omitempty"`
	Grants   []Grant   `json:"grants,omitempty"`
	Quota    Quota     `json:"quota,omitzero"`
	// Since is the entry that added the user, or last revoked a right or a secret.
	Since core.Index `json:"since"`
	// Added is the entry that added the user. It is zero if that was below core.LevelSessionOwners.
	Added core.Index `json:"added,omitempty"`
}

// Quota limits a user's use of each node. Zero means no limit.
type Quota struct {
	Requests    int64 `json:"requests,omitempty"` // per second
	Bytes       int64 `json:"bytes,omitempty"`    // total size of unanswered requests
	Connections int64 `json:"connections,omitempty"`
}

// ErrQuota matches every QuotaError.
var ErrQuota = errors.New("access: quota exceeded")

// QuotaError is the core.ErrBusy of a user who exceeds a Quota.
type QuotaError string

// Error names the user and the quota.
func (e QuotaError) Error() string { return string(e) }

// Is reports whether target is ErrQuota or core.ErrBusy.
func (e QuotaError) Is(target error) bool { return target == ErrQuota || target == core.ErrBusy }

// User returns a user, or nil.
func (p *Policy) User(name string) *User { return lookup(p.users, name) }

// Users returns all users, sorted by name.
func (p *Policy) Users() []*User {
	return slices.SortedFunc(p.users.values(), func(a, b *User) int {
		return strings.Compare(a.Name, b.Name)
	})
}

// Upholds reports whether a user is still allowed everything that the policy at an index allowed.
func (p *Policy) Upholds(user string, checked core.Index) bool {
	if !p.Enabled || IsBuiltIn(user) || isOfRoutes(user) {
		return true
	}
	if p.Floor.History != 0 {
		return checked >= p.Floor.Index
	}
	u := p.Account(user)
	return u != nil && u.Since <= checked && checked <= p.Index
}

// MayOwn reports whether a session or a key that an entry created can belong to the current user of
// a name. It cannot if the entry precedes the user, or the last time that access control was turned
// on, because someone else may have created it. The empty name stands for all clients.
func (p *Policy) MayOwn(user string, created core.Index) bool {
	if user == "" {
		return true
	}
	u := p.Account(user)
	return created > p.began && (u == nil || created > u.Added)
}

// Born returns the first index at which a user can own sessions and keys. It differs for a later
// user of the same name, and for every user after access control was turned off and on.
func (p *Policy) Born(user string) core.Index {
	if u := p.Account(user); u != nil {
		return max(p.began, u.Added)
	}
	return p.began
}

// set replaces a user in a policy that is not shared yet; nil removes the user.
func (p *Policy) set(name string, u *User) {
	before, after := p.tally(p.User(name), -1), p.tally(u, 1)
	p.users = p.users.with(name, u)
	for _, id := range before {
		if !slices.Contains(after, id) {
			p.owners = p.owners.with(id, "")
		}
	}
	for _, id := range after {
		if !slices.Contains(before, id) {
			p.owners = p.owners.with(id, name)
		}
	}
}

// tally adds a user, who may be nil, to the totals n times, and returns the IDs of the tokens.
func (p *Policy) tally(u *User, n int) (ids []string) {
	if u == nil {
		return nil
	}
	p.count, p.digest = p.count+n, p.digest^strictjson.Digest(u)
	if slices.Contains(u.Grants, Grant{Role: Admin}) {
		p.admins += n
	}
	if slices.ContainsFunc(u.Grants, Grant.isForSomeMachines) {
		p.limited += n
	}
	for _, t := range u.Tokens {
		ids = append(ids, t.ID())
	}
	return ids
}

// IsName reports whether a user can have this name.
func IsName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.@"
	return name != "" && len(name) <= MaxName && name[0] != '@' && strings.Trim(name, allowed) == ""
}
