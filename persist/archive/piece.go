package archive

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// A piece is a file with consecutive committed entries. Fixed integers are little endian.
//
//	0   magic    8  "tidelogs"
//	8   version  4  1
//	12  history  8
//	20  index    8  of the entry before the first
//	28  time     8  of that entry
//	36  entries
//	      kind   1
//	      term      uvarint
//	      time      varint: the difference from the entry before
//	      length    uvarint
//	      data
//	    digest   8  of the state after the last entry; zero: unknown
//	    sum      4  CRC-32C of all bytes before it
//
// Its name has the indexes and the times of the entry before the first and of the last, the digest,
// the size, and the node. So a listing shows what is covered, and which files are incomplete:
//
//	400-412-1767323045000000000-1767323049000000000-00c4a1f09b3e77d2-1310-node2.log
const (
	pieceMagic   = "tidelogs"
	pieceVersion = 1
	pieceHead    = 36
	pieceTail    = 8 + 4

	// fullPieceBytes is the size at which a piece gets no further page of entries.
	fullPieceBytes = 4 << 20
	// maxPieceBytes bounds a piece that is read. It has room for the largest entry.
	maxPieceBytes = 64 << 20
)

var (
	pieceName = quote.Pattern(`^([0-9]{1,18})-([0-9]{1,18})-([0-9]{1,19})-([0-9]{1,19})-` +
		`([0-9a-f]{16})-([0-9]{1,18})-node([0-9]{1,20})\.log$`)
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	little     = binary.LittleEndian
)

// piece describes a piece.
type piece struct {
	prev, last point
	digest     uint64
	bytes      int64
	node       core.NodeID
	folder     int // the number of the folder in its run
}

func (p piece) name() string {
	return fmt.Sprintf("%d-%d-%d-%d-%016x-%d-node%d.log", p.prev.index, p.last.index, p.prev.time,
		p.last.time, p.digest, p.bytes, p.node)
}

// parsePiece is the inverse of name.
func parsePiece(name string) (p piece, ok bool) {
	parts := pieceName().FindStringSubmatch(name)
	if parts == nil {
		return p, false
	}
	number := func(i, base int) uint64 {
		n, _ := strconv.ParseUint(parts[i], base, 64) // after an error the names differ
		return n
	}
	p = piece{
		prev:   point{core.Index(number(1, 10)), int64(number(3, 10))},
		last:   point{core.Index(number(2, 10)), int64(number(4, 10))},
		digest: number(5, 16), bytes: int64(number(6, 10)), node: core.NodeID(number(7, 10)),
	}
	return p, p.prev.index < p.last.index && p.name() == name
}

// pieceWriter encodes a piece.
type pieceWriter struct {
	piece
	buf []byte
}

// newPieceWriter begins a piece after prev, in the memory of buf.
func newPieceWriter(buf []byte, history core.HistoryID, prev point) *pieceWriter {
	return &pieceWriter{piece{prev: prev, last: prev}, appendPieceHead(buf[:0], history, prev)}
}

func appendPieceHead(dst []byte, history core.HistoryID, prev point) []byte {
	dst = little.AppendUint32(append(dst, pieceMagic...), pieceVersion)
	dst = little.AppendUint64(dst, uint64(history))
	return little.AppendUint64(little.AppendUint64(dst, uint64(prev.index)), uint64(prev.time))
}

// add appends the entry after the last.
func (w *pieceWriter) add(e *core.Entry) {
	buf := binary.AppendUvarint(append(w.buf, byte(e.Kind)), uint64(e.Term))
	buf = binary.AppendVarint(buf, e.Time-w.last.time)
	w.buf = append(binary.AppendUvarint(buf, uint64(len(e.Data))), e.Data...)
	w.last = point{e.Index, e.Time}
}

// finish appends the digest and the checksum.
func (w *pieceWriter) finish() {
	w.buf = little.AppendUint64(w.buf, w.digest)
	w.buf = little.AppendUint32(w.buf, crc32.Checksum(w.buf, castagnoli))
	w.bytes = int64(len(w.buf))
}

// readPiece returns the entries of a piece. Errors: core.ErrCorrupt, and those of the bucket.
func readPiece(ctx context.Context, r *run, p piece) ([]core.Entry, error) {
	folder := r.folder(p.folder)
	url := folder.String() + "/" + p.name()
	if p.bytes > maxPieceBytes {
		return nil, corrupt(url, fmt.Errorf("the file has %d bytes, limit %d", p.bytes, maxPieceBytes))
	}
	file, err := folder.Get(ctx, p.name())
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", url, err)
	}
	defer file.Close()
	data := make([]byte, p.bytes)
	if _, err := io.ReadFull(file, data); err != nil {
		return nil, fmt.Errorf("read %s: %w", url, err)
	}
	entries, err := decodePiece(data, r.history, p)
	if err != nil {
		return nil, corrupt(url, err)
	}
	return entries, nil
}

func corrupt(url string, err error) error {
	return &core.CorruptError{Path: url, Offset: -1, Err: err}
}

var errOtherPiece = errors.New("its content does not match its name and folder")

// decodePiece decodes data, and compares it with p. The Data of the entries points into it.
func decodePiece(data []byte, history core.HistoryID, p piece) (entries []core.Entry, _ error) {
	if len(data) < pieceHead+pieceTail {
		return nil, errors.New("the file ends too early")
	}
	tail := data[len(data)-pieceTail:]
	got, want := little.Uint32(tail[8:]), crc32.Checksum(data[:len(data)-4], castagnoli)
	switch version := little.Uint32(data[len(pieceMagic):]); {
	case got != want:
		return nil, fmt.Errorf("checksum mismatch: got %08x, want %08x", got, want)
	case version != pieceVersion:
		return nil, fmt.Errorf("got version %d, want %d; use a later release", version, pieceVersion)
	case !bytes.HasPrefix(data, appendPieceHead(nil, history, p.prev)),
		little.Uint64(tail) != p.digest:
		return nil, errOtherPiece
	}
	at := p.prev
	for rest := data[pieceHead : len(data)-pieceTail]; len(rest) > 0; {
		var e core.Entry
		if e, rest = decodeEntry(rest, at); !e.Kind.Valid() {
			return nil, fmt.Errorf("entry %d is invalid", at.index+1)
		}
		entries, at = append(entries, e), point{e.Index, e.Time}
	}
	if at != p.last {
		return nil, errOtherPiece
	}
	return entries, nil
}

// decodeEntry decodes the entry after prev. After an error, its kind is invalid.
func decodeEntry(src []byte, prev point) (e core.Entry, rest []byte) {
	term, n := binary.Uvarint(src[1:])
	if n <= 0 {
		return e, nil
	}
	rest = src[1+n:]
	elapsed, n := binary.Varint(rest)
	if n <= 0 {
		return e, nil
	}
	rest = rest[n:]
	length, n := binary.Uvarint(rest)
	if n <= 0 || length > uint64(len(rest)-n) {
		return e, nil
	}
	rest = rest[n:]
	return core.Entry{
		Position: core.Position{Term: core.Term(term), Index: prev.index + 1},
		Kind:     core.EntryKind(src[0]), Time: prev.time + elapsed, Data: rest[:length:length],
	}, rest[length:]
}
