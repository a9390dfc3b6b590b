package rules

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// Schemes returns the names of the script's webhooks. Each has the scheme of its name.
func Schemes() []string { return []string{"standard", "stripe", "body"} }

const (
	// WebhookSecret is the secret of all webhooks. The scheme standard decodes it.
	WebhookSecret = "whsec_" + webhookKey
	webhookKey    = "b25seSBmb3IgdGhlIHJ1bGUgb2YgZGVsaXZlcmllcw=="
	// SignatureHeader has the signature of the scheme body, in hexadecimal digits.
	SignatureHeader = "X-Signature"
	// tooOld is just beyond the age of a timestamp that a node accepts.
	tooOld = 5*time.Minute + 10*time.Second
	// tooNew is so far ahead that a request stays early while a fault delays it.
	tooNew = tooOld + time.Minute
)

// event is what a provider sends.
type event struct {
	scheme, id string
	mark       string
	gate       string // the script fails until a Plain post has opened it; empty: none
	kind       PostKind
}

// flawed returns a copy with a flaw and a mark of its own. The id remains, so that a node that
// stores it loses the genuine event.
func (e event) flawed(r *rand.Rand) event {
	kinds := []PostKind{Altered, OtherSecret, Late, Early}
	if e.scheme == "body" {
		kinds = kinds[:2] // it has no timestamp
	}
	e.mark, e.kind = "wrong_"+e.id, pick(r, kinds)
	return e
}

// sign returns the body and the headers of the event, as of now.
func (e event) sign() (body string, headers map[string]string) {
	body = fmt.Sprintf(`{"id":%q,"mark":%q}`, e.id, e.mark)
	if e.gate != "" {
		body = fmt.Sprintf(`{"id":%q,"mark":%q,"gate":%q}`, e.id, e.mark, e.gate)
	}
	signed, at, key := body, time.Now(), []byte(WebhookSecret)
	if e.scheme == "standard" {
		key, _ = base64.StdEncoding.DecodeString(webhookKey) // it is valid
	}
	switch e.kind {
	case Altered:
		signed = strings.Replace(body, e.mark, e.id, 1)
	case OtherSecret:
		key[0]++
	case Late:
		at = at.Add(-tooOld)
	case Early:
		at = at.Add(tooNew)
	}
	mac, stamp := hmac.New(sha256.New, key), fmt.Sprint(at.Unix())
	switch e.scheme {
	case "standard":
		fmt.Fprintf(mac, "%s.%s.%s", e.id, stamp, signed)
		return body, map[string]string{
			"Webhook-Id": e.id, "Webhook-Timestamp": stamp,
			"Webhook-Signature": "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil)),
		}
	case "stripe":
		fmt.Fprintf(mac, "%s.%s", stamp, signed)
		return body, map[string]string{"Stripe-Signature": fmt.Sprintf("t=%s,v1=%x", stamp, mac.Sum(nil))}
	}
	return body, map[string]string{SignatureHeader: signBody(key, signed)}
}

// signBody returns the signature of the scheme body.
func signBody(key []byte, body string) string {
	mac := hmac.New(sha256.New, key)
	fmt.Fprint(mac, body)
	return hex.EncodeToString(mac.Sum(nil))
}
