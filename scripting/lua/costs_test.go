package lua

import (
	"fmt"
	"hash/crc32"
	"os"
	"testing"
)

// TestCostsNeverChange checks that programs use the same steps and bytes, and have the same
// results, on every architecture and in every later release. The costs decide which commands exceed
// their limits and fail, so they are part of the version of the language. -record writes a new sum.
func TestCostsNeverChange(t *testing.T) {
	old := []string{"statements", "calls", "grammar"}
	checkCosts(t, 6, "testdata/costs.sum", old...)
	checkCosts(t, 6, "testdata/conversions6.sum", "conversions")
	checkCosts(t, 7, "testdata/costs7.sum", append(old, "conversions")...)
}

func checkCosts(t *testing.T, version uint32, recorded string, of ...string) {
	sum := crc32.NewIEEE()
	for _, kind := range of {
		for seed := range uint64(40) {
			p, err := Compile(File{Name: "cost.lua", Text: []byte(kinds[kind](seed))})
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintln(sum, outcomeIn(t, version, p))
		}
	}
	got := fmt.Sprintf("%08x\n", sum.Sum32())
	if *record {
		if err := os.WriteFile(recorded, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(recorded); err != nil || got != string(want) {
		t.Errorf("%s: got %s, want %s, error %v", recorded, got, want, err)
	}
}
