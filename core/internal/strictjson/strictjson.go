// Package strictjson encodes, decodes and digests the JSON of the replicated state that core/access
// and core/directory keep. Its results are part of their formats.
package strictjson

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
)

// Encode returns the JSON of a value that consists of numbers and text.
func Encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err) // numbers and text always encode
	}
	return data
}

// Decode decodes one JSON document of at most maxBytes, and rejects unknown fields.
func Decode(src []byte, v any, maxBytes int) error {
	if len(src) > maxBytes {
		return fmt.Errorf("%d bytes of JSON, at most %d", len(src), maxBytes)
	}
	d := json.NewDecoder(bytes.NewReader(src))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return fmt.Errorf("decode JSON: %w", err)
	}
	if len(bytes.TrimSpace(src[d.InputOffset():])) > 0 {
		return errors.New("decode JSON: data after the end")
	}
	return nil
}

// Digest returns the first 8 bytes of the SHA-256 of Encode(v), big-endian.
func Digest(v any) uint64 { return DigestOfText(Encode(v)) }

// DigestOfText is Digest for the value whose JSON consists of these pieces.
func DigestOfText(pieces ...[]byte) uint64 {
	h := sha256.New()
	for _, p := range pieces {
		h.Write(p)
	}
	var sum [sha256.Size]byte
	return binary.BigEndian.Uint64(h.Sum(sum[:0]))
}
