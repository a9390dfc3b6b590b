package keyed

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/tidelock-raft/tidelock/core"
)

// FormatVersion is the newest version of the format of keys and values.
const FormatVersion = version

// The map has four kinds of keys, in this order: the format, the groups, the entries by group and
// index, and the list of strays. Integers are big endian in keys, and little endian in
// values.
//
//	key                           value
//	0                             format  magic 8 "tidekey\n", version 4 (1), sum 4
//	1, group 8                    state   term 8, vote 8, commit 8, start term 8, start index 8,
//	                                      last term 8, last index 8,
//	                                      snapshot (core.SnapshotMeta.AppendBinary), sum 4
//	2, group 8, index 8           entry   term 8, time 8, kind 1, data, sum 4
//	3                             strays  any number of (group 8, lo 8, hi 8), sum 4
//
// A sum is the CRC-32C of the key and of the value before the sum, so that a value does not verify
// under another key. The state of a group has the range of its entries, so that a lost one is
// detected. The list of strays exists only during a large Write (pieces.go). If the process ends
// then, earlier versions refuse the map until this one has opened it.
const (
	magic      = "tidekey\n"
	version    = 1
	keyFormat  = 0
	keyState   = 1
	keyEntry   = 2
	keyStrays  = 3
	spanBytes  = 3 * 8
	stateKey   = 1 + 8
	entryKey   = 1 + 8 + 8
	sumBytes   = 4
	stateFixed = 7 * 8
	entryFixed = 8 + 8 + 1
)

// Errors that a core.CorruptError may wrap.
var (
	// ErrForeign is wrapped by Open if the map was not written by this package.
	ErrForeign = errors.New("not the log of a node")
	// ErrVersion is returned by Open for a format that this version cannot read.
	ErrVersion = errors.New("unknown format version")

	errSum     = errors.New("checksum mismatch")
	errShort   = errors.New("value is cut short")
	errMissing = errors.New("is missing")
	errOutside = errors.New("is outside of the log")
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	little     = binary.LittleEndian
	formatKey  = []byte{keyFormat}
	straysKey  = []byte{keyStrays}
)

func appendStateKey(dst []byte, g core.GroupID) []byte {
	return binary.BigEndian.AppendUint64(append(dst, keyState), uint64(g))
}

func appendEntryKey(dst []byte, g core.GroupID, i core.Index) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, keyEntry), uint64(g))
	return binary.BigEndian.AppendUint64(dst, uint64(i))
}

// parseKey decodes the key of a state or an entry. i is zero for a state.
func parseKey(key []byte) (g core.GroupID, i core.Index, err error) {
	switch {
	case len(key) == stateKey && key[0] == keyState:
		return core.GroupID(binary.BigEndian.Uint64(key[1:])), 0, nil
	case len(key) == entryKey && key[0] == keyEntry:
		return core.GroupID(binary.BigEndian.Uint64(key[1:])),
			core.Index(binary.BigEndian.Uint64(key[stateKey:])), nil
	}
	return 0, 0, fmt.Errorf("key %x: %w", key[:min(len(key), entryKey+1)], ErrForeign)
}

// sum returns the checksum of a key and a value without its sum.
func sum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

func appendSum(dst []byte, start int, key []byte) []byte {
	return little.AppendUint32(dst, sum(key, dst[start:]))
}

// checked checks the sum of a value and returns the value without it.
func checked(key, value []byte, fixed int) ([]byte, error) {
	n := len(value) - sumBytes
	if n < fixed {
		return nil, fmt.Errorf("%w: %d bytes", errShort, len(value))
	}
	if got, want := sum(key, value[:n]), little.Uint32(value[n:]); got != want {
		return nil, fmt.Errorf("%w: got %08x, want %08x", errSum, got, want)
	}
	return value[:n], nil
}

func appendFormat(dst []byte) []byte {
	start := len(dst)
	return appendSum(little.AppendUint32(append(dst, magic...), version), start, formatKey)
}

func checkFormat(value []byte) error {
	if len(value) < len(magic) || string(value[:len(magic)]) != magic {
		return fmt.Errorf("format: %w", ErrForeign)
	}
	body, err := checked(formatKey, value, len(magic)+4)
	if err != nil {
		return fmt.Errorf("format: %w", err)
	}
	if v := little.Uint32(body[len(magic):]); v != version {
		return fmt.Errorf("%w: got %d, want %d", ErrVersion, v, version)
	}
	return nil
}

func appendState(dst, key []byte, st *core.State) []byte {
	start := len(dst)
	for _, v := range [...]uint64{
		uint64(st.Hard.Term), uint64(st.Hard.Vote), uint64(st.Hard.Commit),
		uint64(st.Start.Term), uint64(st.Start.Index), uint64(st.Last.Term), uint64(st.Last.Index),
	} {
		dst = little.AppendUint64(dst, v)
	}
	dst, _ = st.Snapshot.AppendBinary(dst) // the error is always nil
	return appendSum(dst, start, key)
}

func decodeState(key, value []byte) (core.State, error) {
	body, err := checked(key, value, stateFixed)
	if err != nil {
		return core.State{}, err
	}
	snapshot, rest, err := core.DecodeSnapshotMeta(body[stateFixed:])
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d trailing bytes after the snapshot", len(rest))
	}
	if err != nil {
		return core.State{}, err
	}
	field := func(i int) uint64 { return little.Uint64(body[8*i:]) }
	return core.State{
		Hard: core.HardState{Term: core.Term(field(0)), Vote: core.NodeID(field(1)),
			Commit: core.Index(field(2))},
		Start:    core.Position{Term: core.Term(field(3)), Index: core.Index(field(4))},
		Last:     core.Position{Term: core.Term(field(5)), Index: core.Index(field(6))},
		Snapshot: snapshot,
	}, nil
}

func appendEntry(dst, key []byte, e *core.Entry) []byte {
	start := len(dst)
	dst = little.AppendUint64(dst, uint64(e.Term))
	dst = little.AppendUint64(dst, uint64(e.Time))
	dst = append(append(dst, byte(e.Kind)), e.Data...)
	return appendSum(dst, start, key)
}

// decodeEntry decodes an entry. Its Data aliases value.
func decodeEntry(key, value []byte) (core.Entry, error) {
	_, i, err := parseKey(key)
	if err != nil {
		return core.Entry{}, err
	}
	body, err := checked(key, value, entryFixed)
	if err != nil {
		return core.Entry{}, err
	}
	return core.Entry{
		Position: core.Position{Term: core.Term(little.Uint64(body)), Index: i},
		Time:     int64(little.Uint64(body[8:])),
		Kind:     core.EntryKind(body[16]),
		Data:     body[entryFixed:],
	}, nil
}

func appendStrays(dst []byte, strays []span) []byte {
	start := len(dst)
	for _, s := range strays {
		for _, v := range [...]uint64{uint64(s.group), uint64(s.lo), uint64(s.hi)} {
			dst = little.AppendUint64(dst, v)
		}
	}
	return appendSum(dst, start, straysKey)
}

func decodeStrays(value []byte) (strays []span, err error) {
	body, err := checked(straysKey, value, spanBytes)
	if err != nil {
		return nil, err
	}
	for ; len(body) >= spanBytes; body = body[spanBytes:] {
		s := span{core.GroupID(little.Uint64(body)), core.Index(little.Uint64(body[8:])),
			core.Index(little.Uint64(body[16:]))}
		if s.lo >= s.hi {
			return nil, fmt.Errorf("the range from %d to %d is empty", s.lo, s.hi)
		}
		strays = append(strays, s)
	}
	if len(body) > 0 {
		return nil, errShort
	}
	return strays, nil
}
