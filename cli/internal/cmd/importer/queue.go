package importer

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"os"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// call is the call for a row.
type call struct {
	row  int64 // its number in the file, from zero
	line int
	data []byte
}

// sum returns a checksum of the call and its row number. That of several is the sum of theirs.
func (c call) sum() uint64 {
	const odd = 0x9e3779b97f4a7c15 // the product keeps changes of two rows from cancelling out
	return crc64.Checksum(c.data, crc64.MakeTable(crc64.ECMA)) * (uint64(c.row)*2 + 1) * odd
}

// queue has the calls that are left to send, in the order of their rows. Its file has for each the
// row, the line and the length as uvarints, and then the data.
type queue struct {
	total int64 // rows of the input
	left  int64 // calls in the file
	in    *bufio.Reader
	head  []call // calls that were read but are not done yet
}

// prepare reads the whole input, and writes the calls that the checkpoint lacks to scratch.
func (o options) prepare(
	ctx context.Context, b *binder, at *checkpoint, scratch *os.File,
) (*queue, error) {
	in, err := o.open()
	if err != nil {
		return nil, err
	}
	defer in.close()
	if err := b.survey(ctx, o.rowsOf(in, "reading", in.size)); err != nil {
		return nil, err
	}
	again, err := in.again()
	if err != nil {
		return nil, err
	}
	q, out := new(queue), bufio.NewWriterSize(scratch, 64<<10)
	var sum uint64
	rows := o.rowsOf(again, "checking", in.size)
	err = eachCall(ctx, rows, b, func(c call) error {
		q.total++
		if at.isDone(c.row) {
			sum += c.sum()
			return nil
		}
		q.left++
		record := binary.AppendUvarint(out.AvailableBuffer(), uint64(c.row))
		record = binary.AppendUvarint(binary.AppendUvarint(record, uint64(c.line)), uint64(len(c.data)))
		_, err := out.Write(append(record, c.data...))
		return err
	})
	if err = cmp.Or(err, out.Flush()); err != nil {
		return nil, err
	}
	if sum != at.Sum || q.total < at.Next {
		return nil, o.errChanged()
	}
	if rows.IsEmpty() && !o.allowEmpty {
		return nil, o.errEmpty()
	}
	if q.total > 0 {
		if err := b.columns.checkUsed(rows.Columns()); err != nil {
			return nil, err
		}
	}
	if line, label := rows.Summary(); line > 0 && !o.allowTotals {
		return nil, &rowfile.LineError{Line: line, Err: fmt.Errorf("the last row, %q, looks like a "+
			"row of totals; remove it, or add --allow-totals if it is data", label)}
	}
	o.warn(b)
	q.in = bufio.NewReaderSize(io.NewSectionReader(scratch, 0, 1<<62), 64<<10)
	return q, nil
}

// rowsOf returns the rows of a text, and shows the reading as a step.
func (o options) rowsOf(text io.Reader, step string, size int64) *rowfile.Reader {
	o.meter.Step(step, size, progress.Bytes)
	return rowfile.NewReader(io.TeeReader(text, o.meter), rowfile.Config{
		Format: o.format, CodePage: o.codePage, ValueColumn: o.columns.renamedTo(rowfile.Value),
	})
}

// warn prints what may be wrong with a file that was read whole.
func (o options) warn(b *binder) {
	o.meter.Clear()
	for _, warning := range b.warnings {
		quote.Fprintf(o.Err, "warning: %s\n", warning)
	}
}

func (o options) errEmpty() error {
	name := o.file
	if name == "-" {
		name = "standard input"
	}
	return &core.Failure{Code: "empty_input", Message: name + " is empty or blank, so nothing was " +
		"imported; if that is expected, as from an empty collection, add --allow-empty"}
}

func (o options) errChanged() error {
	return exit.Usagef("the rows already sent differ from those that %s and the flags now produce; "+
		"correct refused rows in place, and keep all earlier ones. To begin again, remove %s",
		o.file, o.checkpoint)
}

// eachCall passes the call of each row to do. Its data is valid until do returns. After a bad row
// it only looks for further ones, and returns badRows.
func eachCall(ctx context.Context, rows *rowfile.Reader, b *binder, do func(call) error) error {
	var bad badRows
	for c := (call{}); len(bad) < maxBadRows; c.row++ {
		row, err := rows.Next()
		switch unreadable, _ := errors.AsType[*rowfile.LineError](err); {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
		case unreadable != nil:
			return append(bad, unreadable)
		case bad != nil:
			return bad
		case err == io.EOF && c.row == 0:
			return checkHeader(rows, b)
		case err == io.EOF:
			return nil
		default:
			return err
		}
		c.line = row.Line
		if c.data, err = b.appendCall(c.data[:0], row); err != nil {
			bad = append(bad, &rowfile.LineError{Line: row.Line, Err: err})
		}
		if bad != nil {
			continue
		}
		if err := do(c); err != nil {
			return err
		}
	}
	return bad
}

// maxBadRows is the number of bad rows that a refusal names.
const maxBadRows = 20

// badRows is the error for the first bad rows of a file. It is not empty, and reads like the first.
type badRows []*rowfile.LineError

func (b badRows) Error() string { return b[0].Error() }
func (b badRows) Unwrap() error { return b[0] }

// printFurther prints the rows after the first. It does not repeat the reason of the row before.
func (b badRows) printFurther(w io.Writer) {
	for i := 1; i < len(b); i++ {
		if b[i].Err.Error() == b[i-1].Err.Error() {
			fmt.Fprintf(w, "line %d: the same\n", b[i].Line)
		} else {
			quote.Fprintf(w, "%v\n", b[i])
		}
	}
	if len(b) == maxBadRows {
		fmt.Fprintln(w, "the later rows were not checked")
	}
}

// checkHeader checks the columns of a file without rows, whose only row may have been taken for its
// header.
func checkHeader(rows *rowfile.Reader, b *binder) error {
	var fields []rowfile.Field
	for _, name := range rows.Columns() {
		fields = append(fields, rowfile.Field{Name: name})
	}
	mayHaveRecords := slices.Contains(rows.Columns(), rowfile.Value) &&
		!slices.ContainsFunc(fields, func(f rowfile.Field) bool { return !rowfile.IsExported(f.Name) })
	if len(fields) == 0 || len(b.byMap) > 0 || mayHaveRecords {
		return nil
	}
	c, err := b.choose(&rowfile.Row{Fields: fields})
	if err == nil {
		err = b.bind(c)
	}
	if err != nil {
		return &rowfile.LineError{Line: 1, Err: err}
	}
	return nil
}

// peek returns the first calls: at most n, and beyond the first no more than maxBytes.
func (q *queue) peek(n, maxBytes int) ([]call, error) {
	for i, size := 0, 0; ; i++ {
		if i == n || i == len(q.head) && q.left == 0 {
			return q.head[:i], nil
		}
		if i == len(q.head) {
			if err := q.read(); err != nil {
				return nil, fmt.Errorf("read temporary file: %w", err)
			}
		}
		if size += len(q.head[i].data) + itemBytes; size > maxBytes && i > 0 {
			return q.head[:i], nil
		}
	}
}

// itemBytes bounds what a batch adds to a call.
const itemBytes = 6

func (q *queue) read() error {
	var numbers [3]uint64
	for i := range numbers {
		var err error
		if numbers[i], err = binary.ReadUvarint(q.in); err != nil {
			return err
		}
	}
	c := call{int64(numbers[0]), int(numbers[1]), make([]byte, min(numbers[2], maxCall))}
	q.head, q.left = append(q.head, c), q.left-1
	_, err := io.ReadFull(q.in, c.data)
	return err
}

// drop removes the first n calls.
func (q *queue) drop(n int) { q.head = slices.Delete(q.head, 0, n) }
