package access

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestEachVersionOfATrieEqualsAMap(t *testing.T) {
	const keys = 2000
	random, twin := rand.New(rand.NewPCG(1, 2)), map[string]int{}
	var last *trie[int]
	versions := map[*trie[int]]map[string]int{nil: {}}
	for i := range 10 * keys {
		key, value := fmt.Sprint(random.IntN(keys)), i*random.IntN(3)
		last, twin[key] = last.with(key, value), value
		if value == 0 {
			delete(twin, key)
		}
		if i%997 == 0 {
			versions[last] = maps.Clone(twin)
		}
	}
	for version, want := range versions {
		for i := range keys {
			if key := fmt.Sprint(i); lookup(version, []byte(key)) != want[key] {
				t.Fatalf("key %s: got %d, want %d", key, lookup(version, key), want[key])
			}
		}
		if got := slices.Sorted(version.values()); !slices.Equal(got, slices.Sorted(maps.Values(want))) {
			t.Fatalf("got %d values, want %d, or others", len(got), len(want))
		}
	}
}
