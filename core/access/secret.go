package access

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// The iterations of PBKDF2 for a password.
const (
	Iterations    = 600_000 // of new passwords
	MaxIterations = 5_000_000
)

const (
	saltBytes   = 16
	idBytes     = 6
	tokenPrefix = "tl."
)

// Password is the hash of a password: PBKDF2 with HMAC-SHA-256.
type Password struct {
	Iterations int    `json:"iterations"`
	Salt       []byte `json:"salt"`
	Hash       []byte `json:"hash"`
}

// NewPassword hashes a password with a random salt. Iterations is the usual cost.
func NewPassword(password string, iterations int) (*Password, error) {
	if n := len(password); n == 0 || n > core.MaxCredentialLength {
		return nil, fmt.Errorf("the password has %d bytes, want 1 to %d", n, core.MaxCredentialLength)
	}
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails
	hash, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("hash the password: %w", err)
	}
	return &Password{iterations, salt, hash}, nil
}

// Matches reports whether p is the hash of a password. It is slow on purpose. If p is nil, it takes
// the usual time and returns false, so that the time does not reveal which users exist.
func (p *Password) Matches(password string) bool {
	if p == nil {
		p = &Password{Iterations: Iterations, Salt: make([]byte, saltBytes)}
	}
	hash, err := pbkdf2.Key(sha256.New, password, p.Salt, p.Iterations, sha256.Size)
	return err == nil && subtle.ConstantTimeCompare(hash, p.Hash) == 1
}

func (p *Password) check() error {
	if p != nil && (p.Iterations < 1 || p.Iterations > MaxIterations || len(p.Salt) != saltBytes ||
		len(p.Hash) != sha256.Size) {
		return fmt.Errorf("a password needs 1 to %d iterations, %d bytes of salt and %d of hash",
			MaxIterations, saltBytes, sha256.Size)
	}
	return nil
}

// Token is the stored form of a bearer token.
type Token struct {
	Hash    []byte `json:"hash"`                 // SHA-256
	Expires int64  `json:"expires_ms,omitempty"` // Unix time; zero: never
}

// NewToken returns a random token of a user, tl.USER.RANDOM, and its stored form.
func NewToken(user string, expiresMS int64) (secret string, t Token) {
	secret = tokenPrefix + user + "." + rand.Text()
	hash := sha256.Sum256([]byte(secret))
	return secret, Token{hash[:], expiresMS}
}

// ID returns the public name of a token.
func (t Token) ID() string { return hex.EncodeToString(t.Hash[:min(len(t.Hash), idBytes)]) }

// HasExpired reports whether the token has expired at a Unix time in nanoseconds.
func (t Token) HasExpired(now int64) bool { return t.Expires != 0 && t.Expires <= now/1e6 }

func (t *Token) check() error {
	if t == nil || len(t.Hash) != sha256.Size || t.Expires < 0 {
		return fmt.Errorf("a token needs a hash of %d bytes, and no expiry before 1970", sha256.Size)
	}
	return nil
}

// TokenUser returns the user whose token a secret claims to be, or an empty string.
func TokenUser(secret string) string {
	rest, ok := strings.CutPrefix(secret, tokenPrefix)
	if !ok {
		return ""
	}
	return rest[:max(0, strings.LastIndexByte(rest, '.'))]
}

var (
	wholeToken = quote.Pattern(tokenPattern(1))
	cutToken   = quote.Pattern(tokenPattern(1) + `|\b` + tokenPattern(0.5))
)

// FindTokens returns the parts of a text that have the form of a token or of a JWT.
func FindTokens(text string) []string { return wholeToken().FindAllString(text, -1) }

// HideTokens replaces the tokens and JWTs in a text by "(a token)". An error may quote only the
// start of a value, so at the start of a word, half of the secret is enough.
func HideTokens(text string) string { return cutToken().ReplaceAllString(text, "(a token)") }

// tokenPattern matches tokens and JWTs that have at least a given share of their secret.
func tokenPattern(share float64) string {
	const secret, signature = 26, 43 // see rand.Text; a signature has 256 bits or more
	return fmt.Sprintf(`(?:%s[\w.@-]+\.[A-Z2-7]{%d,}|eyJ[\w-]+\.[\w-]+\.[\w-]{%d,})`,
		regexp.QuoteMeta(tokenPrefix), int(share*secret), int(share*signature))
}

// HasToken reports whether a secret is a token of the user at a Unix time in nanoseconds.
func (u *User) HasToken(secret string, now int64) bool {
	hash := sha256.Sum256([]byte(secret))
	for _, t := range u.Tokens {
		if subtle.ConstantTimeCompare(hash[:], t.Hash) == 1 {
			return !t.HasExpired(now)
		}
	}
	return false
}
