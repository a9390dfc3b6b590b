package state

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// FuzzScanEqualsReader compares the fast path with the general one. It must not panic on any bytes.
func FuzzScanEqualsReader(f *testing.F) {
	fields := []any{0, 127, 128, 1 << 16, 1 << 32, 1 << 53, -1, -33, -1 << 40, 0.5, math.Inf(-1),
		math.Copysign(0, -1), math.NaN(), true, "", "a\x00b", "\xff", strings.Repeat("s", 31),
		strings.Repeat("s", 32), strings.Repeat("s", 256), []any{1}, map[string]any{"b": 1}}
	for _, a := range fields {
		for _, b := range fields {
			val, err := value.FromAny(nil, map[string]any{"a": a, "b": b})
			if err != nil {
				f.Fatal(err)
			}
			f.Add(val, "b")
		}
	}
	f.Fuzz(func(t *testing.T, val []byte, name string) {
		for n := range val {
			rankPlain(nil, scanField(text(val[:n]), name))
		}
		got, ok := rankPlain(nil, scanField(text(val), name))
		if !ok || value.CheckWithin(val, value.MaxLargeSize) != nil {
			return
		}
		if want, _ := RankField(nil, fieldOf(text(val), name)); !bytes.Equal(got, want) {
			t.Errorf("field %q of %x: got the rank %x, want %x", name, val, got, want)
		}
	})
}

func TestOrdinaryRowsAreScanned(t *testing.T) {
	val, err := value.FromAny(nil, map[string]any{
		"active": true, "at": 1_700_000_000_000, "body": strings.Repeat("b", 99), "debt": -1000,
		"id": "0b9f6c52-3f0e-4c7a-9a57-6f0d6f1f2c11", "price": 9.99, "user": "ann",
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"active", "at", "debt", "id", "price", "user"} {
		if _, ok := rankPlain(nil, scanField(text(val), name)); !ok {
			t.Errorf("the field %s takes the general path", name)
		}
	}
}
