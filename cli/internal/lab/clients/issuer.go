package main

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

const (
	audience = "shop"
	endUsers = 256
)

// issuer is a login service that has given a JWT to each of its end users.
type issuer struct {
	*httptest.Server // serves the public key
	tokens           []string
}

// startIssuer signs with RS256 and usual claims, as most services do.
func startIssuer() (*issuer, error) {
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, err
	}
	key := jose.JSONWebKey{Key: private, KeyID: "1", Algorithm: string(jose.RS256)}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, nil)
	if err != nil {
		return nil, err
	}
	keys := jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}}
	i := &issuer{Server: httptest.NewServer(http.HandlerFunc(
		func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(keys) // the node asks again
		}))}
	for user := range endUsers {
		token, err := jwt.Signed(signer).Claims(map[string]any{
			"iss": i.URL, "aud": audience, "sub": rand.Text(), "jti": rand.Text(),
			"iat": time.Now().Unix(), "exp": time.Now().Add(24 * time.Hour).Unix(), "tenant": "acme",
			"email": fmt.Sprintf("user%d@example.test", user), "scope": "openid profile email",
		}).Serialize()
		if err != nil {
			i.Close()
			return nil, err
		}
		i.tokens = append(i.tokens, token)
	}
	return i, nil
}
