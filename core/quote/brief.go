package quote

import (
	"fmt"
	"strings"
)

// Brief keeps so many bytes of the beginning and of the end of a message.
const headBytes, tailBytes = 1536, 512

// Brief returns an error that wraps err, and whose message omits all but 2 KiB of that of err. It
// returns err itself if that is nil or short.
func Brief(err error) error {
	if err == nil || len(err.Error()) <= headBytes+tailBytes {
		return err
	}
	return brief{err}
}

type brief struct{ error }

func (b brief) Unwrap() error { return b.error }

func (b brief) Error() string {
	text := b.error.Error()
	tail := len(text) - tailBytes
	short := fmt.Sprintf("%s … (%d bytes omitted) … %s", text[:headBytes], tail-headBytes, text[tail:])
	return strings.ToValidUTF8(short, "")
}
