package state

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The first byte of a key is its type. It sorts integers before strings.
const (
	integerKey = 1 // then 8 bytes, big endian, with the sign bit inverted
	stringKey  = 2 // then the string
	rowKey     = 3 // then the id of a row, and a key within it
)

// RowIDSize is the length of the id of a row that owns others.
const RowIDSize = 12

// rowSize is the length of the prefix of the keys of owned rows.
const rowSize = 1 + RowIDSize

// AppendRow appends the prefix of the keys of all rows that the row with this id owns.
func AppendRow(dst, id []byte) []byte { return append(append(dst, rowKey), id...) }

// IsWithin reports whether a key is that of an owned row.
func IsWithin(key string) bool { return key[0] == rowKey }

// splitRow splits a key into the prefix of owned rows, which may be empty, and the rest.
func splitRow(key string) (row, rest string) {
	if key[0] == rowKey {
		return key[:rowSize], key[rowSize:]
	}
	return "", key
}

// ErrKey is wrapped by the errors of CheckKey.
var ErrKey = errors.New("state: invalid key")

// IntegerKey appends the key of an integer.
func IntegerKey(dst []byte, n int64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, integerKey), uint64(n)^1<<63)
}

// StringKey appends the key of a string.
func StringKey[S string | []byte](dst []byte, s S) []byte {
	return append(append(dst, stringKey), s...)
}

// SplitKey decodes a valid key: it returns the string, or the integer if isString is false. For the
// key of an owned row, it ignores the prefix.
func SplitKey(key string) (s string, n int64, isString bool) {
	_, key = splitRow(key)
	if key[0] == stringKey {
		return key[1:], 0, true
	}
	var u uint64
	for i := 1; i < len(key); i++ {
		u = u<<8 | uint64(key[i])
	}
	return "", int64(u ^ 1<<63), false
}

// CheckKey returns an error, which wraps ErrKey, unless the key is a result of IntegerKey or
// StringKey within the limits of package value, with or without the prefix of AppendRow.
func CheckKey(key string) error {
	if len(key) > rowSize && key[0] == rowKey {
		key = key[rowSize:]
	}
	switch {
	case key == "" || key[0] != integerKey && key[0] != stringKey:
		return fmt.Errorf("%w: it is neither integer nor string", ErrKey)
	case key[0] == stringKey && len(key) > 1+value.MaxKey:
		return fmt.Errorf("%w: it has %d bytes, at most %d", ErrKey, len(key)-1, value.MaxKey)
	case key[0] == stringKey:
		return nil
	case len(key) != 9:
		return fmt.Errorf("%w: an integer has 8 bytes, not %d", ErrKey, len(key)-1)
	}
	if _, n, _ := SplitKey(key); n > value.MaxInteger || n < -value.MaxInteger {
		return fmt.Errorf("%w: integer %d is beyond 2^53", ErrKey, n)
	}
	return nil
}
