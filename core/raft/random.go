package raft

// random is a splitmix64 generator.
type random uint64

func (r *random) next() uint64 {
	*r += 0x9e3779b97f4a7c15
	return mix(uint64(*r))
}

// below returns a number in [0, n). For the small n used here the bias is negligible.
func (r *random) below(n int) int { return int(r.next() % uint64(n)) }

// peek is below, but returns the same number until the generator is used.
func (r random) peek(n int) int { return r.below(n) }

// newRandom returns a generator whose sequence depends on the seed, the replica and the group.
func newRandom(c Config) random {
	return random(mix(c.Seed ^ mix(uint64(c.ID)^mix(uint64(c.Group)))))
}

// mix is the finalizer of splitmix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
