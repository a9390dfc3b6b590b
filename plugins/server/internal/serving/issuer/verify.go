package issuer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/go-jose/go-jose/v4"
	josejson "github.com/go-jose/go-jose/v4/json"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

const (
	// earlyTime is how far the clock of an issuer may be ahead, for the nbf claim.
	earlyTime = time.Minute
	// maxVerifiedBytes bounds the tokens that are remembered. Beyond it, all are forgotten.
	maxVerifiedBytes = 16 << 20
)

// algorithms are all asymmetric, so that a public key cannot serve as a secret.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512,
	jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// otherTypes are values of the header typ for tokens that an issuer signs with the same keys and
// claims, and that prove no login (RFC 8725, section 3.12).
var otherTypes = []string{"logout+jwt", "secevent+jwt", "token-introspection+jwt"}

// logoutEvent is in the claim events of a logout token, which need not have a type.
const logoutEvent = "http://schemas.openid.net/event/backchannel-logout"

// tokenClaims are the claims that are checked. Those that RFC 7519 lacks may have any type.
type tokenClaims struct {
	jwt.Claims
	Client any `json:"client_id"`
	Events any `json:"events"`
}

// ErrWaiting is returned by Verify for a token that can be checked after the next fetch.
var ErrWaiting = errors.New("issuer: the keys are being fetched")

var errReplaced = errors.New("issuer: the keys were replaced during the check")

// Identity is what a token proves.
type Identity struct {
	Issuer string // the issuer's name, which is the name of a stored user
	Name   string // ISSUER:SUBJECT
	Claims string // those of Config.Claims that the token has, a JSON object

	Naming access.Claims // all claims that can name a machine in a grant; shared, and not modified

	ClaimNames []string // the claims from which the first three fields follow; likewise
}

// verified is a token with a valid signature.
type verified struct {
	Identity
	issuer  *issuer
	keys    *keySet // the key set that contains its key
	expires time.Time
}

// Verify returns the identity that a token currently proves. Errors: a *core.Failure with
// core.CodeUnauthenticated, ErrWaiting, and core.ErrBusy if the issuer does not answer. Errors
// never include any part of the token.
func (s *Set) Verify(token string) (Identity, error) {
	s.mu.RLock()
	v := s.verified[token]
	s.mu.RUnlock()
	if v != nil && v.keys == s.current(v.issuer) && s.now().Before(v.expires) {
		return v.Identity, nil
	}
	v, err := s.verify(token)
	for err == errReplaced {
		v, err = s.verify(token)
	}
	if err != nil {
		return Identity{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes += len(token); s.bytes > maxVerifiedBytes {
		s.verified, s.bytes = map[string]*verified{}, len(token)
	}
	s.verified[strings.Clone(token)] = v
	return v.Identity, nil
}

// OwnerOf returns the end user of a token that Verify has accepted lately, or an empty string.
func (s *Set) OwnerOf(token string) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if v := s.verified[token]; v != nil {
		return v.Name
	}
	return ""
}

// verify checks the claims first, so that only a token that is otherwise valid causes a fetch.
func (s *Set) verify(token string) (*verified, error) {
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return nil, refuse("the token is malformed, or not signed with an asymmetric algorithm")
	}
	var claims tokenClaims
	header, payload := &signed.Signatures[0].Protected, signed.UnsafePayloadWithoutVerification()
	if !utf8.Valid(payload) || josejson.Unmarshal(payload, &claims) != nil {
		return nil, refuse("the claims of the token are malformed")
	}
	if err := checkKind(header, &claims); err != nil {
		return nil, err
	}
	i, isKnown := s.find(claims.Issuer, claims.Audience, claims.Client)
	switch {
	case !isKnown:
		return nil, refuse("the iss claim of the token is not the url of an issuer of this node")
	case i == nil && claims.Audience == nil && claims.Client != nil:
		return nil, refuse("the token is for another audience: it has no aud claim, and its client_id " +
			"is not the audience of an issuer with accept_client_id")
	case i == nil:
		return nil, refuse("the token is for another audience")
	}
	if err := checkClaims(&claims.Claims, s.now()); err != nil {
		return nil, err
	}
	v := &verified{issuer: i, keys: s.current(i), expires: claims.Expiry.Time()}
	if !v.keys.verify(signed) {
		return nil, s.doubt(i, token, header.KeyID, v.keys)
	}
	v.Issuer, v.Name, v.ClaimNames = i.name, i.name+":"+claims.Subject, i.claimNames
	v.Claims, v.Naming, err = i.keep(payload)
	return v, err
}

// checkKind refuses what is signed like the token of a login, and is something else.
func checkKind(header *jose.Header, c *tokenClaims) error {
	kind, _ := header.ExtraHeaders[jose.HeaderType].(string)
	events, _ := c.Events.(map[string]any)
	critical, _ := header.ExtraHeaders["crit"].([]any)
	switch kind = strings.TrimPrefix(strings.ToLower(kind), "application/"); {
	case slices.Contains(otherTypes, kind) || events[logoutEvent] != nil:
		return refuse("the token is a logout, event or introspection token, which proves no login; " +
			"send an access token or an ID token")
	case header.ExtraHeaders["b64"] == false, // RFC 7797, section 7
		slices.ContainsFunc(critical, func(name any) bool { return name != "b64" }):
		return refuse("the header of the token has an extension that is not supported")
	}
	return nil
}

// checkClaims checks the subject and the times.
func checkClaims(c *jwt.Claims, now time.Time) error {
	switch {
	case c.Subject == "":
		return refuse("the token has no sub claim")
	case len(c.Subject) > access.MaxSubject:
		return refuse("the sub claim has %d bytes, at most %d", len(c.Subject), access.MaxSubject)
	case strings.ContainsFunc(c.Subject, isUnclear):
		return refuse("the sub claim has a control character, or is not UTF-8")
	case c.Expiry == nil:
		return refuse("the token has no exp claim")
	case !now.Before(c.Expiry.Time()):
		return refuse("the token has expired")
	case c.NotBefore != nil && now.Add(earlyTime).Before(c.NotBefore.Time()):
		return login.NotValidYet.Failure()
	}
	return nil
}

// isUnclear reports whether a character may not be in a subject. Decoding turns all that is not
// UTF-8 into unicode.ReplacementChar, which would give several subjects one name.
func isUnclear(r rune) bool { return unicode.IsControl(r) || r == unicode.ReplacementChar }

// verify reports whether a token has the signature of a key of the set, which may be nil. An id
// rules a key out only if both the token and the key have one.
func (k *keySet) verify(signed *jose.JSONWebSignature) bool {
	header := &signed.Signatures[0].Protected
	return k != nil && slices.ContainsFunc(k.keys, func(key jose.JSONWebKey) bool {
		if header.KeyID != "" && key.KeyID != "" && header.KeyID != key.KeyID ||
			key.Algorithm != "" && key.Algorithm != header.Algorithm {
			return false
		}
		_, err := signed.Verify(key.Key)
		return err == nil
	})
}

// keep returns the claims of a payload that the script gets, and those that grants may use.
func (i *issuer) keep(payload []byte) (string, access.Claims, error) {
	var all map[string]any
	decoder := json.NewDecoder(bytes.NewReader(payload))
	decoder.UseNumber()
	if decoder.Decode(&all) != nil {
		return "", nil, refuse("the claims of the token are malformed")
	}
	kept := map[string]any{}
	for _, name := range i.Claims {
		if value := all[name]; value != nil {
			kept[name] = value
		}
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(kept); err != nil {
		return "", nil, fmt.Errorf("encode the claims: %w", err)
	}
	claims := strings.TrimSuffix(text.String(), "\n")
	if len(claims) > access.MaxClaims {
		return "", nil, refuse("the claims to keep have %d bytes, at most %d", len(claims),
			access.MaxClaims)
	}
	return claims, access.ClaimsOf(all), nil
}

func refuse(format string, args ...any) error {
	return &core.Failure{Code: core.CodeUnauthenticated, Message: fmt.Sprintf(format, args...)}
}
