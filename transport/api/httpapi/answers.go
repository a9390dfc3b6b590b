package httpapi

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/internal/replies"
)

const (
	// linesType is the type of the answer to a batch.
	linesType = "application/x-ndjson"
	// flushBytes is the size from which the answers of a batch do not wait for further ones.
	flushBytes = 256 << 10
	// answerBytes bounds a line with a value, beside the value.
	answerBytes = len(`{"call":1024,"value":,"index":18446744073709551615}` + "\n")
)

// answers writes the answer to a batchList: whole if all lines come before the first flush, and
// else in parts.
type answers struct {
	*exchange
	text   []byte // the lines that wait
	unsent *batch // the first of the batches in whose holds they count

	leader   core.NodeID // of the last call that has needed one
	hasRight bool        // access control has let a call pass

	hasBegun  bool
	hasFailed bool // the client does not read
	// A client without valid credentials gets one refusal for the whole request, as it would for a
	// machine that does not exist.
	hasUser  bool
	stranger error
}

// add adds the line for a result.
func (a *answers) add(r *result, l *line) {
	a.text = strconv.AppendInt(append(a.text, `{"call":`...), int64(r.call), 10)
	if r.index != 0 && l.needsLeader() {
		a.leader = r.leader
	}
	hasPassed := !r.isUnstarted && !core.IsDenied(r.err)
	a.hasRight = a.hasRight || r.index != 0 || hasPassed
	if r.err == nil {
		r.err = a.addValue(r, l)
	}
	if r.err != nil {
		before := len(a.text)
		a.text = r.appendFailure(a.text, l)
		l.batch.hold.Set(l.batch.hold.Bytes() + len(a.text) - before)
		a.charge(l.batch, len(a.text)-before)
	}
	if r.index != 0 {
		a.text = appendNumber(a.text, "index", uint64(r.index))
	}
	a.text = append(a.text, "}\n"...)
	if f := failureOf(r.err); f != nil && f.Code == core.CodeUnauthenticated {
		a.stranger = f
	} else {
		a.hasUser = true
	}
	l.batch.answered++
	if len(a.text) >= flushBytes {
		a.flush()
	}
}

// addValue adds the member with the value of a result, if there is room for it.
func (a *answers) addValue(r *result, l *line) error {
	size, kind := answerBytes+jsonvalue.Size(r.value), core.RequestQuery
	if l.kind == commandLine {
		kind = core.RequestCommand
	}
	if size > freeBytes {
		if err := replies.Allocate(&l.batch.hold, kind, size, len(r.value), size); err != nil {
			return err
		}
		a.charge(l.batch, size)
	}
	a.text = slices.Grow(a.text, size)
	text, err := jsonvalue.Append(append(a.text, `,"value":`...), r.value)
	if err == nil {
		a.text = text
	}
	return err
}

// charge notes that the hold of a batch counts n more bytes until the next flush.
func (a *answers) charge(b *batch, n int) {
	if b.unsentBytes == 0 {
		b.nextUnsent, a.unsent = a.unsent, b
	}
	b.unsentBytes += n
}

// setHeaders sets the headers that depend on the first answers.
func (a *answers) setHeaders() {
	a.stateLeader(a.leader)
	if !a.hasRight {
		a.w.Header().Del("Raft-Machine-History")
	}
}

// isWaiting reports whether flush would send something. The refusals in a shared request wait for a
// call that may learn the history of a named machine, or the header would be missing for all.
func (a *answers) isWaiting() bool {
	awaitsRight := a.isShared && !a.hasRight && !api.IsDefault(a.named())
	return len(a.text) > 0 && a.hasUser && !awaitsRight
}

// flush sends the lines that wait.
func (a *answers) flush() {
	if !a.isWaiting() {
		return
	}
	if !a.hasBegun {
		a.hasBegun = true
		a.setHeaders()
		a.beginParts(linesType)
	}
	a.hasFailed = a.hasFailed || a.sendParts(a.text) != nil
	for b := a.unsent; b != nil; b = b.nextUnsent {
		b.hold.Set(b.hold.Bytes() - b.unsentBytes)
		b.unsentBytes = 0
	}
	a.text, a.unsent = nil, nil
}

// finish sends the last lines, or returns the error for the whole request.
func (a *answers) finish() error {
	switch {
	case !a.hasUser:
		return a.stranger
	case a.hasBegun:
		a.flush()
	case a.isShared: // the batches count the text
		a.setHeaders()
		a.writeAs(http.StatusOK, linesType, a.text)
	default:
		a.setHeaders()
		a.sendAs(http.StatusOK, linesType, a.text)
	}
	return nil
}

// abort ends the answer while calls have no line, which leaves their outcomes unknown. An error for
// the whole request would say that none was started.
func (a *answers) abort() error {
	a.hasUser = true
	return a.finish()
}
