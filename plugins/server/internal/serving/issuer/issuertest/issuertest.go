// Package issuertest has an issuer of JSON Web Tokens for tests.
package issuertest

import (
	"crypto/ed25519"
	"encoding/json"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Audience is the default of the aud claim.
const Audience = "shop"

// Issuer is an http.Handler that publishes keys. The zero value has none.
type Issuer struct {
	URL string // at which it is served

	mu      sync.Mutex
	keys    []jose.JSONWebKey
	isDown  bool
	fetches int
}

// NewKey returns a private key.
func NewKey(id string) jose.JSONWebKey {
	_, key, _ := ed25519.GenerateKey(nil) // never fails
	return jose.JSONWebKey{Key: key, KeyID: id, Algorithm: string(jose.EdDSA)}
}

// Publish replaces the keys by the public parts of these.
func (i *Issuer) Publish(keys ...jose.JSONWebKey) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.keys = []jose.JSONWebKey{}
	for _, k := range keys {
		i.keys = append(i.keys, k.Public())
	}
}

// SetDown sets whether all requests fail.
func (i *Issuer) SetDown(isDown bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.isDown = isDown
}

// Fetches returns how often the keys were sent.
func (i *Issuer) Fetches() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.fetches
}

// ServeHTTP implements http.Handler.
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.mu.Lock()
	defer i.mu.Unlock()
	var document any = map[string]string{"issuer": i.URL, "jwks_uri": i.URL + "/keys"}
	switch {
	case i.isDown:
		w.WriteHeader(http.StatusBadGateway)
		return
	case r.URL.Path == "/keys":
		document, i.fetches = jose.JSONWebKeySet{Keys: i.keys}, i.fetches+1
	case r.URL.Path != "/.well-known/openid-configuration":
		w.WriteHeader(http.StatusNotFound)
		return
	}
	_ = json.NewEncoder(w).Encode(document) // the client reports it
}

// Token returns a token of the subject ann that is valid for two days. claims are added to these,
// or replace them; nil removes one.
func (i *Issuer) Token(key jose.JSONWebKey, claims map[string]any) string {
	all := map[string]any{
		"iss": i.URL, "aud": Audience, "sub": "ann", "exp": time.Now().Add(48 * time.Hour).Unix(),
	}
	maps.Copy(all, claims)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	signer, err := jose.NewSigner(
		jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key}, nil)
	if err != nil {
		panic(err)
	}
	token, err := jwt.Signed(signer).Claims(all).Serialize()
	if err != nil {
		panic(err)
	}
	return token
}
