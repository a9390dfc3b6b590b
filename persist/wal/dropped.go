package wal

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math/bits"

	"github.com/tidelock-raft/tidelock/persist/internal/pagecache"
)

// How Open tells a damaged last batch from an unfinished one. It drops both (recover.go), so a
// wrong guess only adds or omits a warning.
//
// An unfinished write lacks sectors, which hold zeros or the old content of a reused file. A batch
// counts as damaged if it shows no such gap:
//
//   - Its header is invalid and not zero, but its first record continues the log.
//   - Or its header is valid, its end was written, and its first invalid record has no zero sector.
//
// Old content looks like damage. So a header that has its sector to itself must still show a part
// of itself, and in a reused file a batch of over two sectors must differ in a single bit.

const sectorBytes = 512

// Dropped returns the damage of a last batch that Open has dropped although it seems to have been
// written completely, and so may have been acknowledged. It returns nil after an unfinished write.
func (l checker) Dropped() error { return l.dropped }

// droppedAt returns the result of Dropped for a log that ends at c.at because of cause. f is the
// header there, if it is valid.
func (c *scanner) droppedAt(e end, f frame, cause error) error {
	isComplete := f.kind == 0 && c.hasLostHeader(e) || f.kind == frameBatch && c.hasAllSectors(f)
	if !isComplete || c.at == firstFrame { // a checkpoint acknowledges nothing
		return nil
	}
	return fmt.Errorf("%s at %d: %w", c.s.path, c.at, cause)
}

// hasLostHeader reports whether records of the next batch follow the invalid header at c.at.
func (c *scanner) hasLostHeader(e end) bool {
	at := c.at + frameHeader
	buf := c.available(c.at, frameHeader+recordFixed)
	if len(buf) < frameHeader+recordFixed || isZero(buf[:frameHeader]) {
		return false
	}
	if at%sectorBytes == 0 && little.Uint64(buf[8:]) != e.sequence &&
		little.Uint32(buf[28:]) != e.chain {
		return false
	}
	length := int64(little.Uint32(buf[frameHeader:]))
	if at+length > c.limit {
		return false
	}
	_, _, err := checkedRecord(c.available(at, length), e.chain)
	return err == nil
}

// hasAllSectors reports whether the batch at c.at, which has the header f, seems complete.
func (c *scanner) hasAllSectors(f frame) bool {
	at, length := c.at+frameHeader, int64(f.length)
	isReused := c.hasOldContentAfter(c.at + frameRoom(length))
	body := c.available(at, length)
	if int64(len(body)) < max(length, recordFixed) {
		return false
	}
	if last := little.Uint32(body[length-sumBytes:]); last != f.tail {
		isCut := last == f.tail&(1<<(bits.TrailingZeros32(last^f.tail)&^7)-1) // a prefix, then zeros
		if isCut || isReused && bits.OnesCount32(last^f.tail) > 1 {
			return false
		}
	}
	sum, hasMiddle := f.previous, (at+length-1)/sectorBytes > c.at/sectorBytes+1
	for len(body) > 0 {
		r, rest, err := checkedRecord(body, sum)
		if err != nil {
			break
		}
		at, sum, body = at+int64(r.slot.length), r.slot.sum, rest
	}
	if isReused && hasMiddle {
		return hasFlippedBit(body, sum)
	}
	// A missing sector may have held the length of the record.
	if r, _, err := parseRecord(body); err == nil {
		return !c.hasZeroSector(at, at+int64(r.slot.length))
	}
	return !c.hasZeroSector(at, at+recordHeader)
}

// hasOldContentAfter reports whether other bytes than zeros follow a frame that ends at off, or
// follow its padding (pages.go).
func (c *scanner) hasOldContentAfter(off int64) bool {
	padded := roundUp(off, max(pagecache.PageBytes(c.s.file), 1))
	return !isZero(c.available(off, sectorBytes)) || !isZero(c.available(padded, sectorBytes))
}

// hasFlippedBit reports whether the first record of body is valid after sum, but for one bit.
func hasFlippedBit(body []byte, sum uint32) bool {
	if len(body) < recordFixed {
		return false
	}
	body = bytes.Clone(body)
	length := little.Uint32(body)
	for i := range 32 {
		little.PutUint32(body, length^1<<i)
		if _, _, err := checkedRecord(body, sum); err == nil {
			return true
		}
	}
	little.PutUint32(body, length)
	r, _, err := parseRecord(body)
	if err != nil {
		return false
	}
	// A CRC is linear: a flip changes it by a value that depends only on the distance from the end.
	change := crc32.Update(sum, castagnoli, body[:length-sumBytes]) ^ r.slot.sum
	for n, by := 8*int64(length), uint32(1)<<31; n > 0; n-- {
		if by == change {
			return true
		}
		by = by>>1 ^ by&1*crc32.Castagnoli
	}
	return false
}

// hasZeroSector reports whether a sector that overlaps the bytes lo … hi-1 has only zeros.
func (c *scanner) hasZeroSector(lo, hi int64) bool {
	for off := lo &^ (sectorBytes - 1); off < hi; off += sectorBytes {
		if isZero(c.available(off, sectorBytes)) {
			return true
		}
	}
	return false
}

// available is bytes for a range that may exceed the file. It returns nil after an error.
func (c *scanner) available(off, n int64) []byte {
	if off >= c.limit {
		return nil
	}
	buf, _ := c.bytes(off, min(n, c.limit-off))
	return buf
}

func isZero(buf []byte) bool { return len(bytes.TrimLeft(buf, "\x00")) == 0 }
