package main

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// providers are the issuer and the payment service of the order service, on loopback. The service
// records all requests. Each history of the cluster has a URL of its own, so a request that arrives
// late still counts for its sender.
type providers struct {
	*httptest.Server
	key    jose.JSONWebKey
	isDown atomic.Bool // the payment service refuses all requests

	mu       sync.Mutex
	random   *rand.Rand
	requests []charge
	resumed  int // the last history that may send
}

func newProviders(seed uint64) *providers {
	_, key, _ := ed25519.GenerateKey(nil) // never fails
	p := &providers{
		key:    jose.JSONWebKey{Key: key, KeyID: "1", Algorithm: string(jose.EdDSA)},
		random: rand.New(rand.NewPCG(seed, 999)),
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) {
		keys := jose.JSONWebKeySet{Keys: []jose.JSONWebKey{p.key.Public()}}
		_ = json.NewEncoder(w).Encode(keys) // the node reports it
	})
	mux.HandleFunc("POST /charges/{history}", p.charge)
	p.Server = httptest.NewServer(mux)
	return p
}

// config returns the configuration of the nodes of a history.
func (p *providers) config(history int) []byte {
	return fmt.Appendf(nil, "[issuer.app]\nurl = %s\nkeys_url = %[1]s/keys\naudience = orders\n"+
		"claims = tenant, role\n[service.payments]\nurl = %[1]s/charges/%d\ntimeout = 1s\n",
		p.URL, history)
}

// token returns the token of an end user.
func (p *providers) token(name, role string) (string, error) {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: p.key}, nil)
	if err != nil {
		return "", err
	}
	return jwt.Signed(signer).Claims(map[string]any{
		"iss": p.URL, "aud": "orders", "exp": time.Now().Add(24 * time.Hour).Unix(), "sub": name,
		"tenant": "acme", "role": role,
	}).Serialize()
}

// charge records a request. Some get no final answer, although they count as carried out.
func (p *providers) charge(w http.ResponseWriter, r *http.Request) {
	c := charge{Key: r.Header.Get("Idempotency-Key")}
	c.History, _ = strconv.Atoi(r.PathValue("history")) // config has written it
	if json.NewDecoder(r.Body).Decode(&c.payment) != nil {
		panic(http.ErrAbortHandler) // its node was killed
	}
	p.mu.Lock()
	c.IsEarly = c.History > p.resumed
	p.requests = append(p.requests, c)
	luck, delay := p.random.IntN(100), between(p.random, 0, 50*time.Millisecond)
	p.mu.Unlock()
	switch testcluster.Sleep(r.Context(), delay); {
	case p.isDown.Load() || luck < 4:
		w.WriteHeader(http.StatusServiceUnavailable)
	case luck < 8:
		panic(http.ErrAbortHandler)
	case luck < 9:
		testcluster.Sleep(r.Context(), 2*time.Second) // beyond the timeout
		w.WriteHeader(http.StatusGatewayTimeout)
	default:
		a := answerTo(c.Key)
		w.WriteHeader(a.Status)
		fmt.Fprintf(w, `{"id":%q}`, a.Charge)
	}
}

// resume records that a history may send from now on.
func (p *providers) resume(history int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resumed = history
}

func (p *providers) charges() []charge {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}
