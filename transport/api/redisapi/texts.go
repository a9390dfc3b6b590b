package redisapi

import "strings"

// This file reads the errors of redcon, which have only a text.

// asProtocolError converts an error of redcon's parser. Most have the prefix already.
func asProtocolError(err error) protocolError {
	return protocolError(strings.TrimPrefix(err.Error(), "Protocol error: "))
}
