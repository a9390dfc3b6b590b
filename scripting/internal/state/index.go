package state

import (
	"maps"
	"slices"
)

// index is a hash table of items. Its buckets have the size of a cache line and are ordered by
// hash. It grows by one bucket at a time, so that no write waits until all items have moved, and no
// memory is allocated ahead.
//
// The highest bits of a hash are its tag. With n buckets, tag t belongs into bucket t·n/2^tagBits.
// A round of growth increases n by an eighth. From the last bucket down, it moves the items of each
// to their new buckets, which are never before it.
//
//	0              moved        moved·now/old              now
//	├─ as with old ─┼─── free ───┼─────── as with now ─────┤
//
// It shrinks by the same rounds, run backwards.
//
// If the bucket of an item is full, which happens to about one in 50, the item is in others.
type index struct {
	slab     *slab
	parts    []part
	old, now uint64 // buckets before the round, and after it
	moved    uint64 // buckets from here on have been emptied; zero: the round is over
	n        int    // the number of items
	others   map[string]cell
	none     bucket // for an index that has no buckets yet
}

// bucket has entries, zero if free: tag, number of the block, granule within it.
type bucket [8]uint64

// part has partSize buckets. The nil check of a pointer to an array would be another cache miss.
type part []bucket

const (
	partSize  = 64       // buckets
	perBucket = 5        // items, in the mean and at most
	growth    = 8        // a round adds one bucket for so many
	maxCopied = 16 << 10 // the most others that one step copies
	tagBits   = 25
	cellBits  = 64 - tagBits
	maxBlocks = 1 << (cellBits - granuleBits) // which are 2 TiB or more
)

// entryOf returns the entry of an item.
func entryOf(hash uint64, at cell) uint64 {
	return hash>>cellBits<<cellBits | uint64(at>>lengthBits)
}

// itemOf returns the item of an entry. The cell does not have the length.
func itemOf(entry uint64) cell { return cell(entry<<tagBits>>tagBits) << lengthBits }

func newIndex(slab *slab, room int) index {
	x := index{slab: slab}
	if room > 0 {
		x.now = uint64(room)/perBucket + 1
		x.extend()
		for i := range x.parts {
			x.parts[i] = make(part, partSize)
		}
	}
	return x
}

// home returns the bucket for the tag of a hash.
func (x *index) home(hash uint64) *bucket {
	if len(x.parts) == 0 {
		return &x.none
	}
	tag := hash >> cellBits
	at := tag * x.old >> tagBits
	if at >= x.moved {
		at = tag * x.now >> tagBits
	}
	return x.bucket(at)
}

func (x *index) bucket(at uint64) *bucket { return &x.parts[at/partSize][at%partSize] }

// other derives from a tag the hash for the second bucket that an item may be in.
func other(hash uint64) uint64 { return hash >> cellBits * mixA << cellBits }

// likely returns the item that find will probably return, or zero. It does not compare keys.
func (x *index) likely(hash uint64) cell {
	if at := x.home(hash).tagged(hash); at != 0 {
		return at
	}
	return x.home(other(hash)).tagged(hash)
}

// tagged returns an item with the tag of a hash, or zero. It has no branches, because the processor
// cannot predict the place of an entry. Without the tag, an entry that had it is the least; one is
// subtracted so that a free entry is not.
func (b *bucket) tagged(hash uint64) cell {
	tag := hash >> cellBits << cellBits
	least := min(min((b[0]^tag)-1, (b[1]^tag)-1), min((b[2]^tag)-1, (b[3]^tag)-1),
		min((b[4]^tag)-1, (b[5]^tag)-1), min((b[6]^tag)-1, (b[7]^tag)-1)) + 1
	if least>>cellBits != 0 {
		least = 0
	}
	return itemOf(least)
}

// find returns the item of a key, or zero.
func (x *index) find(hash uint64, key string) cell {
	at := x.likely(hash)
	if at == 0 {
		return x.others[key]
	}
	if x.slab.key(at) == key {
		return at
	}
	for _, h := range [...]uint64{hash, other(hash)} {
		for _, entry := range x.home(h) {
			if entry != 0 && (entry^hash)>>cellBits == 0 && x.slab.key(itemOf(entry)) == key {
				return itemOf(entry)
			}
		}
	}
	return x.others[key]
}

// add adds an item that is not in the index.
func (x *index) add(hash uint64, at cell) {
	for x.n++; x.n > x.room(); {
		x.grow()
	}
	x.put(entryOf(hash, at))
}

// put writes an entry to one of its buckets, or adds the item to others.
func (x *index) put(entry uint64) {
	if x.replace(entry, 0, entry) {
		return
	}
	if x.others == nil {
		x.others = map[string]cell{}
	}
	x.others[x.slab.key(itemOf(entry))] = itemOf(entry)
}

// replace replaces an entry in one of the buckets for a hash.
func (x *index) replace(hash, was, entry uint64) bool {
	for _, h := range [...]uint64{hash, other(hash)} {
		b := x.home(h)
		if i := slices.Index(b[:], was); i >= 0 {
			b[i] = entry
			return true
		}
	}
	return false
}

// remove removes an item.
func (x *index) remove(hash uint64, at cell) {
	if !x.replace(hash, entryOf(hash, at), 0) {
		delete(x.others, x.slab.key(at))
	}
	x.n--
}

// room returns the number of items for which there are buckets.
func (x *index) room() int {
	buckets := x.now
	if x.moved > 0 {
		buckets -= (x.moved*x.now+x.old-1)/x.old - x.moved // those that are free
	}
	return int(buckets) * perBucket
}

// grow moves the items of the last bucket that this round has not moved yet.
func (x *index) grow() {
	if x.moved == 0 {
		x.old, x.now = x.now, x.now+x.now/growth+1
		x.moved = x.old
		x.extend()
	}
	if x.old == 0 {
		x.parts[0] = make(part, partSize)
		return
	}
	x.moved--
	first, last := x.moved*x.now/x.old, min((x.moved+1)*x.now/x.old, x.now-1)
	for _, i := range [...]uint64{first / partSize, last / partSize} {
		if x.parts[i] == nil {
			x.parts[i] = make(part, partSize)
		}
	}
	x.putAgain(x.moved)
}

// putAgain moves the items of a bucket to where they belong now.
func (x *index) putAgain(at uint64) {
	from := x.bucket(at)
	was := *from
	*from = bucket{}
	for _, entry := range was {
		if entry != 0 {
			x.put(entry)
		}
	}
}

// extend allocates the list of parts.
func (x *index) extend() {
	n := int(x.now+partSize-1) / partSize
	x.parts = append(x.parts, make([]part, n-len(x.parts))...)
}

// spare returns the bytes that shrink can free. It leaves room for a quarter more items.
func (x *index) spare() int64 {
	needed := max(uint64(x.n+x.n/4)/perBucket+1, partSize)
	return int64(x.now-min(needed, x.now)) * cacheLine
}

// shrink is the reverse of grow, for an index that has spare bytes.
func (x *index) shrink() {
	if x.n == 0 {
		*x = index{slab: x.slab}
		return
	}
	if x.moved == 0 {
		x.old = x.now - x.now/(growth+1)
	}
	first, last := x.moved*x.now/x.old, min((x.moved+1)*x.now/x.old, x.now-1)
	x.moved++
	for at := first; at <= last; at++ {
		x.putAgain(at)
	}
	if x.moved < x.old {
		return
	}
	x.now, x.moved = x.old, 0
	x.parts = slices.Clone(x.parts[:(x.now+partSize-1)/partSize])
	if len(x.others) <= maxCopied { // a map keeps its largest size
		x.others = maps.Collect(maps.All(x.others))
	}
}
