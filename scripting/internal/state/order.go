package state

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// ByValue sorts by the value or, if that is a table, by its field of this name. ByHash sorts by a
// hash of the key: see HashOf. ByField and ByFields name the other orders.
const (
	ByValue = "value"
	ByHash  = "\x00hash"
)

// The names of orders that begin with escape.
const (
	escape    = "\x00\x00"
	byEscaped = escape + "f" // then the name of a field
	byIndex   = escape + "i" // then the names of fields, each followed by a zero byte
	byUnique  = escape + "u" // likewise
)

// ByField returns the order by a field. That is its name, unless it begins with two zero bytes.
func ByField(name string) string {
	if strings.HasPrefix(name, escape) {
		return byEscaped + name
	}
	return name
}

// HashOf returns the rank of a key in the order ByHash: from 1 to 2^52, the same on all nodes.
func HashOf(key string) float64 {
	_, key = splitRow(key)
	return float64(hash(0, key, "")>>12 + 1)
}

// MaxRanked is the maximum length of strings in an order by value.
const MaxRanked = value.MaxKey

// The first byte of a rank sorts booleans before numbers, and numbers before strings.
const (
	boolRank   = 0 // then 0 or 1; only in an order by ByFields
	numberRank = 1 // then 8 bytes that sort as the numbers do; NaN is the greatest
	stringRank = 2 // then the string, with 00 ff for each 00, and 00 01 at the end
)

// Rank appends the prefix that sorts a number or a string in an order by value; the key of the item
// follows it. It returns false for other values and long strings, which that order does not have.
func Rank(dst []byte, t value.Token) ([]byte, bool) {
	switch {
	case t.Kind == value.Number:
		return rankNumber(dst, t.Number), true
	case t.Kind == value.String && len(t.Bytes) <= MaxRanked:
		dst = append(dst, stringRank)
		for rest := t.Bytes; ; {
			i := bytes.IndexByte(rest, 0)
			if i < 0 {
				return append(append(dst, rest...), 0, 1), true
			}
			dst = append(append(dst, rest[:i]...), 0, 0xff)
			rest = rest[i+1:]
		}
	}
	return dst, false
}

func rankNumber(dst []byte, x float64) []byte {
	bits := math.Float64bits(x + 0) // -0 is 0
	if bits>>63 == 0 {
		bits |= 1 << 63
	} else {
		bits = ^bits
	}
	return binary.BigEndian.AppendUint64(append(dst, numberRank), bits)
}

// numberOf decodes the number whose rank begins a key.
func numberOf(key string) float64 {
	bits := binary.BigEndian.Uint64(raw(key[1:]))
	if bits>>63 == 0 {
		return math.Float64frombits(^bits)
	}
	return math.Float64frombits(bits &^ (1 << 63))
}

// BehindRank is greater than every key that follows a rank.
const BehindRank = beyond

// RankOf appends the key of an item in an order. For an owned row, it begins with the prefix of the
// owner. It returns false if the order does not have the item.
func RankOf(dst []byte, by, key, val string) ([]byte, bool) {
	if val == "" {
		return dst, false
	}
	if by == ByHash {
		return hashRank(dst, key), true
	}
	row, key := splitRow(key)
	dst = append(dst, row...)
	if isIndex(by) {
		dst, fit := rankFields(dst, by, val)
		return append(dst, key...), fit == fits
	}
	dst, ok := Rank(dst, fieldOf(val, strings.TrimPrefix(by, byEscaped)))
	return append(dst, key...), ok
}

// hashRank is RankOf for ByHash.
func hashRank(dst []byte, key string) []byte {
	row, key := splitRow(key)
	dst = append(append(dst, row...), numberRank)
	dst = binary.BigEndian.AppendUint64(dst, math.Float64bits(HashOf(key))|1<<63) // it is positive
	return append(dst, key...)
}

// fieldOf returns the first token of a field of a value, or nil. A value that is not a map is its
// own field ByValue.
func fieldOf(val, name string) value.Token {
	r := value.NewReader(raw(val))
	return readField(&r, name)
}

// readField is fieldOf. It leaves r behind the token.
func readField(r *value.Reader, name string) value.Token {
	t, err := r.Next()
	if err == nil && t.Kind == value.Map {
		t, err = r.Field(t.Len, name)
	} else if name != ByValue {
		return value.Token{}
	}
	if err != nil {
		return value.Token{}
	}
	return t
}
