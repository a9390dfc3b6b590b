package wal

import (
	"bytes"
	"slices"
)

// The fields that frame the data are redundant: the header of a frame follows from its records, and
// the length, kind, group and sum of a record have few possible values. A value is accepted only if
// a stored checksum confirms it. Payloads are never guessed.
//
// The file is not changed, because a power cut during that write could damage its neighbours. The
// segment keeps the right bytes as a patch, which each read applies.

// patch is the right content of some bytes of a segment.
type patch struct {
	off   int64
	bytes []byte
}

// read fills buf from the file, and applies the patches.
func (s *segment) read(buf []byte, off int64) error {
	if err := readFull(s.file, buf, off); err != nil {
		return s.fault(off, err)
	}
	for _, p := range s.patches {
		p.apply(buf, off)
	}
	return nil
}

// apply changes buf, which has the bytes from off on.
func (p patch) apply(buf []byte, off int64) {
	lo, hi := max(p.off, off), min(p.off+int64(len(p.bytes)), off+int64(len(buf)))
	if lo < hi {
		copy(buf[lo-off:hi-off], p.bytes[lo-p.off:])
	}
}

func (c *scanner) patch(off int64, right []byte) {
	p := patch{off, slices.Clone(right)}
	c.s.patches = append(c.s.patches, p)
	p.apply(c.buf, c.base)
}

// rebuild patches the frame at c.at, and reports whether it then verifies.
func (r *recovery) rebuild(c *scanner, after []*segment) bool {
	f, body, ok := c.unverified()
	if !ok {
		return r.rebuildHeader(c, after)
	}
	for at, sum := 0, f.previous; at < len(body); {
		if _, _, err := checkedRecord(body[at:], sum); err != nil {
			if off, right := r.rebuildRecord(body[at:], sum, f.tail); right != nil {
				c.patch(c.at+frameHeader+int64(at+off), right) // changes body
			}
		}
		rec, _, err := parseRecord(body[at:])
		if err != nil {
			return false
		}
		sum, at = rec.slot.sum, at+int(rec.slot.length)
	}
	return f.verify(body) == nil
}

// rebuildRecord returns the right value of one field of the record at the start of src, and its
// offset, or nil. The frame ends with src and has this tail.
func (r *recovery) rebuildRecord(src []byte, before, tail uint32) (off int, right []byte) {
	if rec, rest, err := parseRecord(src); err == nil {
		stored := src[:rec.slot.length]
		sum := sumOf(stored, before)
		if _, _, err := checkedRecord(rest, sum); err == nil || len(rest) == 0 && sum == tail {
			return len(stored) - sumBytes, little.AppendUint32(nil, sum)
		}
		heads := [][]byte{}
		for id := range r.groups {
			heads = append(heads, little.AppendUint64(slices.Clone(src[:8]), uint64(id)))
		}
		for kind := recordEntry; kind <= recordGroup; kind++ {
			heads = append(heads, slices.Concat(src[:4], []byte{byte(kind), src[5], 0, 0}))
		}
		if head := confirmed(stored, before, heads); head != nil {
			return 0, head
		}
	}
	if n := nextRecord(src); n >= recordFixed {
		return 0, confirmed(src[:n], before, [][]byte{little.AppendUint32(nil, uint32(n))})
	}
	return 0, nil
}

// confirmed returns the first bytes with which a record has its stored sum, or nil.
func confirmed(record []byte, before uint32, heads [][]byte) []byte {
	tried, stored := slices.Clone(record), little.Uint32(record[len(record)-sumBytes:])
	for _, head := range heads {
		copy(tried, head)
		if sumOf(tried, before) == stored {
			return head
		}
		copy(tried, record[:len(head)])
	}
	return nil
}

// nextRecord returns the offset of the first valid record after the start of src, else len(src).
func nextRecord(src []byte) int {
	for at := recordFixed; at+recordFixed <= len(src); at++ {
		if kind := recordKind(src[at+4]); kind < recordEntry || kind > recordGroup ||
			src[at+6] != 0 || src[at+7] != 0 {
			continue
		}
		if _, _, err := checkedRecord(src[at:], little.Uint32(src[at-sumBytes:])); err == nil {
			return at
		}
	}
	return len(src)
}

// rebuildHeader patches the header of the frame at c.at, if a later header has its head.
func (r *recovery) rebuildHeader(c *scanner, after []*segment) bool {
	stored, err := c.bytes(min(c.at, c.limit-frameHeader), frameHeader)
	if err != nil || c.at+frameHeader > c.limit {
		return false
	}
	f := frame{previous: r.chain}
	if r.sequence == 0 { // no frame precedes it
		f.previous = little.Uint32(stored[frameHeader-sumBytes:])
	}
	c.measure(&f)
	next, _, _ := c.peek(c.at + frameRoom(int64(f.length))) // zero after an error
	proof, _, _ := c.peek(c.s.proofAt())
	later := []frame{next, proof}
	if len(after) > 0 {
		first, _ := firstOf(after[0])
		later = append(later, first)
	}
	var right [frameHeader]byte
	for _, l := range later {
		for f.kind = frameBatch; l.kind != 0 && f.kind <= frameSeal; f.kind++ {
			f.sequence = l.sequence - 1
			f.put(right[:], c.s, c.at)
			if f.head == l.previous && r.end.isFollowedBy(f) {
				c.patch(c.at, right[:])
				return true
			}
		}
	}
	return false
}

// measure sets the length, records and tail of the frame at c.at, from the valid records there.
func (c *scanner) measure(f *frame) {
	for f.tail = f.previous; ; f.records++ {
		at := c.at + frameHeader + int64(f.length)
		if at+recordFixed > c.limit {
			return
		}
		buf, err := c.bytes(at, recordFixed)
		if err != nil || at+int64(little.Uint32(buf)) > c.limit {
			return
		}
		if buf, err = c.bytes(at, int64(little.Uint32(buf))); err != nil {
			return
		}
		rec, _, err := checkedRecord(buf, f.tail)
		if err != nil {
			return
		}
		f.length, f.tail = f.length+rec.slot.length, rec.slot.sum
	}
}

// rebuildHeader sets the header of a segment from a damaged sector, and reports whether the first
// frame confirms it. The frames need only its sum, which is either the stored one or that of the
// stored fields. The field log may be wrong.
func (s *segment) rebuildHeader(sector []byte, number uint64) bool {
	size, err := s.file.Size()
	if err != nil {
		return false
	}
	stored, resized := little.Uint32(sector[12:]), bytes.Clone(sector)
	little.PutUint64(resized[40:], uint64(size))
	if !bytes.Equal(resized, sector) && headerSum(resized) != stored {
		return false // the file may have been truncated
	}
	s.header = header{log: little.Uint64(sector[16:]), number: number, size: size}
	for _, s.sum = range [...]uint32{stored, headerSum(sector)} {
		if f, err := firstOf(s); err == nil && f.kind == frameCheckpoint {
			return true
		}
	}
	return false
}
