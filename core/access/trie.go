package access

import (
	"iter"
	"slices"
)

const (
	trieBits  = 4 // of the hash, for each level
	trieDepth = 64 / trieBits
	leafItems = 8 // a leaf with more is split, unless it is at trieDepth
)

// trie is an immutable map with strings as keys. A change copies one path from the root, so it
// costs O(log n). The zero value is empty, and the zero value of V stands for a missing key.
type trie[V comparable] struct {
	children *[1 << trieBits]*trie[V] // nil: this is a leaf
	items    []trieItem[V]            // of a leaf
}

type trieItem[V comparable] struct {
	key   string
	value V
}

// lookup returns the value of a key. It allocates nothing.
func lookup[K string | []byte, V comparable](t *trie[V], key K) (value V) {
	for h := hashOf(key); t != nil && t.children != nil; h >>= trieBits {
		t = t.children[h%(1<<trieBits)]
	}
	for i := 0; t != nil && i < len(t.items); i++ {
		if t.items[i].key == string(key) {
			return t.items[i].value
		}
	}
	return value
}

// with returns a trie in which a key has a value. t may be nil.
func (t *trie[V]) with(key string, value V) *trie[V] { return t.put(trieItem[V]{key, value}, 0) }

// put is with for a node at a depth.
func (t *trie[V]) put(item trieItem[V], depth int) *trie[V] {
	if t == nil {
		t = new(trie[V])
	}
	if t.children != nil {
		children, i := *t.children, hashOf(item.key)>>(depth*trieBits)%(1<<trieBits)
		children[i] = children[i].put(item, depth+1)
		return &trie[V]{children: &children}
	}
	items := append(make([]trieItem[V], 0, len(t.items)+1), t.items...)
	items = slices.DeleteFunc(items, func(old trieItem[V]) bool { return old.key == item.key })
	if item.value != *new(V) {
		items = append(items, item)
	}
	if len(items) <= leafItems || depth == trieDepth {
		return &trie[V]{items: items}
	}
	split := &trie[V]{children: new([1 << trieBits]*trie[V])}
	for _, item := range items {
		split = split.put(item, depth)
	}
	return split
}

// values returns all values, in no particular order.
func (t *trie[V]) values() iter.Seq[V] { return func(yield func(V) bool) { t.walk(yield) } }

func (t *trie[V]) walk(yield func(V) bool) (more bool) {
	switch {
	case t == nil:
		return true
	case t.children != nil:
		return !slices.ContainsFunc(t.children[:], func(c *trie[V]) bool { return !c.walk(yield) })
	}
	return !slices.ContainsFunc(t.items, func(item trieItem[V]) bool { return !yield(item.value) })
}

// hashOf is FNV-1a, with the high half folded into the low one, which alone is weak.
func hashOf[K string | []byte](key K) uint64 {
	h := uint64(0xcbf29ce484222325)
	for i := range len(key) {
		h = (h ^ uint64(key[i])) * 0x100000001b3
	}
	return h ^ h>>32
}
