package api

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

const (
	// lateTime is how long after the expiry of its token a stream asks the node.
	lateTime = 10 * time.Millisecond
	// maxExpiry is the last second of the year 9999.
	maxExpiry = 253402300799
)

// Expiry returns the claim exp of a JSON Web Token, and whether credentials, which may be nil, have
// one. It does not verify the token.
func Expiry(from *core.Credentials) (time.Time, bool) {
	if from == nil || !access.IsJWT(from.Token) {
		return time.Time{}, false
	}
	var claims map[string]json.RawMessage // a struct would also match EXP
	var seconds float64
	payload, err := base64.RawURLEncoding.DecodeString(strings.Split(from.Token, ".")[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil ||
		json.Unmarshal(claims["exp"], &seconds) != nil || seconds <= 0 {
		return time.Time{}, false
	}
	return time.Unix(int64(min(seconds, maxExpiry)), 0), true
}

// AgreedTime returns the time by which the cluster lets credentials expire. g is the guard of the
// default machine. If it does not know that time, or is nil, this is the time of the host.
func AgreedTime(g core.Guard) time.Time {
	if clock, ok := g.(interface{ AgreedTime() time.Time }); ok {
		return clock.AgreedTime()
	}
	return time.Now()
}

// atExpiry returns a channel that receives once the token of ctx has expired, or nil. A stream then
// sends a query, and ends if the node refuses it: only nodes know whether access control is on.
func atExpiry(ctx context.Context, g core.Guard) <-chan time.Time {
	expires, ok := Expiry(core.CredentialsOf(ctx))
	if !ok {
		return nil
	}
	return time.After(expires.Add(lateTime).Sub(AgreedTime(g)))
}
