package relay

import "github.com/tidelock-raft/tidelock/core"

// The bounds of the calls that are not answered, at either end. One group gets a part, so that a
// slow machine leaves room for the others.
const (
	maxCalls, maxCallBytes           = 65_536, 128 << 20
	maxGroupCalls, maxGroupCallBytes = 16_384, 32 << 20
)

// amount is a number of calls, and their bytes.
type amount struct{ calls, bytes int }

// load counts calls. Those that are for a node have the group zero.
type load struct {
	total  amount
	groups map[core.GroupID]amount
}

// add counts a call of n bytes if there is room for it.
func (l *load) add(g core.GroupID, n int) bool {
	own := l.groups[g]
	if l.total.calls >= maxCalls || l.total.bytes+n > maxCallBytes ||
		own.calls >= maxGroupCalls || own.bytes+n > maxGroupCallBytes {
		return false
	}
	if l.groups == nil {
		l.groups = map[core.GroupID]amount{}
	}
	l.total = amount{l.total.calls + 1, l.total.bytes + n}
	l.groups[g] = amount{own.calls + 1, own.bytes + n}
	return true
}

// remove undoes add.
func (l *load) remove(g core.GroupID, n int) {
	l.total = amount{l.total.calls - 1, l.total.bytes - n}
	if own := l.groups[g]; own.calls > 1 {
		l.groups[g] = amount{own.calls - 1, own.bytes - n}
	} else {
		delete(l.groups, g)
	}
}
