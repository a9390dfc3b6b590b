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

// IssuerAudience is the audience of all tokens of an Issuer.
const IssuerAudience = "board"

// Issuer signs the tokens of end users, and publishes its keys as an http.Handler. Its methods
// may be called from several goroutines.
type Issuer struct {
	Name string // in the configuration of the nodes; the user with this name has the roles
	Addr string // where it has to be served

	mu      sync.Mutex
	keys    []*signingKey // the last one signs
	delay   time.Duration
	isDown  bool
	fetches int // answers with keys
}

// NewIssuer returns an issuer with one key.
func NewIssuer(name, addr string) *Issuer {
	i := &Issuer{Name: name, Addr: addr}
	i.Rotate("a")
	return i
}

// URL returns the claim iss of its tokens.
func (i *Issuer) URL() string { return "http://" + i.Addr }

// Sign returns a token of a subject, by the newest key.
func (i *Issuer) Sign(subject string) string { return i.current().sign(subject) }

type signingKey struct {
	url     string // of its issuer
	id      string // empty: none
	private ed25519.PrivateKey
}

func (i *Issuer) newKey(id string) *signingKey {
	_, private, _ := ed25519.GenerateKey(nil) // never fails
	return &signingKey{i.URL(), id, private}
}

func inBase64(data []byte) string { return base64.RawURLEncoding.EncodeToString(data) }

// sign returns a token of a subject that outlasts the keys of commands.
func (k *signingKey) sign(subject string) string {
	header := `{"alg":"EdDSA"}`
	if k.id != "" {
		header = fmt.Sprintf(`{"alg":"EdDSA","kid":%q}`, k.id)
	}
	claims := fmt.Appendf(nil, `{"iss":%q,"aud":%q,"sub":%q,"exp":%d}`, k.url, IssuerAudience,
		subject, time.Now().Add(3*time.Hour).Unix())
	text := inBase64([]byte(header)) + "." + inBase64(claims)
	return text + "." + inBase64(ed25519.Sign(k.private, []byte(text)))
}

// Rotate makes a key with an id, which may be empty, the one that signs. It withdraws an earlier
// key with that id.
func (i *Issuer) Rotate(id string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.keys = slices.DeleteFunc(i.keys, func(k *signingKey) bool { return k.id == id })
	i.keys = append(i.keys, i.newKey(id))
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
	var document any = map[string]string{"issuer": i.URL(), "jwks_uri": i.URL() + "/keys"}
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
