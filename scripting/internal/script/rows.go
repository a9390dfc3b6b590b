package script

import (
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// walkPage is the number of rows that Walk reads at a time.
const walkPage = 256

// Walk calls f for every row of a collection, in the order of their keys.
func Walk(view *state.View, number int, f func(state.Pair)) {
	WalkUntil(func() bool { return false }, view, number, f)
}

// WalkUntil is Walk, but asks isOver before each page of rows.
func WalkUntil(isOver func() bool, view *state.View, number int, f func(state.Pair)) {
	var page []state.Pair
	for lo := ""; !isOver(); lo = page[len(page)-1].Key + "\x00" {
		if page = view.Page(page[:0], number, lo, "", walkPage); len(page) == 0 {
			return
		}
		for _, p := range page {
			f(p)
		}
	}
}

// RowPrefix returns the part of a key that stands for its owner; it is empty without one.
func RowPrefix(key string) string {
	if !state.IsWithin(key) {
		return ""
	}
	return key[:1+state.RowIDSize]
}

// ItemKey returns a key of package state as a string or an int64.
func ItemKey(key string) any {
	text, n, isString := state.SplitKey(key)
	if isString {
		return strings.Clone(text)
	}
	return n
}

// AppendKey appends the encoding of a result of ItemKey.
func AppendKey(dst []byte, key any) []byte {
	if n, ok := key.(int64); ok {
		return value.AppendNumber(dst, float64(n))
	}
	return value.AppendString(dst, key.(string))
}
