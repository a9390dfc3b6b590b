package undo

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
)

// guardTime is how long a guard lasts, in nanoseconds of log time. The first command after that
// ends the guard of a client that has gone. It is replicated, so it must never change.
const guardTime = 60e9

// Guard watches the rows of one step. It is replicated state. The zero value watches nothing.
//
// It has hashes in place of rows. A collision makes a row count as touched, never as untouched; the
// client then finds no such write in the log, and tries the row again.
type Guard struct {
	index    core.Index // of the entry that has begun it; zero: none
	deadline int64
	intact   map[uint64]struct{} // the hashes that no write has touched
	sum      uint64              // of intact
}

// Begin replaces the guard by one with the hashes of a command.
func (g *Guard) Begin(e *core.Entry, hashes []byte) {
	g.End()
	if len(hashes) > 0 {
		g.set(e.Index, e.Time+guardTime, hashes)
	}
}

func (g *Guard) set(index core.Index, deadline int64, hashes []byte) {
	*g = Guard{index: index, deadline: deadline, intact: make(map[uint64]struct{}, len(hashes)/8)}
	for b := range slices.Chunk(hashes, 8) {
		g.intact[binary.BigEndian.Uint64(b)] = struct{}{}
	}
	for hash := range g.intact {
		g.sum += hash
	}
}

// End ends the guard.
func (g *Guard) End() { *g = Guard{} }

// IsOn reports whether the guard watches rows.
func (g *Guard) IsOn() bool { return g.index != 0 }

// Expire ends the guard if its time is over.
func (g *Guard) Expire(now int64) {
	if now > g.deadline {
		g.End()
	}
}

// Touch notes a write.
func (g *Guard) Touch(t journal.Touch) {
	hash := t.Hash()
	if _, ok := g.intact[hash]; ok {
		delete(g.intact, hash)
		g.sum -= hash
	}
}

func (g *Guard) isIntact(touches []journal.Touch) bool {
	for _, t := range touches {
		if _, ok := g.intact[t.Hash()]; !ok {
			return false
		}
	}
	return true
}

// Digest returns a digest of the guard, which is zero unless it is on.
func (g *Guard) Digest() uint64 {
	return g.sum + uint64(g.index)*0x9e3779b97f4a7c15 + uint64(g.deadline)
}

// guardMagic begins the guard in a snapshot.
const guardMagic = "TLOCKUND"

// Append appends the guard to a snapshot. Unless it is on, that is nothing. All numbers are big
// endian.
//
//	0   "TLOCKUND"
//	8   index        8 bytes; not zero
//	16  deadline     8, in Unix nanoseconds
//	24  count        4, at most MaxHashes
//	28  hashes       8 each, ascending
func (g *Guard) Append(dst []byte) []byte {
	if !g.IsOn() {
		return dst
	}
	dst = binary.BigEndian.AppendUint64(append(dst, guardMagic...), uint64(g.index))
	dst = binary.BigEndian.AppendUint64(dst, uint64(g.deadline))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(g.intact)))
	for _, hash := range slices.Sorted(maps.Keys(g.intact)) {
		dst = binary.BigEndian.AppendUint64(dst, hash)
	}
	return dst
}

// ReadGuard reads what Append has written. Errors: core.ErrCorrupt, or the reader's own.
func ReadGuard(in *bufio.Reader) (g Guard, _ error) {
	if next, _ := in.Peek(len(guardMagic)); string(next) != guardMagic {
		return g, nil // the next read finds any error
	}
	head := make([]byte, 28)
	if err := readFull(in, head); err != nil {
		return g, err
	}
	index, count := binary.BigEndian.Uint64(head[8:]), binary.BigEndian.Uint32(head[24:])
	if index == 0 || count > MaxHashes {
		return g, fmt.Errorf("%w: the guard of an undo has index %d and %d hashes, at most %d",
			core.ErrCorrupt, index, count, MaxHashes)
	}
	hashes := make([]byte, 8*count)
	if err := readFull(in, hashes); err != nil {
		return g, err
	}
	g.set(core.Index(index), int64(binary.BigEndian.Uint64(head[16:])), hashes)
	if !slices.Equal(g.Append(nil)[len(head):], hashes) {
		return Guard{}, fmt.Errorf("%w: the hashes of an undo are not ascending", core.ErrCorrupt)
	}
	return g, nil
}

func readFull(in io.Reader, buf []byte) error {
	_, err := io.ReadFull(in, buf)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return fmt.Errorf("%w: the guard of an undo is cut short", core.ErrCorrupt)
	}
	return err
}
