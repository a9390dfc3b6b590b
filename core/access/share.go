package access

import "math/bits"

// reserveShare: a user who is alone leaves 1/reserveShare of a replicated table to the others.
const reserveShare = 8

// IsWithinShare reports whether a user who holds own of all that is in a replicated table may add
// to it. All replicas must use the same rule, which applies from core.LevelShares on.
//
// The share is 7/8 * limit * (8 * free / limit)². So a user who is alone stops at 7/8 of the limit,
// users who hold less can continue, and users who all want more end up with equal parts. With the
// square, what n such users leave one after the other falls as 1/n, and not exponentially.
func IsWithinShare(own, all, limit int) bool {
	free := uint64(max(limit-all, 0))
	heldHi, heldLo := bits.Mul64(uint64(own), uint64(limit))
	mayHi, mayLo := bits.Mul64(reserveShare*(reserveShare-1)*free, free)
	return heldHi < mayHi || heldHi == mayHi && heldLo < mayLo
}
