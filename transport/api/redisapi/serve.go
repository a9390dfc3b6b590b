package redisapi

import (
	"bytes"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// From its version 3 on, the machine redis serves blocked clients. It cannot tell where a
// transaction ends, so the API says when: by a call of serveCommand in the batch that writes.
// Without that call, a timer of the machine serves them in a later entry.
const (
	serveCommand = "serve_blocked"
	serveCall    = "\x91\xad" + serveCommand // encoded
	serveBytes   = itemBytes + len(serveCall)
)

// wakers are the commands that may give a blocked client its reply, also by deleting a stream.
// Commands that replace a stream by another type do too, but are not worth a call each.
var wakers = []string{
	"lpush", "rpush", "lmove", "rpoplpush", "blmove", "brpoplpush", "sort",
	"zadd", "zincrby", "zdiffstore", "zinterstore", "zunionstore", "zrangestore", "xadd", "xgroup",
	"copy", "move", "rename", "renamenx", "restore", "swapdb", "del", "unlink", "flushall", "flushdb",
	"expire", "expireat", "pexpire", "pexpireat", "eval", "evalsha",
}

// blockers are the commands that may block. The reads of streams do so only with an option.
var blockers = []string{
	"blpop", "brpop", "blmpop", "blmove", "brpoplpush", "bzpopmin", "bzpopmax", "bzmpop",
	"xread", "xreadgroup",
}

func serveItem() batch.Item { return batch.Item{Kind: batch.Command, Data: []byte(serveCall)} }

// mayBlock reports whether a call of a function with these arguments may block.
func (f *function) mayBlock(args [][]byte) bool {
	isBlock := func(arg []byte) bool { return bytes.EqualFold(arg, []byte("block")) }
	return f.isBlocker && (f.Name[0] != 'x' || slices.ContainsFunc(args, isBlock))
}

// servesAfter reports whether serveCommand should follow the first of some calls. It also precedes
// a waker, which could hide that the command before has replaced a stream.
func (c *conn) servesAfter(calls []call) bool {
	return calls[0].isServed && !c.session.mayNotServe &&
		(calls[0].isWaker || !calls[0].IsQuery && len(calls) > 1 && calls[1].isWaker)
}

// submitServing is submit for a batch with calls of serveCommand, which are the items that isServe
// selects. It returns the outcomes of the n other calls.
func (c *conn) submitServing(
	b batch.Batch, n int, isServe func(i int) bool,
) ([]batch.Outcome, core.Index, error) {
	checks := 0
	for checks < len(b.Items) && b.Items[checks].Kind >= batch.Check {
		checks++
	}
	all := len(b.Items) - checks
	outcomes, index, err := c.submit(b, all)
	if all == n {
		return outcomes, index, err
	}
	if codeOf(err) == core.CodeForbidden { // nothing has run; perhaps only serveCommand is forbidden
		b.Items = without(slices.Clone(b.Items), isServe)
		outcomes, index, err = c.submit(b, n)
		c.session.mayNotServe = err == nil
		return outcomes, index, err
	}
	isOutdated := false
	outcomes = without(outcomes, func(i int) bool {
		f, is := outcomes[i].Failure, isServe(checks+i)
		isOutdated = isOutdated || is && f != nil && isUnknownCall(f)
		return is
	})
	if isOutdated { // after a rollback
		_, _ = c.describe() // if it fails, so does the next call of serveCommand
	}
	return outcomes, index, err
}

// without removes the elements of a list whose indexes are selected.
func without[T any](list []T, isSelected func(i int) bool) []T {
	kept := list[:0]
	for i, element := range list {
		if !isSelected(i) {
			kept = append(kept, element)
		}
	}
	clear(list[len(kept):])
	return kept
}
