package core

import (
	"context"
	"errors"
)

// Credentials are what a client presents to prove who it is. An API collects them, and the node
// checks the first of Token, User and Certificate that is set. Nil and the zero value mean an
// anonymous client. They are not modified once they are in use.
type Credentials struct {
	Token          string
	User, Password string
	Certificate    string // common name of a verified client certificate
	// Gateway is the common name of the peer that claims to have verified Certificate. Empty: this
	// process verified it.
	Gateway string
	Address string // remote host:port of the connection; empty: unknown
}

// Limits of Credentials, in bytes.
const (
	MaxCredentialLength = 255      // of each field
	MaxJWTLength        = 16 << 10 // instead, of a Token that is a JSON Web Token
)

// Key returns a value that is equal for clients that present the same credentials, on any
// connection.
func (c *Credentials) Key() Credentials {
	if c == nil {
		return Credentials{}
	}
	key := *c
	key.Address = ""
	return key
}

// String returns a text without secrets, so that none is printed by accident.
func (c Credentials) String() string { return "credentials" }

type credentialsKey struct{}

// WithCredentials returns a context for requests on behalf of a client. If c is nil, it returns
// ctx.
func WithCredentials(ctx context.Context, c *Credentials) context.Context {
	if c == nil {
		return ctx
	}
	return context.WithValue(ctx, credentialsKey{}, c)
}

// CredentialsOf returns the credentials of a context, or nil.
func CredentialsOf(ctx context.Context) *Credentials {
	c, _ := ctx.Value(credentialsKey{}).(*Credentials)
	return c
}

// The codes of failures by which access control refuses a request. It was not carried out.
const (
	CodeUnauthenticated = "unauthenticated" // the credentials are missing or not valid
	CodeForbidden       = "forbidden"       // the user may not do this
)

// IsDenied reports whether err is a *Failure with CodeUnauthenticated or CodeForbidden.
func IsDenied(err error) bool {
	f, ok := errors.AsType[*Failure](err)
	return ok && f != nil && (f.Code == CodeUnauthenticated || f.Code == CodeForbidden)
}

// Action is something that a user may be allowed to do. Package core/access lists the kinds.
type Action struct {
	Kind string `json:"kind"` // such as command or cluster
	Name string `json:"name"` // such as put or status

	Machine string `json:"machine,omitempty"` // the target machine; empty: DefaultMachine
}

// Guard authorizes what an API serves without a Request; a Service checks requests itself.
// CredentialsOf(ctx) identifies the client. The methods may block until ctx ends, and may be called
// from several goroutines. Errors: a *Failure for which IsDenied is true, and others if there is no
// decision.
type Guard interface {
	// Authorize returns nil if the client is allowed the action.
	Authorize(ctx context.Context, a Action) error

	// StatusFor returns Service.Status if the client may see it.
	StatusFor(ctx context.Context) (NodeStatus, error)
}

// UserApplier is a StateMachine that needs to know who sent a command.
type UserApplier interface {
	StateMachine
	// ApplyAs replaces Apply for commands that have users: users[i] sent entries[i], and is empty
	// if that entry has no user.
	ApplyAs(dst []Result, entries []Entry, users []string) ([]Result, error)
}

// ClaimsApplier is a UserApplier that also needs the claims of end users.
type ClaimsApplier interface {
	UserApplier
	// ApplyWithClaims replaces ApplyAs if any command has claims: claims[i] is the JSON object of
	// users[i], and is empty unless that is an end user.
	ApplyWithClaims(dst []Result, entries []Entry, users, claims []string) ([]Result, error)
}
