package access

import (
	"fmt"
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

// longForm is the form of a token that stands for one that is too long: its size, and the limit.
const longForm = "too-long:%d:%d"

// WithinLimit returns a token that has at most limit bytes, or else a short one that stands for it
// on the way to a node. Only the node may refuse it: while access control is off, it is ignored.
func WithinLimit(token string, limit int) string {
	if len(token) > limit {
		return fmt.Sprintf(longForm, len(token), limit)
	}
	return token
}

// WrongToken returns the refusal of a token that is neither valid nor a JSON Web Token.
func WrongToken(token string) *core.Failure {
	message := "the token is wrong, has expired or was revoked"
	var size, limit int
	if _, err := fmt.Sscanf(token, longForm, &size, &limit); err == nil {
		message = fmt.Sprintf("the token has %d bytes, at most %d", size, limit)
		if limit == core.MaxCredentialLength {
			message += " unless it is a JWT"
		}
	}
	return &core.Failure{Code: core.CodeUnauthenticated, Message: message}
}

// Account returns the stored user whose roles a user or an end user has, or nil.
func (p *Policy) Account(name string) *User {
	if u := p.User(name); u != nil || !IsEndUser(name) {
		return u
	}
	return p.User(name[:strings.IndexByte(name, ':')])
}
