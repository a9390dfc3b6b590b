package devcluster

import (
	"encoding/base64"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// tokenSuffix ends the tokens of As. With it they have the form of a JSON Web Token, which may be
// long enough for claims.
const tokenSuffix = ".tidelock-dev"

// As returns credentials with which the nodes take a call for one of a user, or nil for an empty
// name. claims is a JSON object, or empty. Only nodes that use UserOf accept them.
func As(user, claims string) *core.Credentials {
	if user == "" {
		return nil
	}
	encode := base64.RawURLEncoding.EncodeToString
	return &core.Credentials{Token: encode([]byte(user)) + "." + encode([]byte(claims)) + tokenSuffix}
}

// UserOf decodes a token of As. It returns empty strings for others. The packages for Python and
// JavaScript make such tokens for tidelock fixture, so their form must stay.
func UserOf(token string) (user, claims string) {
	token, ok := strings.CutSuffix(token, tokenSuffix)
	first, second, _ := strings.Cut(token, ".")
	name, nameErr := base64.RawURLEncoding.DecodeString(first)
	text, textErr := base64.RawURLEncoding.DecodeString(second)
	if !ok || nameErr != nil || textErr != nil {
		return "", ""
	}
	return string(name), string(text)
}
