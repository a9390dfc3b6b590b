package login

import (
	"errors"

	"github.com/tidelock-raft/tidelock/core"
)

// Provisional is a refusal of an end user's token that may be accepted later. It has the code of
// all other refusals of tokens, so its message identifies it in every protocol, and never changes.
type Provisional string

const untilFetched = "; the node has not fetched the keys since it first saw the token"

// The provisional refusals.
const (
	UnknownKey     Provisional = "the token is not signed by a key of its issuer" + untilFetched
	WrongSignature Provisional = "the signature of the token is wrong" + untilFetched
	NotValidYet    Provisional = "the token is not valid yet"
)

// Failure returns the refusal as an error.
func (p Provisional) Failure() *core.Failure {
	return &core.Failure{Code: core.CodeUnauthenticated, Message: string(p)}
}

// IsProvisional reports whether err is the Failure of a Provisional.
func IsProvisional(err error) bool {
	f, ok := errors.AsType[*core.Failure](err)
	return ok && (*f == *UnknownKey.Failure() || *f == *WrongSignature.Failure() ||
		*f == *NotValidYet.Failure())
}
