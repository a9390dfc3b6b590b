// Package jsonsum adds a checksum to a file that holds one JSON object, and checks it.
//
// The checksum is the first member of the object, so a reader that ignores unknown members, as
// versions up to 0.4 do, reads the file as before:
//
//	bytes 0 to 9     {"crc64":"
//	bytes 10 to 25   the CRC-64 (ECMA) of the body, as 16 hexadecimal digits in lower case
//	bytes 26 and 27  ",
//	from byte 28     the body: the rest of the object after its opening brace
//
// It does not read or write files; see persist/nodedir.
package jsonsum

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc64"
	"math/bits"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// The offsets in the package comment.
const (
	sumAt  = 10
	sumEnd = 26
	bodyAt = 28
)

// ErrMismatch is returned by Strip for content that does not match its checksum.
var ErrMismatch = errors.New("the content does not match its checksum")

// marks matches the name of the checksum anywhere, or its value at its place under any name. Damage
// to only one of the two cannot make a file pass for one without a checksum.
var marks = quote.Pattern(`"crc64"\s*:|^\{"(?s:.{5})":"[0-9a-f]{16}",`)

// Add returns a JSON object with a checksum. The object begins with its brace, and has a member.
func Add(object []byte) []byte { return append(header(object[1:]), object[1:]...) }

// Has reports whether content has a checksum, right or wrong.
func Has(content []byte) bool { return marks().Match(content) }

// Strip checks the checksum, and returns the object without it. It returns content that has none
// unchanged. Errors: ErrMismatch.
func Strip(content []byte) ([]byte, error) {
	switch {
	case len(content) > bodyAt && bytes.HasPrefix(content, header(content[bodyAt:])):
		return append([]byte{'{'}, content[bodyAt:]...), nil
	case Has(content):
		return nil, ErrMismatch
	}
	return content, nil
}

// Correct returns the result of Add from which content differs in exactly one bit, if there is one.
// Other damage to n bytes passes for that with a probability of about n/2^61.
func Correct(content []byte) (intact []byte, ok bool) {
	if len(content) <= bodyAt {
		return nil, false
	}
	intact = slices.Clone(content)
	body := intact[bodyAt:]
	if want := header(body); distance(want, content[:bodyAt]) == 1 {
		copy(intact, want)
		return intact, true
	}
	stored, err := strconv.ParseUint(string(content[sumAt:sumEnd]), 16, 64)
	if err != nil {
		return nil, false
	}
	// A CRC is linear: a flipped bit changes it by a value that depends only on the distance of the
	// bit from the end. Each step back is one shift of the register.
	difference, change := stored^checksum(body), uint64(crc64.ECMA)
	for bit := 8*len(body) - 1; bit >= 0; bit-- {
		if change == difference {
			body[bit/8] ^= 1 << (bit % 8)
			return intact, bytes.HasPrefix(intact, header(body))
		}
		change = change>>1 ^ crc64.ECMA*(change&1)
	}
	return nil, false
}

func header(body []byte) []byte { return fmt.Appendf(nil, `{"crc64":"%016x",`, checksum(body)) }

func checksum(body []byte) uint64 { return crc64.Checksum(body, crc64.MakeTable(crc64.ECMA)) }

// distance returns the number of bits in which two slices of equal length differ.
func distance(a, b []byte) (n int) {
	for i := range a {
		n += bits.OnesCount8(a[i] ^ b[i])
	}
	return n
}
