package redisapi

import (
	"strconv"
	"strings"

	"github.com/tidwall/redcon"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/internal/replies"
)

const (
	// headBytes bounds what surrounds a string, and the whole of a number.
	headBytes = 32
	// freeBytes is the size up to which a reply is not refused: the refusal would be no smaller.
	freeBytes = 256
)

// writer encodes replies in RESP 2 or 3. If the budget has no room for a reply, it drops the rest;
// see end.
type writer struct {
	buf     []byte
	isRESP3 bool

	hold    core.Hold        // counts the capacity of buf
	results *core.Hold       // counts the results that the replies are made of; may be nil
	start   int              // offset of the current reply in buf
	kind    core.RequestKind // the kind of its request; see api.TakeReply
	refusal error            // why the current reply was refused
}

// begin begins a reply. It is refused as busy only if its request has changed nothing.
func (w *writer) begin(hasChanged bool) {
	w.start, w.kind = len(w.buf), core.RequestQuery
	if hasChanged {
		w.kind = core.RequestCommand
	}
}

// end ends a reply, and replaces it by an error if a part was dropped.
func (w *writer) end() {
	if err := w.refusal; err != nil {
		w.buf, w.refusal = w.buf[:w.start], nil
		w.error(errorText(err))
	}
}

// fits makes room for a string of n bytes, and reports whether it may be written.
func (w *writer) fits(n int) bool {
	return w.refusal == nil && (len(w.buf)+n+headBytes <= cap(w.buf) || w.grow(n+headBytes))
}

func (w *writer) grow(n int) bool {
	room, size := max(len(w.buf)+n, cap(w.buf)/2*3, freeBytes), len(w.buf)-w.start+n
	if size > freeBytes {
		if w.kind == core.RequestCommand && w.results != nil { // the budget leaves room for these
			size = max(size, w.results.Bytes())
		}
		w.refusal = replies.Allocate(&w.hold, w.kind, room-cap(w.buf), size, room)
		if w.kind == core.RequestCommand && w.isAlone() {
			w.refusal = nil // or what the command has removed would be lost
		}
		if w.refusal != nil {
			return false
		}
	}
	w.buf = append(make([]byte, 0, room), w.buf...)
	w.hold.Set(room)
	return true
}

// isAlone reports whether all else holds at most a quarter of the budget. A core.Hold may then
// exceed the budget, but a result and its reply are in two.
func (w *writer) isAlone() bool {
	b := w.hold.Budget
	return w.results != nil && b.Used()-int64(w.hold.Bytes()+w.results.Bytes()) <= b.Limit()/4
}

func (w *writer) status(text string) {
	if w.fits(len(text)) {
		w.buf = redcon.AppendString(w.buf, text)
	}
}

// error writes an error, which is short and never refused: it says what has happened.
func (w *writer) error(text string) {
	if w.refusal == nil {
		w.buf = redcon.AppendError(w.buf, text)
		w.hold.Set(cap(w.buf))
	}
}

func (w *writer) integer(n int64) {
	if w.fits(0) {
		w.buf = redcon.AppendInt(w.buf, n)
	}
}

func (w *writer) bulk(b []byte) {
	if w.fits(len(b)) {
		w.buf = redcon.AppendBulk(w.buf, b)
	}
}

func (w *writer) array(n int) { w.head('*', n) }
func (w *writer) set(n int)   { w.aggregate('~', n, n) }
func (w *writer) push(n int)  { w.aggregate('>', n, n) }
func (w *writer) pairs(n int) { w.aggregate('%', n, 2*n) }
func (w *writer) null()       { w.either("$-1\r\n", "_\r\n") }
func (w *writer) nullArray()  { w.either("*-1\r\n", "_\r\n") }

// text writes each string as a bulk string.
func (w *writer) text(all ...string) {
	for _, s := range all {
		if w.fits(len(s)) {
			w.buf = redcon.AppendBulkString(w.buf, s)
		}
	}
}

// boolean writes 1 or 0, as the commands of Redis do in both versions.
func (w *writer) boolean(b bool) {
	if b {
		w.integer(1)
	} else {
		w.integer(0)
	}
}

// aggregate writes the head of a type of RESP 3, or of a flat array in RESP 2.
func (w *writer) aggregate(mark byte, n, flat int) {
	if w.isRESP3 {
		w.head(mark, n)
	} else {
		w.array(flat)
	}
}

func (w *writer) head(mark byte, n int) {
	if w.fits(0) {
		w.buf = append(strconv.AppendInt(append(w.buf, mark), int64(n), 10), "\r\n"...)
	}
}

// raw writes texts as they are.
func (w *writer) raw(all ...string) {
	for _, s := range all {
		if w.fits(len(s)) {
			w.buf = append(w.buf, s...)
		}
	}
}

func (w *writer) either(resp2, resp3 string) {
	if w.isRESP3 {
		w.raw(resp3)
	} else {
		w.raw(resp2)
	}
}

// double writes a number with so many digits; -1: as few as identify it.
func (w *writer) double(x float64, digits int) {
	text := strings.ToLower(strings.TrimPrefix(strconv.FormatFloat(x, 'g', digits, 64), "+"))
	if w.isRESP3 {
		w.raw(",", text, "\r\n")
	} else {
		w.text(text)
	}
}

// verbatim writes text for people.
func (w *writer) verbatim(text string) {
	if w.isRESP3 {
		w.head('=', len("txt:")+len(text))
		w.raw("txt:", text, "\r\n")
	} else {
		w.text(text)
	}
}
