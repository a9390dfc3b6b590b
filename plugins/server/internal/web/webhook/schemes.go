package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// tolerance is how far a timestamp may be from the node's clock, in either direction.
const tolerance = 5 * time.Minute

// The errors of Webhook.Verify.
var (
	ErrUnsigned  = errors.New("the request lacks the headers of a signature")
	ErrSignature = errors.New("the signature does not match")
	ErrTimestamp = errors.New("the timestamp is more than 5 minutes from the clock of the node")
	ErrNoID      = fmt.Errorf("the delivery needs an id of 1 to %d bytes, with no dot in webhook-id",
		reserved.MaxDeliveryID)
)

// The values of Config.Scheme.
const (
	schemeStandard = "standard"
	schemeStripe   = "stripe"
	schemeBody     = "body"
)

// schemes has the parser of each scheme. It returns false if a header is absent or malformed.
var schemes = map[string]func(*Config, http.Header) (claim, bool){
	schemeStandard: parseStandard, schemeStripe: parseStripe, schemeBody: parseBody,
}

// signatureHeaders has the header of each scheme that prescribes one.
var signatureHeaders = map[string]string{
	schemeStandard: "Webhook-Signature", schemeStripe: "Stripe-Signature",
}

// claim is what the headers of a request say about it.
type claim struct {
	prefix     string   // is signed together with the body
	signatures [][]byte // one must be the HMAC-SHA-256 of prefix and body
	isTimed    bool
	seconds    int64 // the Unix time of the signature, if isTimed
	id         func(body []byte) string
}

// check checks the signature first, so that ErrTimestamp is only for requests of the real sender.
func (c *claim) check(keys [][]byte, body []byte, now time.Time) error {
	isSigned := slices.ContainsFunc(keys, func(key []byte) bool {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(c.prefix))
		mac.Write(body)
		want := mac.Sum(nil)
		return slices.ContainsFunc(c.signatures, func(got []byte) bool { return hmac.Equal(got, want) })
	})
	earliest, latest := now.Add(-tolerance).Unix(), now.Add(tolerance).Unix()
	switch {
	case !isSigned:
		return ErrSignature
	case c.isTimed && (c.seconds < earliest || c.seconds > latest):
		return ErrTimestamp
	}
	return nil
}

// add adds a signature, if it could be decoded.
func (c *claim) add(signature []byte, err error) {
	if err == nil && len(signature) == sha256.Size {
		c.signatures = append(c.signatures, signature)
	}
}

// setTime reads a timestamp, and reports whether it is a number.
func (c *claim) setTime(text string) bool {
	seconds, err := strconv.ParseUint(text, 10, 63)
	c.seconds, c.isTimed = int64(seconds), true
	return err == nil
}

// parseStandard reads the headers of Standard Webhooks:
//
//	webhook-id: ID
//	webhook-timestamp: SECONDS
//	webhook-signature: v1,BASE64 v1,BASE64
//
// Svix sends the same as svix-id, svix-timestamp and svix-signature; see
// https://docs.svix.com/receiving/verifying-payloads/how-manual.
func parseStandard(_ *Config, h http.Header) (c claim, ok bool) {
	id, timestamp := h.Get("Webhook-Id"), h.Get("Webhook-Timestamp")
	list := h.Get(signatureHeaders[schemeStandard])
	if list == "" {
		id, timestamp, list = h.Get("Svix-Id"), h.Get("Svix-Timestamp"), h.Get("Svix-Signature")
	}
	for field := range strings.FieldsSeq(list) {
		if text, ok := strings.CutPrefix(field, "v1,"); ok {
			c.add(base64.StdEncoding.DecodeString(text))
		}
	}
	c.prefix, c.id = id+"."+timestamp+".", func([]byte) string {
		if strings.Contains(id, ".") { // the signed text could be split into another id and body
			return ""
		}
		return id
	}
	ok = c.setTime(timestamp) && id != "" && list != ""
	return c, ok
}

// parseStripe reads the header of Stripe:
//
//	stripe-signature: t=SECONDS,v1=HEX,v1=HEX
func parseStripe(_ *Config, h http.Header) (c claim, ok bool) {
	var timestamp string
	for field := range strings.SplitSeq(h.Get(signatureHeaders[schemeStripe]), ",") {
		switch key, text, _ := strings.Cut(strings.TrimSpace(field), "="); key {
		case "t":
			timestamp = text
		case "v1":
			c.add(hex.DecodeString(text))
		}
	}
	c.prefix, c.id = timestamp+".", idInBody
	ok = c.setTime(timestamp)
	return c, ok
}

// idInBody returns the field id of a JSON object, or an empty string.
func idInBody(body []byte) string {
	var event map[string]json.RawMessage // the field of a struct would also match ID and Id
	var id string
	if json.Unmarshal(body, &event) != nil || json.Unmarshal(event["id"], &id) != nil {
		return ""
	}
	if strings.ContainsRune(id, utf8.RuneError) { // different invalid ids decode to the same text
		return ""
	}
	return id
}

// parseBody reads the headers that the configuration names.
func parseBody(config *Config, h http.Header) (c claim, ok bool) {
	header := h.Get(config.Header)
	decode := hex.DecodeString
	if config.Encoding == "base64" {
		decode = base64.StdEncoding.DecodeString
	}
	if text, ok := strings.CutPrefix(header, config.Prefix); ok {
		c.add(decode(text))
	}
	c.id = hashOf
	if config.hasIDHeader() {
		c.id = func([]byte) string { return h.Get(config.IDHeader) }
	}
	return c, header != ""
}

func hashOf(body []byte) string {
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}
