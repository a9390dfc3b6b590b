package guard

import (
	"cmp"
	"crypto/subtle"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// identity is the sender of a call.
type identity struct {
	account *access.User // whose roles and quota apply
	name    string
	claims  string // empty unless it is an end user

	naming    access.Claims // all claims of an end user that can name a machine
	templates *templates    // of the policy that has account; nil unless it is an end user

	claimNames []string // see access.Identity
}

func (who *identity) may(a core.Action) bool {
	if who.claims == "" {
		return who.account.May(a)
	}
	naming := who.naming
	if who.templates.names[a.Machine] {
		naming = nil
	}
	return who.templates.policy.AllowsEndUser(who.account, a, naming)
}

// refusalOf returns the refusal of an intent. A client looks a machine up before it drops it, so
// the refusal of that also names the right to drop.
func (who *identity) refusalOf(in *intent) *core.Failure {
	f, machine := who.refusal(in.action), cmp.Or(in.instead.Machine, in.action.Machine)
	isLookup := in.instead == access.Provisioning(machine, "") && machine != core.DefaultMachine
	isTemplate := slices.ContainsFunc(who.account.Grants, func(g access.Grant) bool {
		return g.Role == access.Provision && g.Like == machine
	})
	switch {
	case who.claims != "":
	case isTemplate && (isLookup || in.action == access.Provisioning(machine, in.action.Name)):
		f = access.Forbidden(who.name, access.Provisioning(machine, ""))
		f.Message += ", which is a template of that user"
	case isLookup:
		f.Message += fmt.Sprintf(", nor create or drop the machine %.64s", machine)
	}
	return f
}

// refusal returns the refusal of an action. An end user who may do nothing on a machine gets one
// refusal for all requests, which is also that for a machine that does not exist.
func (who *identity) refusal(a core.Action) *core.Failure {
	anything := core.Action{Kind: access.Cluster, Name: access.Describe, Machine: a.Machine}
	if who.claims == "" || who.may(anything) {
		f := access.Forbidden(who.name, a)
		if a.Kind == access.Topic && access.IsForEndUsers(a) && who.account.MayWith(a, who.naming) {
			f.Message += "; end users get only the topics that a grant names with --on"
		}
		return f
	}
	f := access.Forbidden(who.name, anything)
	if who.templates.policy.AllowsEndUser(who.account, anything, who.naming) {
		f.Message += "; it is a template, which a claim never opens"
		return f
	}
	for _, g := range who.account.Grants {
		prefix, claim, suffix := g.Claim()
		if claim == "" || !strings.HasPrefix(a.Machine, prefix) {
			continue
		}
		if values := who.naming[claim]; len(values) > 0 {
			f.Message += fmt.Sprintf("; the claim %s of the token is for %s", claim, prefix+values[0]+suffix)
		} else {
			f.Message += fmt.Sprintf("; the token lacks the claim %s, or that is not an integer or a "+
				"string of lower-case letters, digits, - and _", claim)
		}
		break
	}
	return f
}

// identify returns the user or the end user that the credentials of a call identify. After
// login.ErrWaiting, the call waits and is checked again.
func (b *batch) identify(c *call) (identity, error) {
	if from := c.request.Credentials; b.guard.config.Issuers != nil && from != nil &&
		access.IsJWT(from.Token) {
		return b.endUser(c)
	}
	u, err := b.authenticate(c)
	if err != nil {
		return identity{}, err
	}
	return identity{account: u, name: u.Name}, nil
}

// authenticate returns the stored user that the credentials of a call identify.
func (b *batch) authenticate(c *call) (*access.User, error) {
	switch from := c.request.Credentials; {
	case from == nil:
	case access.IsJWT(from.Token):
		return nil, unauthenticated("the token is a JWT, and this node has no issuer")
	case from.Token != "":
		u := b.policy.User(access.TokenUser(from.Token))
		if u == nil || !u.HasToken(from.Token, b.guard.config.Agreed.Wall()) {
			return nil, access.WrongToken(from.Token)
		}
		return u, nil
	case from.User != "":
		u := b.policy.User(from.User)
		return u, b.guard.checkPassword(c, u)
	case from.Certificate != "":
		return b.userOfCertificate(from)
	}
	return nil, access.Anonymous()
}

func (b *batch) userOfCertificate(from *core.Credentials) (*access.User, error) {
	if forward := access.Operation("forward"); from.Gateway != "" {
		if u := b.policy.User(from.Gateway); u == nil || !u.May(forward) {
			return nil, access.Forbidden(from.Gateway, forward)
		}
	}
	u := b.policy.User(from.Certificate)
	if u == nil {
		return nil, unauthenticated(
			fmt.Sprintf("the certificate belongs to %.64q, who is not a user", from.Certificate))
	}
	return u, nil
}

func unauthenticated(message string) error {
	return &core.Failure{Code: core.CodeUnauthenticated, Message: message}
}

// isRecovery reports whether a client has sent the recovery token.
func (b *batch) isRecovery(from *core.Credentials) bool {
	return b.recovery != "" && from != nil && subtle.ConstantTimeCompare(
		[]byte(nodedir.RecoverySecret(from.Token)), []byte(nodedir.RecoverySecret(b.recovery))) == 1
}

// IsRecovery reports whether a client has sent the recovery token. It reads the disk.
func (g *Guard) IsRecovery(from *core.Credentials) bool {
	return (&batch{recovery: g.recoveryToken()}).isRecovery(from)
}

// recoveryToken returns the recovery token in the data directory, or an empty string.
func (g *Guard) recoveryToken() string {
	token, err := nodedir.ReadRecoveryToken(vfs.OS(), g.config.Dir, g.config.Clock.Wall())
	if err != nil {
		g.config.Log.Warn("the recovery token is ignored", "err", err)
	}
	return token
}
