package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
)

// The limits of the replay of show, which is a casual command.
const (
	// The replay may take namingTime, and namingTimePerRow for each entry that is shown.
	namingTime, namingTimePerRow = 3 * time.Second, 50 * time.Microsecond
	// maxLeadIn is the number of entries between a snapshot and the first entry that needs a name.
	maxLeadIn = 200_000
	// maxNamingMemory is the most that the rows may take, and at most a quarter of what is free.
	maxNamingMemory = 64 << 20
	// memoryPerSnapshot is the memory that a byte of a snapshot is taken to need.
	memoryPerSnapshot = 4
)

// Why entries have no names.
var (
	errSlowReplay = errors.New("the replay would take too long")
	errLargeState = errors.New("the replay would take too much memory")
	errNoBase     = errors.New("the node has no earlier snapshot")
	errNotLua     = errors.New("no Lua script runs")
)

// namer names the functions of timers and answers, which only the state knows. It begins to replay
// the log at the first entry that needs it, and gives up at its limits or after any error.
type namer struct {
	ctx     context.Context
	options Options
	log     *source.Log

	replay  *moment.Replay // nil: no replay is under way
	machine *scripting.Machine
	room    int64         // bytes that the state may take; zero: not known yet
	spent   time.Duration // before began
	began   time.Time     // of the current call of name
	rows    int           // that were shown
	failure error         // that has ended the replay

	calls         callList // of the current entry
	before, after string   // the labels of its other parts
	isFire        bool

	unnamed int        // entries
	first   core.Index // of those
	why     error
}

// needsState reports whether a request runs functions that it does not name.
func needsState(request []byte) bool {
	switch nameOf(request) {
	case fireName, answerName:
		return true
	case callsName:
		_, a, _ := open(request)
		return a.text(0) == "answer"
	}
	return false
}

// name adds the functions that an entry has run to its row. It gets the entries in order.
func (n *namer) name(e *core.Entry, r *row) {
	isNeeded := needsState(r.request)
	n.rows++
	if !isNeeded && n.replay == nil {
		return
	}
	n.began, n.isFire = time.Now(), nameOf(r.request) == fireName
	err := n.play(e, isNeeded)
	n.spent += time.Since(n.began)
	switch {
	case !isNeeded:
	case err != nil:
		n.unnamed, n.first, n.why = n.unnamed+1, cmp.Or(n.first, e.Index), cmp.Or(n.why, err)
	case !n.isFire:
		r.Words = labelled(kindOf(r.request), n.calls.String())
	default:
		parts := []string{n.before, n.calls.String(), n.after}
		parts = slices.DeleteFunc(parts, func(p string) bool { return p == "" })
		r.Words = cmp.Or(strings.Join(parts, "; "), "(work in the background; no function has run)")
	}
}

// play plays an entry, after those before it if no replay is under way.
func (n *namer) play(e *core.Entry, isNeeded bool) error {
	if n.failure != nil {
		return n.failure
	}
	if n.replay == nil {
		span, err := n.chooseBase(e.Index)
		if err != nil { // a later entry may have a better one
			return err
		}
		n.failure = n.begin(span)
	}
	if n.failure == nil {
		n.calls, n.before, n.after = callList{}, "", ""
		if isNeeded {
			defer rerun.OnParts(n.machine, n.add)()
		}
		n.failure = n.playWithin(e)
	}
	if n.failure != nil {
		n.stop()
	}
	return n.failure
}

// chooseBase returns the span up to an entry, or why its snapshot is of no use, without reading it.
func (n *namer) chooseBase(index core.Index) (_ moment.Span, err error) {
	if n.room == 0 {
		free := min(garbage.FindTightestLimit().Available(), debug.SetMemoryLimit(-1))
		n.room = max(min(maxNamingMemory, free/4), 1)
	}
	span, ok := spanOf(n.log.Spans, index-1, index)
	switch base := span.Meta.Snapshot; {
	case !ok:
		err = errNoBase
	case base.Size > n.room/memoryPerSnapshot:
		err = errLargeState
	case index-base.Index > maxLeadIn:
		err = errSlowReplay
	}
	return span, err
}

// begin computes the state before the last entry of a span.
func (n *namer) begin(span moment.Span) (err error) {
	if open := span.Body; open != nil {
		span.Body = func() (io.ReadCloser, error) {
			body, err := open()
			return checkedBody{body, n.checkTime}, err
		}
	}
	n.replay, err = moment.Open(n.ctx, []moment.Span{span}, span.Base(), n.options.replaying())
	if errors.Is(err, machineplugin.ErrNoPlugin) {
		return errNotLua
	} else if err != nil {
		return err
	}
	if n.machine, _ = n.replay.Inner().(*scripting.Machine); n.machine == nil {
		return errNotLua
	}
	if err = n.replay.PlayTo(span.Last-1, n.playWithin); err != nil {
		return err
	}
	if !n.machine.Ready() { // an earlier version does not name its machine
		return errNotLua
	}
	return nil
}

// playWithin plays an entry unless a limit is reached.
func (n *namer) playWithin(e *core.Entry) error {
	if held, _, _, _ := n.machine.MemoryUse(); held > n.room {
		return errLargeState
	}
	if err := n.checkTime(); err != nil {
		return err
	}
	return n.replay.Play(e)
}

func (n *namer) checkTime() error {
	if n.spent+time.Since(n.began) > namingTime+time.Duration(n.rows)*namingTimePerRow {
		return errSlowReplay
	}
	return nil
}

// add is the function for replay.OnParts.
func (n *namer) add(p rerun.Part) {
	switch label := string(p.Kind); {
	case p.Kind == rerun.Expiry:
		n.before = labelled(label, "")
	case p.Keys == nil:
		n.after = labelled(label, "")
	case n.isFire:
		n.calls.add(label, p.Request, hiddenArguments(p.Kind))
	default: // the entry has a label of its own
		n.calls.add("", p.Request, hiddenArguments(p.Kind))
	}
}

// stop frees the state.
func (n *namer) stop() {
	if n.replay != nil {
		_ = n.replay.Close() // nothing of it lasts
	}
	n.replay, n.machine = nil, nil
}

// close frees the state, and prints a line if some entries have got no names.
func (n *namer) close() {
	n.stop()
	if n.unnamed == 0 {
		return
	}
	o, why := n.options, n.why
	switch {
	case errors.Is(why, errSlowReplay): // without the snapshot that was being loaded
		why = errSlowReplay
	case why != errLargeState && why != errNoBase && why != errNotLua:
		why = fmt.Errorf("the replay has failed (%w)", why)
	}
	command := "tidelock log explain"
	if path := o.source.Path(); path != "" {
		command = "tidelock log explain " + quote.Path(path)
	}
	quote.Fprintf(o.Err, "note: the function that a timer or a service's answer has called is not "+
		"shown for %s, as %v; for one entry, try %s %d%s\n", counted(n.unnamed, "entry"), why,
		command, n.first, o.suffix)
}

// checkedBody is a snapshot that can be read until check fails.
type checkedBody struct {
	io.ReadCloser
	check func() error
}

// Read implements io.Reader.
func (b checkedBody) Read(p []byte) (int, error) {
	if err := b.check(); err != nil {
		return 0, err
	}
	return b.ReadCloser.Read(p)
}
