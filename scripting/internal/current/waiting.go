package current

import "sync/atomic"

// From core.LevelBounds on, a timer or an answer whose command has no room is held until there is
// some. The timekeeper then submits calls.Resume, which the leader keeps out of the log while
// the smallest of these commands would not fit. So waiting writes no entries.

// waiting tells other goroutines about the timers and answers that wait for room. It is not
// replicated, and no result depends on it.
type waiting struct {
	mayFit atomic.Bool  // see AwaitsRoom
	needed atomic.Int64 // the least growth that was refused since they last ran; zero: unknown
}

// AwaitsRoom reports whether a timer or an answer that waits may fit; see Machine.AwaitsRoom. It
// may be called from any goroutine.
func (st *State) AwaitsRoom() bool { return st.waiting.mayFit.Load() }

// note records the growth of a command that was refused.
func (w *waiting) note(bytes int64) {
	if was := w.needed.Load(); was == 0 || bytes < was {
		w.needed.Store(bytes)
	}
}

// least returns the bytes that each waiting command needs at least.
func (w *waiting) least() int64 { return max(w.needed.Load(), 1) }

// ForgetNeededRoom forgets the growth that was refused, because the commands may now need less.
func (st *State) ForgetNeededRoom() { st.waiting.needed.Store(0) }

// SetWaiting updates the result of AwaitsRoom, and reports whether that has changed. waits says
// whether a timer or an answer waits for room.
func (st *State) SetWaiting(waits bool) bool {
	w := &st.waiting
	if !waits && w.needed.Load() != 0 {
		w.needed.Store(0)
	}
	mayFit := waits && st.AllowsWaiting() && st.fitsLimit(w.least())
	return mayFit != w.mayFit.Load() && w.mayFit.CompareAndSwap(!mayFit, mayFit)
}

// fitsLimit reports whether the size limit lets the state grow by so many bytes.
func (st *State) fitsLimit(bytes int64) bool {
	return st.limit.bytes == 0 || st.Size()+bytes <= st.limit.bytes
}
