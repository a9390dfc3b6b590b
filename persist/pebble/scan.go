package pebble

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	ours "github.com/tidelock-raft/tidelock/persist/vfs"
)

// A pebble log consists of blocks of 32 KiB with chunks, which do not cross the end of a block. The
// rest of a block that is too short for a chunk is zero. Integers are little endian.
//
//	0   sum     4   CRC-32C of the bytes after the length, rotated by 15, plus 0xa282ead8
//	4   length  2   of the payload
//	6   type    1   a record is one chunk (5), or a first (6), middle ones (7) and a last (8)
//	7   log     4   the number of the log, or of an earlier log in the same file
//	11  payload
//
// A closed log ends in a chunk with sum 0, length 0, type 5, and the log number plus 1.
//
// Each Write of a store is a record, which is written only after the previous one was synced. So if
// a chunk is invalid, and a valid beginning of a record follows anywhere after it, the log is
// damaged. If none follows, the chunk belongs to the last record: either its Write was not
// acknowledged, or the damage cannot be distinguished from that.
//
// The data of an entry may contain a valid beginning of a record. If a power cut tears its Write,
// the store is wrongly reported as damaged. This error is on the safe side.
const (
	logSuffix   = ".log"
	blockBytes  = 32 << 10
	chunkHeader = 11
	chunkFull   = 5
	chunkFirst  = 6
	chunkLast   = 8
	sumDelta    = 0xa282ead8
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	little     = binary.LittleEndian

	errChunk = errors.New("a chunk is damaged")
)

// scan checks a log, and reports whether it has any data.
func scan(fsys ours.FS, path string) (hasData bool, err error) {
	number, err := strconv.ParseUint(strings.TrimSuffix(filepath.Base(path), logSuffix), 10, 64)
	if err != nil {
		return false, nil // not a pebble log
	}
	f, err := fsys.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	s := scanner{number: uint32(number), broken: -1}
	block := make([]byte, blockBytes)
	for off := int64(0); ; off += blockBytes {
		n, err := f.ReadAt(block, off)
		if err != nil && err != io.EOF {
			return false, fmt.Errorf("read %s: %w", path, err)
		}
		if at := s.block(block[:n], off); at >= 0 {
			return false, &core.CorruptError{Path: path, Offset: s.broken,
				Err: fmt.Errorf("%w, and intact data follows at offset %d", errChunk, at)}
		}
		if n < blockBytes {
			return s.hasData, nil
		}
	}
}

type scanner struct {
	number  uint32 // of the log
	hasData bool   // there is data besides zeros and the chunk that ends a log
	broken  int64  // offset of the first invalid chunk; -1: none yet
}

// block checks a block. It returns the offset of the beginning of a record after an invalid chunk,
// or -1.
func (s *scanner) block(b []byte, off int64) int64 {
	for i := 0; i+chunkHeader <= len(b); {
		length, proof := s.chunk(b[i:])
		switch {
		case s.broken >= 0 && proof:
			return off + int64(i)
		case s.broken < 0 && length > 0:
			s.hasData = s.hasData || length > chunkHeader
			i += length
			continue
		case s.broken < 0:
			s.broken = off + int64(i)
		}
		s.hasData = s.hasData || b[i] != 0
		i++
	}
	return -1
}

// chunk returns the length of the chunk at the beginning of b, or 0 if it is invalid. proof reports
// that it begins a record, or ends the log, which proves that everything before it was synced.
func (s *scanner) chunk(b []byte) (length int, proof bool) {
	kind, number := b[6], little.Uint32(b[7:])
	length = chunkHeader + int(little.Uint16(b[4:]))
	if kind == chunkFull && number == s.number+1 && little.Uint32(b) == 0 && length == chunkHeader {
		return length, true
	}
	if kind < chunkFull || kind > chunkLast || number != s.number || length > len(b) {
		return 0, false
	}
	sum := crc32.Checksum(b[6:length], castagnoli)
	if sum>>15|sum<<17 != little.Uint32(b)-sumDelta {
		return 0, false
	}
	return length, kind == chunkFull || kind == chunkFirst
}
