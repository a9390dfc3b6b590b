package issuer

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer/issuertest"
)

type claims = map[string]any

type clock struct{}

func (clock) Now() core.Instant { return core.Instant(time.Now().UnixNano()) }
func (clock) Wall() int64       { return time.Now().UnixNano() }

// direct sends requests to a handler, without a network.
type direct struct{ http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r)
	return w.Result(), r.Context().Err()
}

// world is a running Set with one issuer, which has published key.
type world struct {
	*issuertest.Issuer
	t   *testing.T
	set *Set
	key jose.JSONWebKey
}

func open(t testing.TB, c Config) *Set {
	c.Audience, c.Claims = issuertest.Audience, []string{"tenant", "groups"}
	s, err := New(map[string]Config{"app": c}, clock{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, key: issuertest.NewKey("1"), Issuer: &issuertest.Issuer{URL: "http://[::1]"}}
		w.Publish(w.key)
		w.set = open(t, Config{URL: w.URL})
		w.set.issuers[0].client.Transport = direct{w}
		go w.set.Run(t.Context(), func() {})
		synctest.Wait()
		test(w)
	})
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// want checks that the outcome of a token, after the fetch that it causes, contains a text.
func (w *world) want(token, want string) {
	w.t.Helper()
	who, err := w.set.Verify(token)
	if err == ErrWaiting {
		synctest.Wait()
		who, err = w.set.Verify(token)
	}
	got := who.Name + " " + who.Claims
	if err != nil {
		got = err.Error()
	}
	if !strings.Contains(got, want) {
		w.t.Errorf("got %s, want %s", got, want)
	}
}

func (w *world) wantFetches(want int) {
	w.t.Helper()
	if got := w.Fetches(); got != want {
		w.t.Errorf("got %d fetches, want %d", got, want)
	}
}

func TestClaimsAreChecked(t *testing.T) {
	inWorld(t, func(w *world) {
		now := time.Now().Unix()
		for _, c := range []struct {
			claims
			want string
		}{
			{nil, "app:ann {}"}, {claims{"sub": "root"}, "app:root {}"},
			{claims{"sub": "auth0|a:é"}, "app:auth0|a:é {}"},
			{claims{"tenant": "<a>", "groups": []int{1}, "email": "x"}, `{"groups":[1],"tenant":"<a>"}`},
			{claims{"aud": []string{"other", "shop"}}, "app:ann"}, {claims{"nbf": now + 60}, "app:ann"},
			{claims{"aud": "other"}, "another audience"}, {claims{"aud": nil}, "another audience"},
			{claims{"iss": w.URL + "/"}, "iss claim"}, {claims{"iss": nil}, "iss claim"},
			{claims{"exp": nil}, "no exp claim"}, {claims{"exp": nil, "EXP": now + 9}, "no exp claim"},
			{claims{"exp": now}, "has expired"}, {claims{"exp": "never"}, "malformed"},
			{claims{"nbf": now + 61}, "not valid yet"}, {claims{"sub": nil}, "no sub claim"},
			{claims{"sub": 7}, "malformed"}, {claims{"sub": "a\nb"}, "control character"},
			{claims{"sub": "a\xff"}, "not UTF-8"}, {claims{"sub": strings.Repeat("a", 255)}, "app:aaa"},
			{claims{"sub": strings.Repeat("a", 256)}, "256 bytes, at most 255"},
			{claims{"tenant": strings.Repeat("a", 2035)}, "app:ann"},
			{claims{"tenant": strings.Repeat("a", 2036)}, "2049 bytes, at most 2048"},
		} {
			w.want(w.Token(w.key, c.claims), c.want)
		}
		w.wantFetches(1)
	})
}

func TestOnlySignaturesOfPublishedKeysCount(t *testing.T) {
	inWorld(t, func(w *world) {
		parts := strings.Split(w.Token(w.key, nil), ".")
		none := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none","kid":"1"}`))
		public := []byte(w.key.Public().Key.(ed25519.PublicKey))
		w.want(none+"."+parts[1]+".", "asymmetric")
		w.want(w.Token(jose.JSONWebKey{Key: public, KeyID: "1", Algorithm: "HS256"}, nil), "asymmetric")
		w.want("a.b.c", "malformed")
		w.want(w.Token(issuertest.NewKey("1"), nil), "signature of the token is wrong")
		bob := strings.Split(w.Token(w.key, claims{"sub": "bob"}), ".")
		w.want(parts[0]+"."+bob[1]+"."+parts[2], "signature of the token is wrong")
		w.wantFetches(2)
	})
}

func TestKindsOfKeys(t *testing.T) {
	strong, _ := rsa.GenerateKey(rand.Reader, 2048)
	weak, _ := rsa.GenerateKey(rand.Reader, 1024)
	curve, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	for want, keys := range map[string][]jose.JSONWebKey{
		"app:ann": {
			{Key: strong, KeyID: "2", Algorithm: "RS256"}, {Key: curve, KeyID: "2", Algorithm: "ES256"},
			issuertest.NewKey(""),
		},
		"not signed by a key": {
			{Key: weak, KeyID: "2", Algorithm: "RS256"},
			{Key: curve, KeyID: "2", Algorithm: "ES256", Use: "enc"},
		},
	} {
		for _, key := range keys {
			inWorld(t, func(w *world) {
				w.Publish(w.key, key)
				w.want(w.Token(key, nil), want)
			})
		}
	}
}

func TestUnknownKeysAreFetchedAtMostEvery30Seconds(t *testing.T) {
	inWorld(t, func(w *world) {
		second, third := issuertest.NewKey("2"), issuertest.NewKey("3")
		w.Publish(w.key, second)
		w.want(w.Token(second, nil), "app:ann")
		w.Publish(third)
		for range 30 {
			w.want(w.Token(third, nil), "unauthenticated: the token is not signed by a key")
			pass(time.Second)
		}
		w.wantFetches(2)
		w.want(w.Token(third, nil), "app:ann")
		w.wantFetches(3)
	})
}

func TestTokenIsVerifiedOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		token := w.Token(w.key, nil)
		w.want(token, "app:ann")
		first := w.set.verified[token]
		pass(time.Minute)
		w.want(token, "app:ann")
		if first == nil || w.set.verified[token] != first {
			t.Error("the signature was verified again")
		}
	})
}

func TestRememberedTokenEndsWithItsKeyOrItsTime(t *testing.T) {
	inWorld(t, func(w *world) {
		long, short := w.Token(w.key, nil), w.Token(w.key, claims{"exp": time.Now().Unix() + 5})
		w.want(long, "app:ann")
		w.want(short, "app:ann")
		w.Publish()
		pass(refreshTime - time.Second)
		w.want(short, "has expired")
		w.want(long, "app:ann")
		pass(time.Second)
		w.want(long, "unauthenticated: the token is not signed by a key")
	})
}

func TestKeysOutlastTheIssuerByADay(t *testing.T) {
	inWorld(t, func(w *world) {
		const down = "the keys of the issuer app cannot be fetched"
		token := w.Token(w.key, nil)
		w.SetDown(true)
		w.want(w.Token(issuertest.NewKey("2"), nil), down)
		pass(keepTime - time.Second)
		w.want(token, "app:ann")
		pass(time.Second)
		w.want(token, down)
		w.SetDown(false)
		pass(retryTime)
		w.want(token, "app:ann")
	})
}

func TestFetchRefusesBadAnswers(t *testing.T) {
	text := func(body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }
	}
	const named = `{"issuer":"https://[::1]","jwks_uri":`
	for want, h := range map[string]http.HandlerFunc{
		"names the issuer":          text(`{"issuer":"https://[::1]:1"}`),
		"must begin with https://":  text(named + `"http://[::1]/keys"}`),
		"is not a JSON Web Key Set": text(named + `"https://[::1]/keys"}`),
		"101 keys, at most 100": text(named + `"https://[::1]/keys","keys":[` +
			strings.Repeat("{},", 100) + "{}]}"),
		"more than 1048576 bytes": text(strings.Repeat(" ", maxDocument+1)),
		"302 Found":               http.RedirectHandler("/other", http.StatusFound).ServeHTTP,
		"within the timeout":      func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		synctest.Test(t, func(t *testing.T) {
			i := open(t, Config{URL: "https://[::1]"}).issuers[0]
			i.client.Transport = direct{h}
			if _, err := i.fetch(t.Context()); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		})
	}
}

func TestKeysURLAndCAFile(t *testing.T) {
	var from issuertest.Issuer
	from.Publish(issuertest.NewKey("1"))
	server := httptest.NewTLSServer(&from)
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	block := &pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}
	withMark := append([]byte("\ufeff"), pem.EncodeToMemory(block)...) // as Notepad saves it
	if err := os.WriteFile(file, withMark, 0o600); err != nil {
		t.Fatal(err)
	}
	i := open(t, Config{URL: "urn:shop", KeysURL: server.URL + "/keys", CAFile: file}).issuers[0]
	var set jose.JSONWebKeySet
	where, _ := i.discover(context.Background())
	if err := i.get(t.Context(), keysName, where, &set); err != nil || len(set.Keys) != 1 {
		t.Errorf("got %d keys, %v", len(set.Keys), err)
	}
}

func TestConfigurationIsChecked(t *testing.T) {
	good := Config{URL: "https://login.test", Audience: "a"}
	for want, configs := range map[string]map[string]Config{
		"issuer a:b: its name must":  {"a:b": good},
		"audience is missing":        {"a": {URL: good.URL}},
		"url must begin with":        {"a": {Audience: "a", KeysURL: good.URL}},
		"only for an issuer on loop": {"a": {URL: "http://login.test", Audience: "a"}},
		"keys_url must begin with":   {"a": {URL: good.URL, Audience: "a", KeysURL: "keys"}},
		"must not contain a user":    {"a": {URL: "https://a:b@login.test", Audience: "a"}},
		"ca_file":                    {"a": {URL: good.URL, Audience: "a", CAFile: t.TempDir()}},
		"the same url and audience":  {"a": good, "b": good},
	} {
		if _, err := New(configs, clock{}, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestAudienceIsPartOfAnIdentityIfItChoosesTheIssuer(t *testing.T) {
	s, err := New(map[string]Config{
		"a": {URL: "https://one.example", Audience: "a", Claims: []string{"tenant", "sub"}},
		"b": {URL: "https://two.example", Audience: "b"},
		"c": {URL: "https://two.example", Audience: "c", AcceptClientID: true},
	}, clock{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"iss sub tenant", "aud client_id iss sub", "aud client_id iss sub"} {
		if got := strings.Join(s.issuers[i].claimNames, " "); got != want {
			t.Errorf("issuer %s: got %s, want %s", s.issuers[i].name, got, want)
		}
	}
}
