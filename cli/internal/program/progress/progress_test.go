package progress

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type terminal struct{ strings.Builder }

func (*terminal) IsTerminal() bool { return true }

// count adds n units, again after each pause, and so many times.
func count(m *Meter, n int64, pause time.Duration, times int) {
	m.Add(0)
	for range times {
		<-time.After(pause)
		m.Add(n)
	}
}

func TestLogGetsALineEveryFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		m := New(&log)
		m.Step("importing", 1200, Rows)
		count(m, 50, time.Second, 9)
		m.Step("fetching", 0, Bytes)
		count(m, 3<<20, time.Second, 2)
		m.Clear()
		want := "importing: 250 of 1200 rows (20%), 50 rows/s, 19s left\n" +
			"fetching: 3.0 MiB, 3.0 MiB/s\n"
		if log.String() != want {
			t.Errorf("got %q, want %q", log.String(), want)
		}
	})
}

func TestTerminalGetsOneLineThatIsErased(t *testing.T) {
	t.Setenv("TERM", "xterm")
	synctest.Test(t, func(t *testing.T) {
		var screen terminal
		m := New(&screen)
		m.Step("a\x1bb", 10, Rows)
		count(m, 1, 300*time.Millisecond, 3)
		m.Step(strings.Repeat("x", 200), 0, Rows)
		<-time.After(time.Second)
		m.Add(1)
		m.Clear()
		lines := strings.Split(screen.String(), eraseLine)
		if len(lines) != 5 || !strings.HasSuffix(lines[2], "b: 3 of 10 rows (30%)") ||
			strings.Contains(lines[2], "\x1b") || len(lines[3]) != defaultWidth-1 || lines[4] != "" {
			t.Errorf("got %q", lines)
		}
	})
}

func TestShortWorkPrintsNothing(t *testing.T) {
	t.Setenv("TERM", "xterm")
	synctest.Test(t, func(t *testing.T) {
		var screen terminal
		for _, m := range []*Meter{New(&screen), New(&screen.Builder), nil} {
			m.Step("saving", 4, Bytes)
			<-time.After(time.Minute) // the wait for a connection does not count
			count(m, 1, 100*time.Millisecond, 4)
			m.Clear()
		}
		if screen.Len() > 0 {
			t.Errorf("got %q", screen.String())
		}
	})
}
