package lua

import (
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

// simpleCache is emptied when it is full, and is copied for each call. It numbers compilations.
type simpleCache struct {
	compiled     map[chunkKey]int
	bytes, count int
}

func (c *simpleCache) get(key chunkKey) int {
	if c.compiled[key] == 0 {
		if c.bytes += key.size(); c.bytes > maxCached {
			c.compiled, c.bytes = map[chunkKey]int{}, key.size()
		}
		c.count++
		c.compiled[key] = c.count
	}
	return c.compiled[key]
}

// TestChunkCacheLooksNewToEachCall: two chunks of the load or of one call share a compilation
// exactly if they do in a simple cache on a VM that has just loaded the script.
func TestChunkCacheLooksNewToEachCall(t *testing.T) {
	var keys []chunkKey
	for i := range 14 { // the size of a name counts, and takes no time to compile
		keys = append(keys, chunkKey{strings.Repeat("n", 190_000+i), "return 1"})
	}
	type observed struct {
		simple simpleCache
		protos map[int]*proto
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for range 10 {
		var c chunkCache
		call := func(o observed, n int) observed {
			o.simple.compiled, o.protos = maps.Clone(o.simple.compiled), maps.Clone(o.protos)
			c.beginCall()
			for range n {
				key := keys[rng.IntN(len(keys))]
				got, err := c.get(key)
				number := o.simple.get(key)
				for other, p := range o.protos {
					if err != nil || (p == got) != (other == number) {
						t.Fatalf("compilations %d and %d: shared is %t, %v", other, number, p == got, err)
					}
				}
				o.protos[number] = got
			}
			return o
		}
		loaded := call(observed{simpleCache{compiled: map[chunkKey]int{}}, map[int]*proto{}},
			rng.IntN(25))
		c.endLoad()
		for range 20 {
			call(loaded, rng.IntN(40))
			if c.allBytes > maxCached+2*MaxSource {
				t.Fatalf("the cache has %d bytes", c.allBytes)
			}
		}
	}
}
