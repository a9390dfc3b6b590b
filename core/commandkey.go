package core

import (
	"errors"
	"fmt"
)

// CommandKey identifies a command that may be sent several times. The Data of a RequestKeyed begins
// with it.
type CommandKey struct {
	User string // the key's owner, at most MaxKeyLength bytes; may be empty
	Key  string // 1 … MaxKeyLength bytes
}

// MaxKeyLength is the maximum length of CommandKey.User and CommandKey.Key in bytes.
const MaxKeyLength = 255

// ErrCommandKey is returned by CommandKey.AppendBinary for a key that is empty or too long.
var ErrCommandKey = errors.New("core: invalid idempotency key")

// commandKeyMark distinguishes the data of an entry with a key from that of a session. It is long
// because version 0.1 appended whatever a client sent as a session to the log, and rejected it on
// apply. Such an entry must be rejected again, so it must not begin with the mark.
const commandKeyMark = "\x04TLOCKEY"

// AppendBinary appends the encoding of k to dst. The command follows it.
//
//	0  mark  8 bytes
//	8  user  1 byte length, and the bytes
//	   key   1 byte length, and the bytes
func (k CommandKey) AppendBinary(dst []byte) ([]byte, error) {
	if n := max(len(k.User), len(k.Key)); k.Key == "" || n > MaxKeyLength {
		return dst, fmt.Errorf("%w: %d bytes, want 1 to %d", ErrCommandKey, n, MaxKeyLength)
	}
	dst = append(append(dst, commandKeyMark...), byte(len(k.User)))
	dst = append(append(dst, k.User...), byte(len(k.Key)))
	return append(dst, k.Key...), nil
}

// DecodeCommandKey decodes a key and returns the command after it. It reports whether there is one.
func DecodeCommandKey(src []byte) (k CommandKey, command []byte, ok bool) {
	const n = len(commandKeyMark)
	if len(src) < n || string(src[:n]) != commandKeyMark {
		return CommandKey{}, nil, false
	}
	src = src[n:]
	for _, field := range [...]*string{&k.User, &k.Key} {
		if len(src) == 0 || len(src)-1 < int(src[0]) {
			return CommandKey{}, nil, false
		}
		end := 1 + int(src[0])
		*field, src = string(src[1:end]), src[end:]
	}
	if k.Key == "" {
		return CommandKey{}, nil, false
	}
	return k, src, true
}
