package wire

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// MaxCredentialsBytes bounds Request.Credentials, without a long token.
const MaxCredentialsBytes = 4 * (1 + core.MaxCredentialLength)

// MaxLongCredentialsBytes bounds Request.Credentials, with a long token.
const MaxLongCredentialsBytes = MaxCredentialsBytes + core.MaxJWTLength

// longToken stands for a token that follows the four fields. It is that of no user.
const longToken = "long"

// CodeQuota is the Code of an OutcomeBusy for a user who exceeds a quota.
const CodeQuota = "quota"

// CodeNoKeys is the Code of an OutcomeBusy from a node that lacks the keys for a token.
const CodeNoKeys = "no_keys"

// EncodeCredentials returns Request.Credentials: token, user, password and certificate, each a
// length of 1 byte and the bytes. A JSON Web Token that is too long for that follows them. The
// sender claims to have verified the certificate, so that one which it has only been told about is
// left out. The error wraps core.ErrTooLarge.
func EncodeCredentials(c core.Credentials) ([]byte, error) {
	if c.Gateway != "" {
		c.Certificate = ""
	}
	dst := make([]byte, 0, 4+len(c.Token)+len(c.User)+len(c.Password)+len(c.Certificate))
	var long string
	if most := access.MaxSecret(c.Token); len(c.Token) > most {
		return nil, fmt.Errorf("%w: a token has %d bytes, at most %d", core.ErrTooLarge, len(c.Token),
			most)
	} else if len(c.Token) > core.MaxCredentialLength {
		long, c.Token = c.Token, longToken
	}
	for _, field := range [...]string{c.Token, c.User, c.Password, c.Certificate} {
		if len(field) > core.MaxCredentialLength {
			return nil, fmt.Errorf("%w: a name, password or token has %d bytes, at most %d",
				core.ErrTooLarge, len(field), core.MaxCredentialLength)
		}
		dst = append(append(dst, byte(len(field))), field...)
	}
	return append(dst, long...), nil
}

// DecodeCredentials decodes the output of EncodeCredentials. sender is the name in the verified
// certificate of the connection; without one, the claim of a certificate is dropped. The error
// wraps ErrMalformed.
func DecodeCredentials(src []byte, sender string) (c core.Credentials, err error) {
	for _, field := range [...]*string{&c.Token, &c.User, &c.Password, &c.Certificate} {
		if len(src) == 0 || len(src) <= int(src[0]) {
			return core.Credentials{}, fmt.Errorf("%w credentials: cut short", ErrMalformed)
		}
		end := 1 + int(src[0])
		*field, src = string(src[1:end]), src[end:]
	}
	if c.Token == longToken && len(src) > core.MaxCredentialLength && len(src) <= core.MaxJWTLength {
		c.Token, src = string(src), nil
	}
	switch {
	case len(src) > 0:
		return core.Credentials{}, fmt.Errorf("%w credentials: bytes left over", ErrMalformed)
	case sender == "":
		c.Certificate = ""
	case c.Certificate != "":
		c.Gateway = sender
	}
	return c, nil
}
