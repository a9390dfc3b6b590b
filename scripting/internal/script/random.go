package script

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// RandomName is the collection with the key of random numbers. It has one row, a string of 32 bytes
// under the empty key. A script that Draws declares it last; later scripts keep it.
const RandomName = "@random"

// randomKey returns the key, which is empty before the first seed. at is the number of RandomName,
// or -1.
func randomKey(v *state.View, at int) []byte {
	if at < 0 {
		return nil
	}
	val, _ := v.Get(at, state.StringKey(nil, ""))
	r := value.NewReader(Raw(val))
	key, _ := r.Text() // what is stored has been checked
	return key
}

// HasRandomKey reports whether a state has a key for state.random.
func HasRandomKey(v *state.View) bool {
	return len(randomKey(v, slices.Index(v.Names(), RandomName))) > 0
}

// Reseed replaces the key by the hash of the key and a seed. It reports false if the state has no
// RandomName.
func Reseed(space *state.Space, seed []byte) bool {
	at := slices.Index(space.Names(), RandomName)
	if at < 0 {
		return false
	}
	next := sha256.Sum256(slices.Concat(randomKey(space.Live(), at), seed))
	space.Set(at, state.StringKey(nil, ""), value.AppendString(nil, next[:]))
	return true
}

// draws counts the blocks that were drawn in one entry. It is no part of the journal, so a
// rollback does not rewind it: what pcall has undone is not drawn again.
type draws struct {
	index core.Index
	count uint64
	at    int // the number of RandomName, once count is not zero
}

// Draw returns the next block of random bytes of a command: HMAC-SHA-256 of the index, the term and
// the time of its entry, and the number of the block in that entry, each in 8 bytes, big endian.
// ok is false if the state has no key.
func (s *Script) Draw() (block []byte, ok bool) {
	e := s.Entry
	if s.draws.count == 0 {
		s.draws.at = slices.Index(s.Names(), RandomName)
	}
	if s.draws.index != e.Index {
		s.draws.index, s.draws.count = e.Index, 0
	}
	s.draws.count++
	key := randomKey(s.View, s.draws.at)
	if len(key) == 0 {
		return nil, false
	}
	message := make([]byte, 0, sha256.Size)
	for _, n := range []uint64{uint64(e.Index), uint64(e.Term), uint64(e.Time), s.draws.count} {
		message = binary.BigEndian.AppendUint64(message, n)
	}
	mac := hmac.New(sha256.New, key)
	mac.Write(message)
	return mac.Sum(message[:0]), true
}

// ContinueDraws makes the next blocks of s those that another script would draw next.
func (s *Script) ContinueDraws(other *Script) {
	if s.Draws {
		s.draws = draws{other.draws.index, other.draws.count, slices.Index(s.Names(), RandomName)}
	}
}

// AppendSecret appends the secret from which math.random and ctx.random derive their numbers: the
// key, and the index of the entry in 8 bytes, big endian, or 1 zero byte for a query. So commands,
// queries, Draw and Reseed all hash inputs of different lengths. ok is false if there is no key.
func (s *Script) AppendSecret(dst []byte) (_ []byte, ok bool) {
	key := randomKey(s.View, slices.Index(s.View.Names(), RandomName))
	dst = append(dst, key...)
	if s.Entry == nil {
		return append(dst, 0), len(key) > 0
	}
	return binary.BigEndian.AppendUint64(dst, uint64(s.Entry.Index)), len(key) > 0
}
