package scripting

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

func outOfRange(_, args []byte) ([]byte, error) { return args[:1:1][:len(args)], nil }

func TestPanicOfALibraryIsLoggedAtABoundedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		watch := LogPanics(slog.New(slog.NewTextHandler(&log, nil)))
		l := watch("mail", 2, core.Library{Functions: map[string]core.LibraryFunction{
			"top": {Call: outOfRange}, "cost": {Price: func([]byte) int64 { panic("no price") }},
		}})
		call := func() {
			_, f, _ := script.CallLibrary(l.Functions["top"], nil, []byte("ab"))
			if f == nil || *f != (core.Failure{Code: Error, Message: script.ErrPanic.Error()}) {
				t.Fatalf("got %v, want the fixed message", f)
			}
		}
		for range 100 {
			call()
		}
		if _, err := script.PriceOf(l.Functions["cost"], nil); err != script.ErrPanic {
			t.Errorf("got %v, want ErrPanic", err)
		}
		<-time.After(panicPause)
		call()
		got := log.String()
		for _, want := range []string{
			"mail.v2.top", "out of range", "scripting.outOfRange", "libraries_test.go:", "no price",
			"omitted=99",
		} {
			if !strings.Contains(got, want) || strings.Count(got, "\n") != 3 {
				t.Fatalf("got %s, want three lines and %q", got, want)
			}
		}
	})
}
