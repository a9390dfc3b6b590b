package node

import "github.com/tidelock-raft/tidelock/core"

// repeatAfter is the least time, in ns, between two lines about a failure that is retried at once.
const repeatAfter core.Instant = 10e9

// logLimit limits the rate of the lines about one snapshot. The zero value admits the next line.
type logLimit struct {
	index core.Index   // of the snapshot in the last line
	until core.Instant // when the next line about it is due
}

// suppresses reports whether a line about a snapshot was admitted less than repeatAfter ago.
func (l *logLimit) suppresses(i core.Index, now core.Instant) bool {
	return l.until != 0 && i == l.index && now < l.until
}

// admit reports whether a line about a snapshot is due, and then records it.
func (l *logLimit) admit(i core.Index, now core.Instant) bool {
	if l.suppresses(i, now) {
		return false
	}
	l.index, l.until = i, now+repeatAfter
	return true
}
