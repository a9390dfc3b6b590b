package issuer

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer/issuertest"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

func TestKeyThatIsReplacedUnderItsIDIsFetched(t *testing.T) {
	for _, id := range []string{"1", ""} {
		inWorld(t, func(w *world) {
			key := issuertest.NewKey(id)
			w.Publish(key)
			w.want(w.Token(key, nil), "app:ann")
		})
	}
}

func TestRefusalIsFinalOnlyAfterAFetch(t *testing.T) {
	inWorld(t, func(w *world) {
		isFinal := func(token string) bool {
			w.want(token, "unauthenticated: the signature of the token is wrong")
			_, err := w.set.Verify(token)
			return !login.IsProvisional(err)
		}
		first, second := w.Token(issuertest.NewKey("1"), nil), w.Token(issuertest.NewKey("1"), nil)
		if !isFinal(first) || isFinal(second) {
			t.Error("only the token that has caused the fetch should be refused finally")
		}
		w.wantFetches(2)
		pass(retryTime)
		if !isFinal(second) {
			t.Error("the second token should be refused finally after the next fetch")
		}
	})
}

func TestSlowIssuerHasTimeAndDelaysNoTokenForLong(t *testing.T) {
	inWorld(t, func(w *world) {
		const delay = 20 * time.Second
		slow := func(to http.ResponseWriter, r *http.Request) {
			<-time.After(delay)
			w.ServeHTTP(to, r)
		}
		w.set.issuers[0].client.Transport = direct{http.HandlerFunc(slow)}
		key := issuertest.NewKey("2")
		w.Publish(key)
		w.want(w.Token(key, nil), ErrWaiting.Error())
		pass(waitTime)
		w.want(w.Token(key, nil), "too busy: the keys of the issuer app are being fetched")
		w.want(w.Token(w.key, nil), "app:ann")
		pass(2*delay - waitTime)
		w.want(w.Token(key, nil), "app:ann")
	})
}

func TestRefusalWithoutKeysHasTheTimeOfTheNextFetch(t *testing.T) {
	inWorld(t, func(w *world) {
		key := issuertest.NewKey("2")
		token := w.Token(key, nil)
		w.Publish(key)
		w.SetDown(true)
		w.want(token, "cannot be fetched")
		retryAfter := func(want time.Duration) time.Duration {
			_, err := w.set.Verify(token)
			if got := core.RetryAfter(err); got != want {
				t.Errorf("got %v for %v, want %v", got, err, want)
			}
			return want
		}
		for _, seconds := range []time.Duration{1, 2, 4, 8} {
			pass(retryAfter(seconds * time.Second))
		}
		w.SetDown(false)
		pass(retryAfter(15 * time.Second)) // a token may cause a fetch before the next one is due
		w.want(token, "app:ann")
	})
}

func TestKeyThatIsNotUsedIsLoggedOnce(t *testing.T) {
	weak, _ := rsa.GenerateKey(rand.Reader, 1024)
	inWorld(t, func(w *world) {
		var log strings.Builder
		w.set.log = slog.New(slog.NewTextHandler(&log, nil))
		key := jose.JSONWebKey{Key: weak, KeyID: "legacy", Algorithm: "RS256"}
		w.Publish(w.key, key)
		w.want(w.Token(key, nil), "the RSA key has 1024 bits")
		pass(refreshTime)
		if strings.Count(log.String(), `kid=legacy reason="the RSA key has 1024 bits`) != 1 {
			t.Errorf("got the log %s", &log)
		}
		if k := w.set.Status()[0].Keys; k.Usable != 1 || len(k.Ignored) != 1 || k.FailingMS != 0 {
			t.Errorf("got %+v", k)
		}
	})
}

func TestReasonsForNotUsingAKey(t *testing.T) {
	x := base64.RawURLEncoding.EncodeToString(
		issuertest.NewKey("").Key.(ed25519.PrivateKey).Public().(ed25519.PublicKey))
	public := `{"kid":"k","kty":"OKP","crv":"Ed25519","x":"` + x + `"`
	for text, want := range map[string]string{
		public + `}`: "", public + `,"key_ops":["verify"],"other":1}`: "",
		public + `,"x5c":["AAAA"],"x5t":"a=","x5t#S256":7,"x5u":"%"}`: "",
		public + `,"x5c":"AAAA","n":1,"y":{},"KID":[],"use":null}`:    "",

		public + `,"key_ops":["encrypt"]}`:       "key_ops",
		public + `,"d":"` + x + `"}`:             "private",
		public + `,"use":"enc"}`:                 `"enc", want sig`,
		public + `,"alg":"ECDH-ES"}`:             "not supported",
		`{"kid":"k","kty":"oct","k":"c2VjcmV0"}`: "symmetric",
		`{"kid":"k","kty":"new"}`:                "cannot be read",
	} {
		k, got := parseKey([]byte(text))
		if !strings.Contains(got, want) || (got == "") != (want == "") || k.KeyID != "k" {
			t.Errorf("%s: got the id %q and %q, want %q", text, k.KeyID, got, want)
		}
	}
}

func TestStatusSaysHowLongFetchesFail(t *testing.T) {
	inWorld(t, func(w *world) {
		w.SetDown(true)
		pass(refreshTime + time.Minute)
		k := w.set.Status()[0].Keys
		if k.Usable != 1 || k.FailingMS != 60_000 || !strings.Contains(k.Error, "status 502") {
			t.Errorf("got %+v", k)
		}
		pass(keepTime)
		if w.set.Status()[0].Keys.Usable != 0 {
			t.Error("keys that are too old count")
		}
	})
}

func TestClientIDCountsOnlyWithTheOptionAndWithoutAudience(t *testing.T) {
	inWorld(t, func(w *world) {
		token := func(audience, client any) string {
			return w.Token(w.key, claims{"aud": audience, "client_id": client})
		}
		w.want(token(nil, "shop"), "accept_client_id")
		w.set.issuers[0].AcceptClientID = true
		w.want(token(nil, "shop"), "app:ann")
		w.want(token("shop", []int{7}), "app:ann")
		for _, c := range [][2]any{
			{nil, "other"}, {nil, nil}, {"other", "shop"}, {[]string{}, "shop"}, {nil, []string{"shop"}},
		} {
			w.want(token(c[0], c[1]), "another audience")
		}
	})
}

func TestOnlyTokensOfLoginsCount(t *testing.T) {
	inWorld(t, func(w *world) {
		encode := base64.RawURLEncoding.EncodeToString
		for _, c := range [][3]string{
			{`,"typ":"JWT"`, "", "app:ann"}, {`,"typ":"application/at+jwt"`, `,"events":1`, "app:ann"},
			{`,"typ":"application/Logout+JWT"`, "", "proves no login"},
			{`,"typ":"secevent+jwt"`, "", "proves no login"},
			{"", `,"events":{"` + logoutEvent + `":{}}`, "proves no login"},
			{`,"crit":["x"],"x":1`, "", "extension"}, {`,"crit":["b64"],"b64":false`, "", "extension"},
			{"", `,"tenant":"` + "\xff" + `"`, "malformed"}, {"", `,"sub":"bob"`, "malformed"},
		} {
			text := encode([]byte(`{"alg":"EdDSA"`+c[0]+"}")) + "." +
				encode([]byte(`{"iss":"`+w.URL+`","aud":"shop","sub":"ann","exp":4e9`+c[1]+"}"))
			w.want(text+"."+encode(ed25519.Sign(w.key.Key.(ed25519.PrivateKey), []byte(text))), c[2])
		}
		named := issuertest.NewKey("named")
		w.Publish(jose.JSONWebKey{Key: named.Key}) // the id is optional
		w.want(w.Token(named, nil), "app:ann")
	})
}
