package retained

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Copying a byte costs about as much as storing it. That is little beside the other work for small
// commands, but it would greatly slow a log that is written at the disk's speed. Such a log also
// fills the limit within minutes, and would push out the moments before it. So while a group gets
// more than floodBytes in each floodWindow, the entries after the first such window are not copied.
const (
	floodBytes  = 16 << 20
	floodWindow = int64(time.Second)
)

// flood measures how fast the log of a group grows.
type flood struct {
	began int64      // the current window, Unix ns
	bytes int64      // of the commands in it
	after core.Index // the last entry of the first window of a flood; zero: there is none
}

// note counts entries that are written now.
func (f *flood) note(entries []core.Entry, now int64) {
	if age := now - f.began; age >= floodWindow || age < 0 {
		switch {
		case f.bytes < floodBytes || age >= 2*floodWindow:
			f.after = 0
		case f.after == 0:
			f.after = entries[0].Index - 1
		}
		f.began, f.bytes = now, 0
	}
	for i := range entries {
		f.bytes += int64(len(entries[i].Data))
	}
}

// limit returns the last entry to copy, of those up to an index. A flood whose window has passed
// without another write is over.
func (f *flood) limit(to core.Index, now int64) core.Index {
	if f.after == 0 || now-f.began >= floodWindow+floodWindow/4 {
		return to
	}
	return min(to, f.after)
}

// Watch returns a store whose writes the Log measures.
func (l *Log) Watch(s core.Store) core.Store {
	if l.config.Keep == 0 {
		return s
	}
	return watched{s, l}
}

type watched struct {
	core.Store
	log *Log
}

// Write implements core.Store.
func (w watched) Write(batch []core.Update) error {
	if err := w.Store.Write(batch); err != nil {
		return err
	}
	l := w.log
	now := l.config.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range batch {
		if u := &batch[i]; len(u.Entries) > 0 {
			l.groupLocked(u.Group).flood.note(u.Entries, now)
		}
	}
	return nil
}

// Unwrap is for core.As.
func (w watched) Unwrap() core.Store { return w.Store }
