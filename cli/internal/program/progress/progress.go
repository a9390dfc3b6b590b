// Package progress shows how far long work has come: on a terminal as one line that is redrawn,
// elsewhere as a line every few seconds. Short work prints nothing.
package progress

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/dustin/go-humanize"
	"golang.org/x/term"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core/quote"
)

const (
	drawAfter = 500 * time.Millisecond // of work before a terminal shows it
	drawEvery = 100 * time.Millisecond
	logEvery  = 5 * time.Second // between two lines elsewhere, and before the first

	defaultWidth = 80
	eraseLine    = "\r\x1b[K"
)

// Unit is what a step counts.
type Unit string

// The units. Bytes are shown with a prefix, such as MiB.
const (
	Bytes    Unit = "bytes"
	Rows     Unit = "rows"
	Entries  Unit = "entries"
	Machines Unit = "machines"
)

// Hidden is a writer on which New shows no progress, for work that is part of a larger one.
type Hidden struct{ io.Writer }

// Meter reports the progress of one step after the other. It prints only within Add and Set, and
// its time begins with the first of these. It is not for concurrent use. A nil Meter does nothing.
type Meter struct {
	terminal io.Writer // nil: lines go to log
	log      func(line string)
	due      time.Time // the time of the next output; zero: nothing was counted yet
	isDrawn  bool

	what        string
	unit        Unit
	done, total int64
	first       int64     // the count at since
	since       time.Time // when the step was first counted
}

// New returns a meter that prints to w. Call Clear before anything else is printed.
func New(w io.Writer) *Meter {
	switch _, isHidden := w.(Hidden); {
	case w == nil || isHidden:
		return nil
	case program.IsTerminal(w) && os.Getenv("TERM") != "dumb":
		return &Meter{terminal: w}
	}
	return Logged(func(line string) { fmt.Fprintln(w, line) })
}

// Logged returns a meter that passes its lines to log.
func Logged(log func(line string)) *Meter { return &Meter{log: log} }

// Step begins a step, such as "importing". A total of zero is unknown. If the step has begun
// already, only its total changes.
func (m *Meter) Step(what string, total int64, unit Unit) {
	if m == nil {
		return
	}
	m.total = total
	if what != m.what {
		m.what, m.unit, m.done, m.since = what, unit, 0, time.Time{}
	}
}

// Add counts n more units as done.
func (m *Meter) Add(n int64) {
	if m != nil {
		m.Set(m.done + n)
	}
}

// Set sets the number of units that are done.
func (m *Meter) Set(done int64) {
	if m == nil {
		return
	}
	now := time.Now()
	if m.since.IsZero() || done < m.done {
		m.first, m.since = done, now
	}
	switch m.done = done; {
	case m.due.IsZero() && m.terminal != nil:
		m.due = now.Add(drawAfter)
	case m.due.IsZero():
		m.due = now.Add(logEvery)
	case now.Before(m.due):
	case m.terminal != nil:
		m.draw(m.line(now))
		m.due = now.Add(drawEvery)
	default:
		m.log(m.line(now))
		m.due = now.Add(logEvery)
	}
}

// Clear erases the line from a terminal. The meter may be used again.
func (m *Meter) Clear() {
	if m != nil && m.isDrawn {
		fmt.Fprint(m.terminal, eraseLine)
		m.isDrawn = false
	}
}

// Interrupt is Clear for a goroutine that does not own the meter, which will draw its line again.
func Interrupt(w io.Writer) {
	if m := New(w); m != nil && m.terminal != nil {
		fmt.Fprint(w, eraseLine)
	}
}

// Write counts the bytes of p, for io.TeeReader and io.MultiWriter. It never fails.
func (m *Meter) Write(p []byte) (int, error) {
	m.Add(int64(len(p)))
	return len(p), nil
}

// draw replaces the line. It is cut to the terminal, because a wrapped line cannot be erased.
func (m *Meter) draw(line string) {
	width := defaultWidth
	if f, ok := m.terminal.(*os.File); ok {
		if columns, _, err := term.GetSize(int(f.Fd())); err == nil && columns > 0 {
			width = columns
		}
	}
	fmt.Fprintf(m.terminal, "%s%.*s", eraseLine, width-1, line)
	m.isDrawn = true
}

// line returns a line such as "importing: 300 of 1200 rows (25%), 50 rows/s, 18s left".
func (m *Meter) line(now time.Time) string {
	text := quote.Terminal(m.what) + ": "
	switch {
	case m.total <= 0 && m.done == 0:
		return quote.Terminal(m.what)
	case m.total <= 0:
		text += m.amount(m.done)
	case m.unit == Bytes:
		text += m.amount(m.done) + " of " + m.amount(m.total)
	default:
		text += fmt.Sprintf("%d of %s", m.done, m.amount(m.total))
	}
	if m.total > 0 {
		text += fmt.Sprintf(" (%d%%)", min(100*m.done/m.total, 100))
	}
	seconds := now.Sub(m.since).Seconds()
	if seconds < 1 || m.done == m.first {
		return text
	}
	rate := float64(m.done-m.first) / seconds
	text += ", " + m.amount(int64(rate)) + "/s"
	if m.total > m.done {
		text += fmt.Sprintf(", %v left", time.Duration(float64(m.total-m.done)/rate+0.5)*time.Second)
	}
	return text
}

func (m *Meter) amount(n int64) string {
	if m.unit == Bytes {
		return humanize.IBytes(uint64(max(n, 0)))
	}
	return fmt.Sprintf("%d %s", n, m.unit)
}
