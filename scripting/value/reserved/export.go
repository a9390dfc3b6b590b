package reserved

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A node sends the rows of an export as a stream in this format; see core.BackupRequest.Passes.
// It does not depend on that of snapshots, so later releases keep it for earlier clients.
//
//	magic     8 bytes, "tiderows", or "tidecols" with declared fields
//	index     uvarint, of the last entry in the state
//	count     uvarint, an upper bound of the number of rows
//	declared  only after "tidecols": a uvarint, and for each of so many fields
//	  name      a uvarint length and the bytes
//	  time      1 byte, 1 for a tidelock.Time
//	passes    as many as the client has requested, each with the same rows
//	  rows
//	    1       1 byte
//	    fields  map, owner, key, value, expires: each a uvarint length and the bytes
//	  0         1 byte
//	  sum       4 bytes, little endian: CRC-32C of the fields and their lengths
//
// The fields are those of scripting.SnapshotRow.
const exportMagic, fieldsMagic = "tiderows", "tidecols"

// ExportsFields is the core.BackupRequest.Format from which a client reads declared fields.
const ExportsFields = 11

// maxExportFields bounds ExportHead.Fields.
const maxExportFields = 1024

// errExport is returned by a ExportReader for a stream that is damaged or cut short.
var errExport = errors.New("the rows from the node are damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ExportedRow has the fields of a row, in the order of the format.
type ExportedRow [5][]byte

// ExportHead describes the rows of a stream.
type ExportHead struct {
	Index  core.Index
	Count  int64
	Fields []ExportField // of the class that the collection declares for its rows
}

// ExportField is a declared field of the rows.
type ExportField struct {
	Name   string
	IsTime bool
}

// WriteExport writes a stream. It reads rows once for each pass.
func WriteExport(w io.Writer, h ExportHead, passes int, rows iter.Seq2[ExportedRow, error]) error {
	buf := binary.AppendUvarint([]byte(exportMagic), uint64(h.Index))
	buf = binary.AppendUvarint(buf, uint64(h.Count))
	if fields := h.Fields[:min(len(h.Fields), maxExportFields)]; len(fields) > 0 {
		copy(buf, fieldsMagic)
		buf = binary.AppendUvarint(buf, uint64(len(fields)))
		for _, f := range fields {
			buf = append(append(binary.AppendUvarint(buf, uint64(len(f.Name))), f.Name...), 0)
			if f.IsTime {
				buf[len(buf)-1] = 1
			}
		}
	}
	for range passes {
		var sum uint32
		for row, err := range rows {
			if err != nil {
				return err
			}
			buf = append(buf, 1)
			from := len(buf)
			for _, field := range row {
				buf = append(binary.AppendUvarint(buf, uint64(len(field))), field...)
			}
			sum = crc32.Update(sum, castagnoli, buf[from:])
			if _, err := w.Write(buf); err != nil {
				return err
			}
			buf = buf[:0]
		}
		buf = binary.LittleEndian.AppendUint32(append(buf, 0), sum)
	}
	_, err := w.Write(buf)
	return err
}

// ExportReader reads a stream. It returns an error if that is damaged or cut short.
type ExportReader struct {
	ExportHead
	in  *bufio.Reader
	err error
}

// ReadExport reads the head of a stream.
func ReadExport(in io.Reader) (*ExportReader, error) {
	r := &ExportReader{in: bufio.NewReaderSize(in, 64<<10)}
	magic := string(r.bytes(nil, len(exportMagic)))
	if magic != exportMagic && magic != fieldsMagic {
		r.fail(fmt.Errorf("%w: they begin with %q, want %q", errExport, magic, exportMagic))
	}
	r.Index, r.Count = core.Index(r.number(1<<63)), int64(r.number(1<<62))
	if magic == fieldsMagic {
		for range r.number(maxExportFields) {
			name := r.bytes(nil, int(r.number(value.MaxSize)))
			r.Fields = append(r.Fields, ExportField{string(name), r.number(1) == 1})
		}
	}
	return r, r.err
}

// Pass yields the rows of the next pass, and then an error unless they were complete and intact. A
// row is valid until the next one.
func (r *ExportReader) Pass(yield func(ExportedRow, error) bool) {
	var row ExportedRow
	var sum uint32
	var length [binary.MaxVarintLen64]byte
	for r.number(1) == 1 {
		for i := range row {
			n := r.number(value.MaxLargeSize)
			row[i] = r.bytes(row[i], int(n))
			sum = crc32.Update(sum, castagnoli, binary.AppendUvarint(length[:0], n))
			sum = crc32.Update(sum, castagnoli, row[i])
		}
		if r.err == nil && !yield(row, nil) {
			return
		}
	}
	if want := binary.LittleEndian.Uint32(r.bytes(nil, 4)); sum != want {
		r.fail(fmt.Errorf("%w: checksum %08x, want %08x", errExport, sum, want))
	}
	if r.err != nil {
		yield(ExportedRow{}, r.err)
	}
}

// number reads a uvarint. It returns zero after an error.
func (r *ExportReader) number(limit uint64) uint64 {
	if r.err != nil {
		return 0
	}
	n, err := binary.ReadUvarint(r.in)
	r.fail(err)
	if n > limit {
		r.fail(fmt.Errorf("%w: number %d, at most %d", errExport, n, limit))
	}
	if r.err != nil {
		return 0
	}
	return n
}

// bytes returns n bytes in the memory of buf, also after an error.
func (r *ExportReader) bytes(buf []byte, n int) []byte {
	buf = slices.Grow(buf[:0], n)[:n]
	if r.err == nil {
		_, err := io.ReadFull(r.in, buf)
		r.fail(err)
	}
	return buf
}

// fail keeps the first error.
func (r *ExportReader) fail(err error) {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		err = fmt.Errorf("%w: cut short", errExport)
	}
	if r.err == nil {
		r.err = err
	}
}
