package lua

import (
	"crypto/sha256"
	endian "encoding/binary"
)

// generator makes the numbers of math.random and Frame.Random.
type generator struct {
	state    uint64 // of SplitMix64
	isSeeded bool

	// The fields for VM.Secret.
	left  int // the bytes at the start of block that are not drawn yet
	block [sha256.Size]byte
	input []byte
}

// Seed sets the seed of math.random. If ok is false, math.random fails.
func (vm *VM) Seed(seed uint64, ok bool) {
	vm.random.state, vm.random.isSeeded, vm.random.left = seed, ok, 0
}

// AllowRandom changes the argument ok of Seed without the seed, and returns its former value.
func (vm *VM) AllowRandom(ok bool) (was bool) {
	was, vm.random.isSeeded = vm.random.isSeeded, ok
	return was
}

// Random returns the next random number. If seed is not nil, it is the state of the generator, in
// place of that of math.random.
//
// Without VM.Secret it is the next number of SplitMix64, from which all others can be computed.
// With it, SHA-256 of the secret and of that number gives four numbers, from its end to its start.
// All numbers are big endian.
func (f *Frame) Random(seed *uint64) uint64 {
	g := &f.vm.random
	if seed == nil {
		seed = &g.state
	}
	if g.left == 0 {
		public := splitMix(seed)
		if f.vm.Secret != nil {
			g.input = f.vm.Secret(f, g.input[:0])
		}
		if len(g.input) == 0 {
			return public
		}
		g.input = endian.BigEndian.AppendUint64(g.input, public)
		g.block, g.left = sha256.Sum256(g.input), sha256.Size
	}
	g.left -= 8
	return endian.BigEndian.Uint64(g.block[g.left:])
}

// splitMix returns the next number of the generator SplitMix64.
func splitMix(state *uint64) uint64 {
	*state += 0x9e3779b97f4a7c15
	x := *state
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// MayUse reports whether the program may use a field of a global table: it names that field, or
// has the table as a value, as in "local m = math".
func (p *Program) MayUse(global, field string) bool {
	for _, u := range p.reads {
		if u.Global == global && (u.Field == field || u.Field == "") {
			return true
		}
	}
	return libraries[global] != nil && p.requires(global)
}
