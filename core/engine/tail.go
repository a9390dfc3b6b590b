package engine

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// tail records the sizes of the newest entries between checkpoints, to determine how many entries
// the log keeps before a snapshot. For entries of earlier incarnations only their number is known.
type tail struct {
	marks   []mark // ascending; enough for Config.TailEntries and TailBytes
	counted int64  // sinceBytes at the newest mark
}

// mark is a checkpoint and the bytes of the entries since the previous one.
type mark struct {
	at    core.Index
	bytes int64
}

// mark records a checkpoint. since is the number of bytes passed to the machine since the newest
// snapshot, and oldest is the lowest index with which before may still be called.
func (t *tail) mark(at core.Index, since int64, oldest core.Index, c *Config) {
	if n := len(t.marks); n > 0 && t.marks[n-1].at >= at {
		return
	}
	t.marks = append(t.marks, mark{at, since - t.counted})
	t.counted = since
	if oldest < at {
		return // a snapshot is being written: marks are removed later
	}
	keep := t.before(oldest, c)
	t.marks = slices.DeleteFunc(t.marks, func(m mark) bool { return m.at < keep })
}

// forgetAfter removes the marks after an index.
func (t *tail) forgetAfter(i core.Index) {
	for n := len(t.marks); n > 0 && t.marks[n-1].at > i; n-- {
		t.counted, t.marks = t.counted-t.marks[n-1].bytes, t.marks[:n-1]
	}
}

// before returns the index up to which the log may be compacted for a snapshot at an index.
func (t *tail) before(at core.Index, c *Config) core.Index {
	cut := at - min(at, core.Index(c.TailEntries))
	bytes := int64(0)
	for i := len(t.marks) - 1; i > 0 && t.marks[i].at > cut; i-- {
		if t.marks[i].at > at {
			continue
		}
		if bytes += t.marks[i].bytes; bytes >= c.TailBytes {
			return max(cut, t.marks[i-1].at)
		}
	}
	return cut
}
