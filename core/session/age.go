package session

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// CodeKeyForgotten rejects a command whose key is unknown and so old that it may have expired. This
// entry did not apply the command, but an earlier one may have.
const CodeKeyForgotten = "key_forgotten"

// MaxKeyAge bounds the fields of a KeyAge.
const MaxKeyAge = 1<<53 - 1

// keyAgeMark begins an encoded KeyAge. It is long for the same reason as the mark of a key.
const keyAgeMark = "\x04TLKEYAGE"

// KeyAge is what a client says about the first use of a key. The zero value says nothing. Below
// core.LevelKeyAge, an entry with another value gets CodeHeader and changes nothing.
//
// The greater of the two ages counts. MS holds whatever the two clocks say. Since also covers the
// time that a request has spent in queues, such as the socket of a process that was stopped.
type KeyAge struct {
	MS    int64 // how long before this attempt the first one may have been sent
	Since int64 // when that was, in Unix milliseconds; zero: not stated
}

// ReliableFor returns for how long after the first attempt a client may rely on a key that is kept
// for a period: 23 of 24 hours. The rest is a margin for delays and for clocks.
func ReliableFor(period time.Duration) time.Duration { return period - period/24 }

// Refusal returns the failure of a command whose key is unknown at a time in Unix nanoseconds, or
// nil if that proves that the command is new.
func (a KeyAge) Refusal(now int64) *core.Failure {
	ms := a.MS
	if a.Since != 0 {
		ms = max(ms, now/1e6-a.Since)
	}
	if ms < ReliableFor(KeyTime).Milliseconds() {
		return nil
	}
	return &core.Failure{Code: CodeKeyForgotten, Message: fmt.Sprintf("the first attempt was %d "+
		"minutes ago, and keys are kept for an hour, so the command may have been applied then%s%s",
		ms/60_000, timeInMessage, time.Unix(0, now).UTC().Format(time.RFC3339Nano))}
}

// Append appends the encoding of a to dst, which is empty for the zero value. A core.CommandKey
// follows it.
//
//	0  mark   9 bytes
//	9  ms     uvarint
//	   since  uvarint
func (a KeyAge) Append(dst []byte) []byte {
	if a == (KeyAge{}) {
		return dst
	}
	dst = binary.AppendUvarint(append(dst, keyAgeMark...), uint64(a.MS))
	return binary.AppendUvarint(dst, uint64(a.Since))
}

// cutKeyAge returns the KeyAge that src begins with, and the rest. If there is no valid one, it
// returns the zero value and src.
func cutKeyAge(src []byte) (KeyAge, []byte) {
	rest, ok := bytes.CutPrefix(src, []byte(keyAgeMark))
	if !ok {
		return KeyAge{}, src
	}
	var a KeyAge
	for _, field := range [...]*int64{&a.MS, &a.Since} {
		v, n := binary.Uvarint(rest)
		if n <= 0 || v > MaxKeyAge {
			return KeyAge{}, src
		}
		*field, rest = int64(v), rest[n:]
	}
	if a == (KeyAge{}) { // Append does not write it, and it would pass below core.LevelKeyAge
		return a, src
	}
	return a, rest
}

// DecodeKey is core.DecodeCommandKey for a key that may follow a KeyAge.
func DecodeKey(src []byte) (k core.CommandKey, command []byte, ok bool) {
	_, src = cutKeyAge(src)
	return core.DecodeCommandKey(src)
}
