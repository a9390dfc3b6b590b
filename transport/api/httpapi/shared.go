package httpapi

import (
	"cmp"
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/internal/socket"
)

// A shared request carries the batches of several users, each after a line with its token. The
// request itself has no credentials. Each batch has an exchange of its own, with the credentials
// and the holds of its user, and what would be the error of a whole /v1/batch is the answer to each
// of its calls.

const (
	sharedPattern = "POST /v1/batches"
	// maxSharedBytes bounds the body of a shared request.
	maxSharedBytes = 256 << 10
)

// takesBatches is the value of the header Raft-Batches.
var takesBatches = []string{"1"}

// batches carries out the batches of a shared request, and answers each call on a line.
func (x *exchange) batches() error {
	x.isShared = true
	if len(x.request.Header["Authorization"]) > 0 {
		return api.Malformed("%s takes no Authorization header; each batch begins with its token",
			x.request.URL.Path)
	}
	lines, err := x.readLines(sharedLines)
	if err != nil {
		return err
	}
	list := x.newBatchList()
	defer list.close()
	if err := list.split(lines); err != nil {
		return err
	}
	socket.Share(x.link())
	list.open()
	admitted, err := list.admit()
	if len(admitted) == 0 { // the request must not keep its memory until the client has read
		return err
	}
	if x.machine, err = x.server.machines.Find(list.ctx, x.named()); err != nil {
		for _, b := range admitted {
			b.declineLater(func() error { return x.server.machines.Refusal(b.context(), x.named(), err) })
		}
		return list.answerAll()
	}
	defer x.machine.Release()
	x.stateMachineHistory()
	list.start(admitted)
	return list.answerAll()
}

// split divides the lines of a body into batches, and leaves out those without a call.
func (list *batchList) split(lines []line) error {
	if lines[0].kind != tokenLine {
		return api.Malformed("the first line must have a token")
	}
	n := 0
	for i := range lines {
		if lines[i].kind == tokenLine {
			n++
		}
	}
	switch calls := len(lines) - n; {
	case calls == 0:
		return api.Malformed("the request has no call")
	case calls > maxLines:
		return errManyLines
	}
	batches, heads, calls := make([]batch, 0, n), make([]line, 0, n), lines[:0]
	for len(lines) > 0 {
		end := 1
		for end < len(lines) && lines[end].kind != tokenLine {
			end++
		}
		if first := len(calls); end > 1 {
			heads, calls = append(heads, lines[0]), append(calls, lines[1:end]...)
			batches = append(batches, list.newBatch(&heads[len(heads)-1], calls[first:], first))
			for i := first; i < len(calls); i++ {
				calls[i].batch = &batches[len(batches)-1]
			}
		}
		lines = lines[end:]
	}
	list.lines, list.shared = calls, batches
	return nil
}

// newBatch returns the batch of the user whose token is in head.
func (list *batchList) newBatch(head *line, lines []line, first int) batch {
	if head.client != nil {
		head.client.Address = list.request.RemoteAddr // for the user's quota of connections
	}
	x := list.branch(core.WithCredentials(list.ctx, head.client), list.options)
	_ = x.hold.ChargeTo(head.client) // it is empty
	return batch{
		exchange: x, list: list, head: head, lines: lines, first: first, results: x.hold.Sibling(),
	}
}

// start starts the calls of batches. The usual batches are submitted together. A batch that may
// have to ask the cluster first gets a goroutine, so that it delays no other.
func (list *batchList) start(batches []*batch) {
	requests := make([]core.Request, 0, len(list.lines))
	var described *core.Description
	if slices.ContainsFunc(batches, (*batch).needsDescription) {
		described = list.descriptionAtHand()
	}
	for _, b := range batches {
		b.machine, b.described = list.machine, described
		err := cmp.Or(b.head.err, b.takeLines())
		if err == nil && b.mayAskCluster() {
			list.running.Go(b.startSlowly) // ends with list.ctx
			continue
		}
		if err == nil {
			err = b.prepare()
		}
		if reason := err; reason != nil { // only this copy escapes
			b.declineLater(func() error { return b.guarded(reason) })
			continue
		}
		requests = b.start(requests)
	}
	list.submit(requests)
}

// descriptionAtHand returns the description of the machine, or nil if the cluster must be asked.
func (list *batchList) descriptionAtHand() *core.Description {
	ended, cancel := context.WithCancel(list.ctx)
	cancel() // so that no request is sent
	d, err := api.Describe(ended, list.machine.Service)
	if err != nil {
		return nil
	}
	return &d
}

// needsDescription reports whether the encoding of a call of the batch depends on the script.
func (b *batch) needsDescription() bool {
	for i := range b.lines {
		if a := &b.lines[i].args; a.named != nil || !a.isPlain() {
			return true
		}
	}
	return false
}

// mayAskCluster reports whether fitLines, prepare or start may wait for an answer. If not, fitLines
// would change nothing.
func (b *batch) mayAskCluster() bool {
	if b.hasSession() {
		if s, err := parseSession(b.head.name); err == nil && s.history != b.history() {
			return true
		}
	}
	isExact := b.described != nil && b.described.Language >= jsonvalue.ExactFrom
	for i := range b.lines {
		a := &b.lines[i].args
		needsNames := a.named != nil && b.described == nil
		needsLanguage := !isExact && !a.isPlain() || a.rounded != nil
		if needsNames || needsLanguage || a.mayHaveDate() {
			return true
		}
	}
	return false
}

// isPlain reports whether all machines get the arguments alike.
func (a *arguments) isPlain() bool {
	isExact := func(named byname.Argument) bool { return !jsonvalue.IsPlain(named.Value) }
	return jsonvalue.IsPlain(a.list) && !slices.ContainsFunc(a.named, isExact)
}

// prepare does what precedes the start of the calls, or returns why none can start.
func (b *batch) prepare() error {
	if err := b.checkLines(); err != nil {
		return err
	}
	if err := b.readSession(); err != nil {
		return err
	}
	return b.dropForeignIndexes()
}

// startSlowly prepares and submits a batch by itself.
func (b *batch) startSlowly() {
	ctx, cancel := b.limited()
	defer cancel()
	b.request = b.request.WithContext(ctx) // the handler reads it only after a result of the batch
	err := b.fitLines(b.lines)
	if err == nil {
		err = b.prepare()
	}
	if err != nil {
		b.decline(b.guarded(err))
		return
	}
	b.list.submit(b.start(make([]core.Request, 0, len(b.lines))))
}

// guarded returns what the user of a batch may learn of its error.
func (b *batch) guarded(err error) error {
	return b.machine.Guarded(b.context(), sharedPattern, func() error { return err })
}

// declineLater is decline for a reason that may need the cluster to check the user.
func (b *batch) declineLater(reason func() error) {
	if b.head.err != nil {
		b.decline(b.head.err)
		return
	}
	b.list.running.Go(func() { b.decline(reason()) }) // ends with list.ctx
}

// decline answers each call of a batch that was not started.
func (b *batch) decline(reason error) {
	for i := range b.lines {
		b.list.inbox.put(unstarted(b.first+i, reason))
	}
}
