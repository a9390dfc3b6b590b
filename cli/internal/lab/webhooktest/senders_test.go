package webhooktest

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stripe/stripe-go/v85/webhook"
)

// Both schemes accept these secrets. Standard Webhooks decodes them, and Stripe does not.
const (
	oldSecret   = "whsec_dGhlIG9sZCBzZWNyZXQgb2YgdGhlIHNlbmRlcg=="
	newSecret   = "whsec_dGhlIG5ldyBzZWNyZXQgb2YgdGhlIHNlbmRlcg=="
	wrongSecret = "whsec_YSBzZWNyZXQgdGhhdCBubyBub2RlIGtub3dz"
)

// delivery is what a sender signs.
type delivery struct {
	id, body string
	at       time.Time
}

// sender returns the headers of a delivery, with a signature for each secret.
type sender func(t *testing.T, d delivery, secrets ...string) http.Header

// senders has the sender of each scheme.
var senders = map[string]sender{"standard": signStandard, "stripe": signStripe}

func signStandard(t *testing.T, d delivery, secrets ...string) http.Header {
	var signatures []string
	for _, secret := range secrets {
		signer, err := standardwebhooks.NewWebhook(secret)
		check(t, err)
		signature, err := signer.Sign(d.id, d.at, []byte(d.body))
		check(t, err)
		signatures = append(signatures, signature)
	}
	h := http.Header{}
	h.Set(standardwebhooks.HeaderWebhookID, d.id)
	h.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(d.at.Unix(), 10))
	h.Set(standardwebhooks.HeaderWebhookSignature, strings.Join(signatures, " "))
	return h
}

func signStripe(_ *testing.T, d delivery, secrets ...string) http.Header {
	header := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{
		Payload: []byte(d.body), Secret: secrets[0], Timestamp: d.at,
	}).Header
	for _, secret := range secrets[1:] {
		header += fmt.Sprintf(",v1=%x", webhook.ComputeSignature(d.at, []byte(d.body), secret))
	}
	return http.Header{"Stripe-Signature": {header}}
}
