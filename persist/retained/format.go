package retained

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/tidelock-raft/tidelock/core"
)

// A piece is a file named GROUP-INDEX.log, with the index of its base and 16 hexadecimal digits
// each, followed by ".tmp" until it is complete. Fixed integers are little endian.
//
//	0   magic        8   "tidekept"
//	8   version      4   1
//	12  blocks
//	      entries
//	        kind     1
//	        term         uvarint
//	        time         varint: Unix ns, minus those of the previous entry in the block
//	        length       uvarint
//	        data
//	      sum        4   CRC-32C of the group 8, the first index 8, and the entries
//	    table
//	      first      8   for each block: its first index
//	      offset     8   and its offset in the file
//	      sum        4   as for a block, with the index zero
//	    fields
//	      disk       8   the id of the data directory
//	      group      8
//	      written    8   by the node's clock, Unix ns
//	      first time 8   of the first entry that has one
//	      last       24  term, index and time of the last entry
//	      table      8   its offset
//	      blocks     8   their number
//	      has base   1   1: the body of the base is retained, or it needs none
//	      base           core.SnapshotMeta
//	    length       4   of the fields
//	    sum          4   CRC-32C of magic, version, fields and length
const (
	head        = "tidekept\x01\x00\x00\x00"
	nameFormat  = "%016x-%016x.log"
	temporary   = ".tmp"
	sumBytes    = 4
	rowBytes    = 16 // of the table
	footBytes   = 8
	fixedFields = 9*8 + 1

	maxFieldBytes = fixedFields + core.MaxSnapshotMetaBytes
	maxBlockBytes = 128 << 20 // a block has one entry beyond core.MaxLogPage at most
	maxBlocks     = 1 << 20
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	little     = binary.LittleEndian
)

var (
	errSum    = errors.New("checksum mismatch")
	errFields = errors.New("invalid fields")
	errEntry  = errors.New("invalid entry")
)

// piece describes a file with the entries from base.Index+1 to last.Index.
type piece struct {
	disk      core.DiskID
	group     core.GroupID
	written   int64
	firstTime int64
	last      core.Position
	lastTime  int64
	table     int64
	blocks    int64
	hasBase   bool
	base      core.SnapshotMeta

	size       int64 // of the file
	isReleased bool  // the body of the base exists only for this piece
}

func (p *piece) name() string { return fmt.Sprintf(nameFormat, p.group, p.base.Index) }

// bytes returns the space that the removal of the piece frees.
func (p *piece) bytes() int64 {
	if p.isReleased {
		return p.size + p.base.Size
	}
	return p.size
}

// follows reports whether the entries of p continue those of another piece.
func (p *piece) follows(before *piece) bool { return before.last.Index >= p.base.Index }

// appendFoot appends the fields, their length and their sum.
func (p *piece) appendFoot(dst []byte) []byte {
	from := len(dst)
	for _, word := range [...]uint64{
		uint64(p.disk), uint64(p.group), uint64(p.written), uint64(p.firstTime), uint64(p.last.Term),
		uint64(p.last.Index), uint64(p.lastTime), uint64(p.table), uint64(p.blocks),
	} {
		dst = little.AppendUint64(dst, word)
	}
	dst = append(dst, 0)
	if p.hasBase {
		dst[len(dst)-1] = 1
	}
	dst, _ = p.base.AppendBinary(dst) // the error is always nil
	dst = little.AppendUint32(dst, uint32(len(dst)-from))
	return little.AppendUint32(dst, footSum(dst[from:]))
}

func footSum(src []byte) uint32 {
	return crc32.Update(crc32.Checksum([]byte(head), castagnoli), castagnoli, src)
}

// decodeFoot decodes the piece that ends with src, and has size bytes.
func decodeFoot(src []byte, size int64) (*piece, error) {
	end := len(src) - footBytes
	if end < fixedFields {
		return nil, errFields
	}
	length := int64(little.Uint32(src[end:]))
	if length < fixedFields || length > int64(end) {
		return nil, errFields
	}
	fields := src[end-int(length) : end]
	if footSum(src[end-int(length):end+4]) != little.Uint32(src[end+4:]) {
		return nil, errSum
	}
	word := func(i int) int64 { return int64(little.Uint64(fields[8*i:])) }
	p := &piece{
		disk: core.DiskID(word(0)), group: core.GroupID(word(1)), written: word(2), firstTime: word(3),
		last:     core.Position{Term: core.Term(word(4)), Index: core.Index(word(5))},
		lastTime: word(6), table: word(7), blocks: word(8), hasBase: fields[fixedFields-1] == 1,
		size: size,
	}
	base, rest, err := core.DecodeSnapshotMeta(fields[fixedFields:])
	if err != nil || len(rest) > 0 || p.last.Index <= base.Index || p.blocks < 1 ||
		p.blocks > maxBlocks || p.table < int64(len(head)) ||
		p.table != size-footBytes-length-sumBytes-p.blocks*rowBytes {
		return nil, errFields
	}
	p.base = base
	return p, nil
}

// sumOf returns the sum of a block that begins with an index, or of the table.
func sumOf(g core.GroupID, first core.Index, src []byte) uint32 {
	seed := little.AppendUint64(little.AppendUint64(make([]byte, 0, 16), uint64(g)), uint64(first))
	return crc32.Update(crc32.Checksum(seed, castagnoli), castagnoli, src)
}

// checked returns a block or the table without its sum.
func checked(g core.GroupID, first core.Index, src []byte) ([]byte, error) {
	end := len(src) - sumBytes
	if end < 0 || sumOf(g, first, src[:end]) != little.Uint32(src[end:]) {
		return nil, errSum
	}
	return src[:end], nil
}

// appendBlock appends a block of at least one entry.
func appendBlock(dst []byte, g core.GroupID, entries []core.Entry) []byte {
	from, time := len(dst), int64(0)
	for i := range entries {
		e := &entries[i]
		dst = binary.AppendUvarint(append(dst, byte(e.Kind)), uint64(e.Term))
		dst = binary.AppendUvarint(binary.AppendVarint(dst, e.Time-time), uint64(len(e.Data)))
		dst, time = append(dst, e.Data...), e.Time
	}
	return little.AppendUint32(dst, sumOf(g, entries[0].Index, dst[from:]))
}

// decodeBlock returns the entries of a block, whose Data are parts of src.
func decodeBlock(g core.GroupID, first core.Index, src []byte) (entries []core.Entry, err error) {
	if src, err = checked(g, first, src); err != nil {
		return nil, err
	}
	for e := (core.Entry{Position: core.Position{Index: first}}); len(src) > 0; e.Index++ {
		e.Kind = core.EntryKind(src[0])
		term, a := binary.Uvarint(src[1:])
		delay, b := binary.Varint(src[1+max(a, 0):])
		length, c := binary.Uvarint(src[1+max(a, 0)+max(b, 0):])
		if min(a, b, c) <= 0 || !e.Kind.Valid() || length > uint64(len(src)-1-a-b-c) {
			return nil, errEntry
		}
		src = src[1+a+b+c:]
		e.Term, e.Time, e.Data, src = core.Term(term), e.Time+delay, src[:length:length], src[length:]
		entries = append(entries, e)
	}
	return entries, nil
}
