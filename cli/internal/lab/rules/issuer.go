package rules

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

// The settings of an Issuer.
const (
	IssuerAddr     = "127.0.4.1:80"
	IssuerURL      = "http://" + IssuerAddr
	IssuerAudience = "board"
)

// Issuer signs the tokens of end users, and publishes its keys as an http.Handler. Call Rotate
// first. Its methods may be called from several goroutines.
type Issuer struct {
	mu      sync.Mutex
	keys    []*signingKey // the last one signs
	delay   time.Duration
	isDown  bool
	fetches int // answers with keys
}

type signingKey struct {
	id      string // empty: none
	private ed25519.PrivateKey
}

func newSigningKey(id string) *signingKey {
	_, private, _ := ed25519.GenerateKey(nil) // never fails
	return &signingKey{id, private}
}

func inBase64(data []byte) string { return base64.RawURLEncoding.EncodeToString(data) }

// sign returns a token of a subject that is valid for an hour.
func (k *signingKey) sign(subject string) string {
	header := `{"alg":"EdDSA"}`
	if k.id != "" {
		header = fmt.Sprintf(`{"alg":"EdDSA","kid":%q}`, k.id)
	}
	claims := fmt.Appendf(nil, `{"iss":%q,"aud":%q,"sub":%q,"exp":%d}`, IssuerURL, IssuerAudience,
		subject, time.Now().Add(time.Hour).Unix())
	text := inBase64([]byte(header)) + "." + inBase64(claims)
	return text + "." + inBase64(ed25519.Sign(k.private, []byte(text)))
}

// Rotate makes a key with an id, which may be empty, the one that signs. It withdraws an earlier
// key with that id.
func (i *Issuer) Rotate(id string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.keys = slices.DeleteFunc(i.keys, func(k *signingKey) bool { return k.id == id })
	i.keys = append(i.keys, newSigningKey(id))
}

// Set sets how long each answer takes, and whether it is an error.
func (i *Issuer) Set(delay time.Duration, isDown bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.delay, i.isDown = delay, isDown
}

func (i *Issuer) current() *signingKey {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.keys[len(i.keys)-1]
}

func (i *Issuer) publishes(k *signingKey) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.Contains(i.keys, k)
}

// ServeHTTP implements http.Handler. A slow answer has the keys of the time of its request.
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var document any = map[string]string{"issuer": IssuerURL, "jwks_uri": IssuerURL + "/keys"}
	i.mu.Lock()
	delay, isDown := i.delay, i.isDown
	if r.URL.Path == "/keys" && !isDown {
		var keys []map[string]string
		for _, k := range i.keys {
			x := inBase64(k.private.Public().(ed25519.PublicKey))
			keys = append(keys, map[string]string{"kty": "OKP", "crv": "Ed25519", "kid": k.id, "x": x})
		}
		document, i.fetches = map[string]any{"keys": keys}, i.fetches+1
	}
	i.mu.Unlock()
	time.Sleep(delay)
	if isDown {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	_ = json.NewEncoder(w).Encode(document) // the node reports it
}
