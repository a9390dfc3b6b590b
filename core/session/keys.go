package session

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc64"

	"github.com/tidelock-raft/tidelock/core"
)

// Limits of the keys. All replicas must use the same values.
const (
	// KeyTime is how long a key is remembered after its first use, in nanoseconds of log time: 1 h.
	KeyTime = 3_600e9
	// MaxKeys is the maximum number of keys. No key is dropped early: a command with a new key gets
	// CodeKeysFull.
	MaxKeys = 1_000_000
	// MaxKeysBytes limits the keys with their recorded results. Below core.LevelShares, it is
	// compared with what was recorded before the log last passed a multiple of evictEvery, which does
	// not depend on how entries are batched.
	MaxKeysBytes = 256 << 20
)

// Codes of failures that reject a command with a key. The command was not applied.
const (
	// CodeKeyReused: the key was used for another command, or with other claims; see
	// IsForOtherClaims.
	CodeKeyReused = "key_reused"
	// CodeKeysFull: MaxKeys or MaxKeysBytes is reached, or the user's share; see core.RetryAfter.
	CodeKeysFull = "keys_full"
	// CodeNoKeys is returned by no node. It is reserved, so that Escape keeps its results.
	CodeNoKeys = "no_keys"
)

// codeWaits is the failure of a command that was undone in order to wait, and will be sent again.
// It leaves the key free, so it is also recorded for the refusal of a Bound. No script can choose
// this code.
const codeWaits = "@wait"

// keyTable holds the keys of the last hour.
//
// Invariants:
//  1. queue has the keys in the order of their first use, and byName has the newest of each
//     name. A name comes again if its user may not own the earlier key, or if that has codeWaits.
//  2. bytes is the sum of the sizes of all keys, digest the XOR of their digests.
//  3. older is the part of bytes of the keys whose index is in an earlier block than that of the
//     newest key. A block has evictEvery indexes.
//  4. No element of queue is overwritten, as a snapshot may share it. Only pending keys change.
//  5. all counts the keys that are not pending, and byUser those among them that have a user.
type keyTable struct {
	byName  map[core.CommandKey]*key
	queue   []*key
	removed int // keys removed from the front of the slice whose end is queue
	bytes   int
	older   int
	digest  uint64
	large   largeResults
	all     tally
	byUser  map[string]*tally

	// heaviest estimates which user holds most bytes. It is updated only when a key is added, and may
	// differ between replicas, so only the Keeper's admission may use it.
	heaviest string
}

// Keys returns the number of keys that are remembered.
func (m *Machine) Keys() int { return len(m.keys.queue) }

// key is a key with the command that it was first used for.
type key struct {
	name      core.CommandKey
	index     core.Index // of the entry
	time      int64      // of the entry
	command   hash
	claims    claimsHash
	pending   bool  // the command is staged and has no result yet
	isOfRoute bool  // while pending; see routes.go
	staged    int32 // while pending, its index in largeResults
	result    core.Result
	digest    uint64 // zero while pending
}

// hash is the beginning of a SHA-256.
type hash [16]byte

func hashOf(command []byte) hash {
	sum := sha256.Sum256(command)
	return hash(sum[:])
}

func newKeyTable() keyTable {
	return keyTable{byName: map[core.CommandKey]*key{}, byUser: map[string]*tally{}}
}

// applyKeyed stages the command of a new key, and returns the recorded result for a known one.
func (m *Machine) applyKeyed(
	dst []core.Result, e *core.Entry, h Header, command []byte, from sender,
) ([]core.Result, error) {
	user, sum := from.user, identityOf(&h, command, &from)
	if user != "" {
		h.Key.User = from.owner() // regardless of the user that the client named
	}
	t, name := &m.keys, h.Key
	k, isNewBlock := t.byName[name], !t.inNewestBlock(e.Index)
	needsSizes := isNewBlock || m.hasShares && len(t.large.staged) > 0
	if k != nil && k.pending || k == nil && needsSizes {
		if err := m.flush(dst); err != nil {
			return dst, err
		}
	}
	if k != nil && (!m.mayOwn(user, k.index) || k.hasWaited()) {
		if err := m.flush(dst); err != nil { // for the sizes of earlier keys
			return dst, err
		}
		k = nil
	}
	if k != nil && k.claims.conflictsWith(from.claims) {
		return append(dst, failure(CodeKeyReused, otherClaimsMessage)), nil
	}
	if k != nil && k.command != sum {
		return append(dst, failure(CodeKeyReused,
			"the key was used for another command, or for other arguments")), nil
	}
	if k != nil {
		return append(dst, escapeRecorded(k.result)), nil
	}
	if f := h.Age.Refusal(e.Time); f != nil {
		return append(dst, core.Result{Failure: f}), nil
	}
	charged, held := user, usage{len(t.queue), t.bytes}
	if !m.hasShares {
		charged = ""
		if !isNewBlock {
			held.bytes = t.older
		}
	}
	if !m.most.hasRoom(charged, t.byUser[charged].held(), held) {
		err := m.flush(dst) // for the sizes in the refusal
		f := m.keysFull(charged, m.secondsUntilRoom(charged, e.Time))
		return append(dst, core.Result{Failure: f}), err
	}
	k = &key{name: name, index: e.Index, time: e.Time, command: sum, pending: true}
	k.claims = from.claims.recorded
	to := target{index: len(dst), key: k, staged: t.large.stage(), room: MaxValueBytes}
	k.staged, k.isOfRoute = to.staged, from.claims.isOfRoute
	if charged != "" {
		to.room = int32(max(smallResult, (m.most.keyBytes-t.bytes)/2))
	}
	if !m.bound.mustShrink() { // or it is added with its result
		m.keysMu.Lock()
		t.add(k)
		m.keysMu.Unlock()
	}
	m.stage(e, command, user, to)
	return append(dst, core.Result{}), nil
}

// setKeyResult records the result of a staged command with a key. One result must not take the
// reserve of all other users.
func (m *Machine) setKeyResult(to *target, r core.Result) {
	if m.bound.hasRefused(r.Failure) || to.key.isOfRoute && isTransient(r.Failure) {
		r = failure(codeWaits, "")
	}
	if len(r.Value) > int(to.room) {
		r = failure(CodeReply, fmt.Sprintf(replyTooLarge+"%d bytes and was not kept: the keys had "+
			"room for %d", len(r.Value), to.room))
	}
	r = m.admit(&m.keys.large, to.staged, r)
	m.keysMu.Lock()
	defer m.keysMu.Unlock()
	if m.bound.mustShrink() {
		m.keys.add(to.key)
	}
	m.keys.setResult(to.key, r)
}

// expireKeys removes the keys that were first used more than KeyTime ago.
func (m *Machine) expireKeys(now int64) {
	if t := &m.keys; len(t.queue) > 0 && t.queue[0].time < now-KeyTime {
		m.keysMu.Lock()
		defer m.keysMu.Unlock()
		t.expire(now)
	}
}

// inNewestBlock reports whether an index is in the block of the newest key.
func (t *keyTable) inNewestBlock(i core.Index) bool {
	n := len(t.queue)
	return n > 0 && t.queue[n-1].index/evictEvery == i/evictEvery
}

// add adds the newest key.
func (t *keyTable) add(k *key) {
	if !t.inNewestBlock(k.index) {
		t.older = t.bytes
	}
	if len(t.queue) == cap(t.queue) {
		t.removed = 0 // append allocates a new slice
	}
	t.queue = append(t.queue, k)
	t.byName[k.name] = k
	t.large.count(&k.result, 1)
	t.bytes += k.size()
	t.digest ^= k.digest
	if !k.pending {
		t.charge(k)
	}
}

// setResult records the result of a pending command.
func (t *keyTable) setResult(k *key, result core.Result) {
	isKnown := t.byName[k.name] == k // or it has expired meanwhile
	if isKnown {
		t.bytes -= k.size()
	}
	k.result, k.pending = result, false
	k.digest = k.sum()
	if isKnown {
		t.large.count(&k.result, 1)
		t.bytes += k.size()
		t.digest ^= k.digest
		t.charge(k)
	}
}

// expire is Machine.expireKeys.
func (t *keyTable) expire(now int64) {
	n := 0
	for ; n < len(t.queue) && t.queue[n].time < now-KeyTime; n++ {
		k := t.queue[n]
		if !t.inNewestBlock(k.index) {
			t.older -= k.size()
		}
		t.bytes -= k.size()
		t.digest ^= k.digest
		t.large.count(&k.result, -1)
		if k.pending {
			t.large.drop(k.staged)
		} else {
			t.release(k)
		}
		if t.byName[k.name] == k {
			delete(t.byName, k.name)
		}
	}
	if n == 0 {
		return
	}
	t.queue = t.queue[n:]
	if t.removed += n; t.removed > len(t.queue) {
		// The old slice refers to the removed keys. slices.Clone may return a part of it.
		t.queue, t.removed = append([]*key(nil), t.queue...), 0
	}
}

func (k *key) hasWaited() bool {
	return k.result.Failure != nil && k.result.Failure.Code == codeWaits
}

func (k *key) size() int { return len(k.name.User) + len(k.name.Key) + resultSize(&k.result) }

func (k *key) sum() uint64 {
	h := mix(mix(3^uint64(k.claims), uint64(k.index)), uint64(k.time))
	h = mix(h, crc64.Checksum([]byte(k.name.User), polynomial))
	h = mix(h, crc64.Checksum([]byte(k.name.Key), polynomial))
	h = mix(h, binary.BigEndian.Uint64(k.command[:8]))
	return replyDigest(h, binary.BigEndian.Uint64(k.command[8:]), &k.result)
}
