package issuer

import (
	"context"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/neterr"
)

const (
	fetchTime = 30 * time.Second // bounds each of the two requests of a fetch

	maxDocument = 1 << 20 // bytes
	maxKeys     = 100
	minRSABits  = 2048
)

// The documents of an issuer, as errors name them.
const (
	discovery = "the discovery document"
	keysName  = "the key set"
)

// The members of a key that verifying uses, in general and by the type of the key. The decoder sees
// no others: it would refuse a key for a certificate or a thumbprint that it cannot read.
var (
	usedMembers   = []string{"kty", "use", "alg"}
	publicMembers = map[string][]string{
		"RSA": {"n", "e"}, "EC": {"crv", "x", "y"}, "OKP": {"crv", "x"},
	}
)

// fetchError says why keys cannot be fetched.
type fetchError struct {
	reason string // for the status; without the address of the keys
	detail string // for the log
}

// Error returns the reason with its detail.
func (e *fetchError) Error() string { return e.reason + " (" + e.detail + ")" }

// ignoredKey is a published key that verifies no token.
type ignoredKey struct{ id, reason string }

// fetch returns the keys that an issuer publishes.
func (i *issuer) fetch(ctx context.Context) (*keySet, *fetchError) {
	from, err := i.discover(ctx)
	if err != nil {
		return nil, err
	}
	var published struct{ Keys []json.RawMessage }
	switch err := i.get(ctx, keysName, from, &published); {
	case err != nil:
		return nil, err
	case published.Keys == nil:
		return nil, &fetchError{keysName + " is not a JSON Web Key Set", from}
	case len(published.Keys) > maxKeys:
		return nil, &fetchError{
			fmt.Sprintf("%s has %d keys, at most %d", keysName, len(published.Keys), maxKeys), from}
	}
	set := new(keySet)
	for _, text := range published.Keys { // RFC 7517, section 5: ignore what is not understood
		if k, reason := parseKey(text); reason == "" {
			set.keys = append(set.keys, k)
		} else {
			set.ignored = append(set.ignored, ignoredKey{fmt.Sprintf("%.100s", k.KeyID), reason})
		}
	}
	return set, nil
}

// parseKey returns a key, or its id and why it cannot verify tokens.
func parseKey(text []byte) (k jose.JSONWebKey, reason string) {
	var members map[string]json.RawMessage // a struct would also match KID
	var id, kind, private string
	var operations []string
	_ = json.Unmarshal(text, &members)
	for name, into := range map[string]any{
		"kid": &id, "kty": &kind, "d": &private, "key_ops": &operations,
	} {
		_ = json.Unmarshal(members[name], into) // one of another type stays empty
	}
	maps.DeleteFunc(members, func(name string, _ json.RawMessage) bool {
		return !slices.Contains(usedMembers, name) && !slices.Contains(publicMembers[kind], name)
	})
	text, _ = json.Marshal(members) // they were decoded from JSON
	err := k.UnmarshalJSON(text)
	k.KeyID = id
	isForSignatures := func(op string) bool { return op == "verify" || op == "sign" }
	switch r, isRSA := k.Key.(*rsa.PublicKey); {
	case private != "" || kind == "oct":
		reason = "the key is private or symmetric, so anyone can sign with it"
	case err != nil:
		reason = fmt.Sprintf("the key cannot be read: %.150v", err)
	case k.Use != "" && k.Use != "sig":
		reason = fmt.Sprintf("the use of the key is %.20q, want sig", k.Use)
	case len(operations) > 0 && !slices.ContainsFunc(operations, isForSignatures):
		reason = "key_ops of the key lacks verify"
	case k.Algorithm != "" && !slices.Contains(algorithms, jose.SignatureAlgorithm(k.Algorithm)):
		reason = fmt.Sprintf("the algorithm %.20q of the key is not supported", k.Algorithm)
	case isRSA && r.N.BitLen() < minRSABits:
		reason = fmt.Sprintf("the RSA key has %d bits, want at least %d", r.N.BitLen(), minRSABits)
	}
	return k, reason
}

// discover returns the URL of the keys (OpenID Connect Discovery, section 4).
func (i *issuer) discover(ctx context.Context) (string, *fetchError) {
	if i.KeysURL != "" {
		return i.KeysURL, nil
	}
	var d struct {
		Issuer string `json:"issuer"`
		Keys   string `json:"jwks_uri"`
	}
	from := strings.TrimSuffix(i.URL, "/") + "/.well-known/openid-configuration"
	if err := i.get(ctx, discovery, from, &d); err != nil {
		return "", err
	}
	if d.Issuer != i.URL {
		return "", &fetchError{
			fmt.Sprintf("%s names the issuer %.300q, want %q", discovery, d.Issuer, i.URL), from}
	}
	if err := checkURL(d.Keys, strings.HasPrefix(i.URL, "http:")); err != nil {
		return "", &fetchError{fmt.Sprintf("jwks_uri of %s %v", discovery, err), from}
	}
	return d.Keys, nil
}

// get decodes the JSON of a document at a URL.
func (i *issuer) get(ctx context.Context, document, url string, into any) *fetchError {
	status, body, err := i.download(ctx, url)
	switch {
	case err != nil:
		return &fetchError{"get " + document + ": " + neterr.Reason(err), err.Error()}
	case status != http.StatusOK:
		return &fetchError{
			fmt.Sprintf("get %s: status %d %s", document, status, http.StatusText(status)), url}
	case len(body) > maxDocument:
		return &fetchError{fmt.Sprintf("%s has more than %d bytes", document, maxDocument), url}
	}
	if err := json.Unmarshal(body, into); err != nil {
		return &fetchError{document + " is malformed", url + ": " + err.Error()}
	}
	return nil
}

// download returns a response with at most maxDocument+1 bytes of its body.
func (i *issuer) download(ctx context.Context, url string) (status int, body []byte, _ error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, nil, err
	}
	response, err := i.client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, maxDocument+1))
	return response.StatusCode, body, err
}
