package client

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// ownersPerGeneration is the number of the newest tokens whose owners are remembered at least.
const ownersPerGeneration = 32768

// maxPreparedBytes bounds the tokens in owners.prepared. Beyond it, all are forgotten.
const maxPreparedBytes = 4 << 20

// owners remembers whose JSON Web Tokens the nodes have accepted, by the task.user of each token.
type owners struct {
	mu            sync.RWMutex
	newer, former map[string]string
	prepared      map[string]preparedJWT // by token
	preparedBytes int
}

// preparedJWT is what every request with a JSON Web Token needs.
type preparedJWT struct {
	user        string // see task
	credentials []byte // the token alone, encoded
}

// prepare hashes and encodes a token, unless it has done so lately.
func (o *owners) prepare(token string) (jwt preparedJWT, err error) {
	o.mu.RLock()
	jwt, isKnown := o.prepared[token]
	o.mu.RUnlock()
	if isKnown {
		return jwt, nil
	}
	if jwt.credentials, err = wire.EncodeCredentials(core.Credentials{Token: token}); err != nil {
		return jwt, err
	}
	jwt.user = userOfJWT(token)
	o.mu.Lock()
	defer o.mu.Unlock()
	size := max(len(token), core.MaxCredentialLength) // the entry of a short token is no smaller
	if o.preparedBytes += size; o.prepared == nil || o.preparedBytes > maxPreparedBytes {
		o.prepared, o.preparedBytes = map[string]preparedJWT{}, size
	}
	o.prepared[strings.Clone(token)] = jwt
	return jwt, nil
}

// find returns the owner of a token, or an empty string.
func (o *owners) find(user string) string {
	o.mu.RLock()
	defer o.mu.RUnlock()
	if owner := o.newer[user]; owner != "" {
		return owner
	}
	return o.former[user]
}

func (o *owners) add(user, owner string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.newer == nil || len(o.newer) >= ownersPerGeneration {
		o.newer, o.former = map[string]string{}, o.newer
	}
	o.newer[user] = owner
}

// Sibling is New for a client that shares with c what Guard knows as a core.TokenOwners. Both must
// be clients of one cluster. Each is closed by itself.
func (c *Client) Sibling(config Config) (*Client, error) {
	config.given = c.config.given
	sibling, err := New(config)
	if err == nil {
		sibling.owners = c.owners
	}
	return sibling, err
}

// OwnerOf implements core.TokenOwners.
func (g guard) OwnerOf(token string) string {
	if g.client.isAccessOff.Load() || !access.IsJWT(token) {
		return ""
	}
	jwt, _ := g.client.owners.prepare(token) // a token that is too long has no owner
	return g.client.owners.find(jwt.user)
}

// userOfJWT returns the task.user of a JSON Web Token.
func userOfJWT(token string) string {
	sum := sha256.Sum256([]byte(token))
	return ":" + string(sum[:])
}

// learnOwner records whose token a task has, if a reply shows that the node has verified it. Until
// then its claims may be forged.
func (c *Client) learnOwner(t *task, r *wire.Reply) {
	if t.op == wire.OpStatus || !isVerified(r) || c.isAccessOff.Load() {
		return
	}
	t.isOwnerUnknown = false
	if c.owners.find(t.user) == "" {
		c.owners.add(t.user, subjectOf(t.request.Credentials.Token))
	}
}

// isVerified reports whether a node gives such a reply only to a client whom it has identified.
func isVerified(r *wire.Reply) bool {
	switch r.Outcome {
	case wire.OutcomeFailure:
		return r.Code == core.CodeForbidden || r.Index > 0 && r.Code != core.CodeUnauthenticated
	case wire.OutcomeBusy:
		return r.Code == wire.CodeQuota
	}
	return r.Outcome == wire.OutcomeOK
}

// subjectOf returns a name for the issuer and the subject of a JSON Web Token. If it has none, the
// name is that of the token alone.
func subjectOf(token string) string {
	claims := claimsOf(token)
	var issuer, subject string
	if json.Unmarshal(claims["iss"], &issuer) != nil ||
		json.Unmarshal(claims["sub"], &subject) != nil {
		return userOfJWT(token)
	}
	sum := sha256.Sum256([]byte(issuer + "\x00" + subject))
	return "=" + string(sum[:])
}

// claimsOf returns the unverified claims of a JSON Web Token, and nil for anything else.
func claimsOf(token string) map[string]json.RawMessage {
	if !access.IsJWT(token) {
		return nil
	}
	payload, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	var claims map[string]json.RawMessage // the fields of a struct would match SUB too
	if err != nil || json.Unmarshal(payload, &claims) != nil {
		return nil
	}
	return claims
}
