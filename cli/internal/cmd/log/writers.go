package log

import (
	"github.com/tidelock-raft/tidelock/core"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
)

// writer is the part of an entry that has written a row. The zero value is an unknown one.
type writer struct {
	kind rerun.Kind
	call string     // empty outside calls
	push core.Index // see rerun.Part.Push
}

func writerOf(p rerun.Part) writer {
	if p.Kind != rerun.Command && p.Kind != rerun.Timer && p.Kind != rerun.Answer {
		return writer{kind: p.Kind, push: p.Push} // the arguments of a route are not shown
	}
	return writer{p.Kind, callWords(p.Request, hiddenArguments(p.Kind)), p.Push}
}

// hiddenArguments returns how many of its first arguments a call is shown without. The first of an
// answer is the whole response.
func hiddenArguments(k rerun.Kind) int {
	if k == rerun.Answer {
		return 1
	}
	return 0
}

// within formats the writer. It returns "" if the row of its entry says the same.
func (w *writer) within(r *row) string {
	switch w.kind {
	case rerun.Command:
		if calls, kind, _ := callsOfBatch(r.request); len(calls) > 1 {
			return labelled("in a "+kind+" of "+counted(len(calls), "call"), w.call)
		}
	case rerun.Answer:
		if nameOf(r.request) != fireName {
			return labelled(kindOf(r.request), w.call)
		}
		fallthrough
	case rerun.Timer, rerun.Expiry, rerun.Conversion:
		return labelled(string(w.kind), w.call)
	case rerun.Migration:
		return labelled("migration in the "+kindOf(r.request), "")
	}
	return ""
}

// writers finds the writers of the rows that blame looks for. A machine reports a call before its
// commit, which may be that of several calls, and any other part after it.
type writers struct {
	matches func(collection string, key any) bool

	calls   map[rowKey]writer // the last one that has written each row in this entry
	unknown []*writer         // those of the last commit that are no calls
}

type rowKey struct {
	collection string
	key        any
}

func (ws *writers) beginEntry() {
	clear(ws.calls)
	ws.beginCommit()
}

func (ws *writers) beginCommit() { ws.unknown = ws.unknown[:0] }

// add is the function for replay.OnParts.
func (ws *writers) add(p rerun.Part) {
	if p.Keys == nil {
		for _, w := range ws.unknown {
			*w = writerOf(p)
		}
		ws.beginCommit()
		return
	}
	for collection, key := range p.Keys {
		if ws.matches(collection, key) {
			ws.calls[rowKey{collection, key}] = writerOf(p)
		}
	}
}

// of returns the writer of a row of the current commit. It may be filled in later.
func (ws *writers) of(collection string, key any) *writer {
	w, ok := ws.calls[rowKey{collection, key}]
	if !ok {
		ws.unknown = append(ws.unknown, &w)
	}
	return &w
}
