package access

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// An end user is known to an issuer of JSON Web Tokens, and is in no Policy. The name is
// ISSUER:SUBJECT, where ISSUER is the stored user whose roles and quota apply.

// Limits of end users, in bytes. All replicas must use the same values.
const (
	MaxSubject = 255
	MaxEndUser = MaxName + 1 + MaxSubject // of the name
	MaxClaims  = 2048                     // of the claims that are kept, in JSON
)

// IsEndUser reports whether an end user can have this name.
func IsEndUser(name string) bool {
	issuer, subject, _ := strings.Cut(name, ":")
	return subject != "" && len(subject) <= MaxSubject && IsName(issuer)
}

// IsForEndUsers reports whether a grant can allow an action to an end user. Topics that begin with
// @ are the machine's own, and their events may have the data of any user.
func IsForEndUsers(a core.Action) bool {
	return a.Kind == Command || a.Kind == Query ||
		a.Kind == Topic && !strings.HasPrefix(a.Name, "@") ||
		IsOperation(a, Describe) || IsOperation(a, Session)
}

// IsJWT reports whether a secret has the form of a JSON Web Token, and not that of a Token.
func IsJWT(secret string) bool {
	return secret != "" && !strings.HasPrefix(secret, tokenPrefix) && strings.Count(secret, ".") == 2
}

// MaxSecret returns how many bytes a token of this form may have.
func MaxSecret(token string) int {
	if IsJWT(token) {
		return core.MaxJWTLength
	}
	return core.MaxCredentialLength
}

// Account returns the stored user whose roles a user or an end user has, or nil.
func (p *Policy) Account(name string) *User {
	if u := p.User(name); u != nil || !IsEndUser(name) {
		return u
	}
	return p.User(name[:strings.IndexByte(name, ':')])
}
