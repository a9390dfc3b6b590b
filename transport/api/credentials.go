package api

import (
	"crypto/tls"
	"encoding/base64"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// invalidToken stands for a header that has no credentials of a user. It is refused like any wrong
// token, and ignored while access control is off: the header may be meant for a proxy.
const invalidToken = "invalid"

// invalidUser stands for a user or a password that is too long. No user can have this name.
const invalidUser = "(invalid)"

// Credentials returns the credentials in the values of the header Authorization, Basic or Bearer,
// or else those of a connection, which is nil without TLS. It returns nil if there are none.
func Credentials(header []string, state *tls.ConnectionState) *core.Credentials {
	if len(header) == 0 {
		if state == nil || secure.User(*state) == "" {
			return nil
		}
		return &core.Credentials{Certificate: secure.User(*state)}
	}
	c := new(core.Credentials)
	scheme, text, _ := strings.Cut(header[0], " ")
	switch text = strings.TrimSpace(text); {
	case strings.EqualFold(scheme, "Bearer"):
		c.Token = access.WithinLimit(text, access.MaxSecret(text))
	case strings.EqualFold(scheme, "Basic"):
		if pair, err := base64.StdEncoding.DecodeString(text); err == nil {
			c.User, c.Password, _ = strings.Cut(string(pair), ":")
		}
	}
	switch {
	case len(header) > 1, c.Token == "" && c.User == "":
		*c = core.Credentials{Token: invalidToken}
	case max(len(c.User), len(c.Password)) > core.MaxCredentialLength:
		*c = core.Credentials{User: invalidUser, Password: invalidUser}
	}
	return c
}

// Authorization returns the header Authorization for a token or a password; without either, an
// empty string.
func Authorization(c *core.Credentials) string {
	switch {
	case c == nil:
	case c.Token != "":
		return "Bearer " + c.Token
	case c.User != "":
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(c.User+":"+c.Password))
	}
	return ""
}
