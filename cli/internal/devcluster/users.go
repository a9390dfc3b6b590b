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
// name. claims is a JSON object, or empty. Other nodes than those of a Cluster accept none of them.
func As(user, claims string) *core.Credentials {
	if user == "" {
		return nil
	}
	encode := base64.RawURLEncoding.EncodeToString
	return &core.Credentials{Token: encode([]byte(user)) + "." + encode([]byte(claims)) + tokenSuffix}
}

// userOf decodes a token of As. It returns empty strings for others.
func userOf(token string) (user, claims string) {
	token, ok := strings.CutSuffix(token, tokenSuffix)
	first, second, _ := strings.Cut(token, ".")
	name, nameErr := base64.RawURLEncoding.DecodeString(first)
	text, textErr := base64.RawURLEncoding.DecodeString(second)
	if !ok || nameErr != nil || textErr != nil {
		return "", ""
	}
	return string(name), string(text)
}
