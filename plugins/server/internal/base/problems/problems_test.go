package problems

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestProblemsAreKeptWhileTheyMayLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l List
		var out strings.Builder
		log := l.Watch(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelError})))
		log.Error("no script", "part", "script", "err", "first")
		log.Warn("no script", "part", "script", "err", "second")
		log.Warn("slow")
		log.With("machine", "m").Error("sending", "to", core.NodeID(2), "err", "gone", "row", "secret")
		script := core.LoggedProblem{Text: "no script: second", Part: "script", Warning: true}
		want := func(list ...core.LoggedProblem) {
			t.Helper()
			if got := l.Status(); !slices.Equal(got, list) {
				t.Errorf("got %+v, want %+v", got, list)
			}
		}
		want(script, core.LoggedProblem{Text: "sending: gone", Machine: "m", Peer: 2})
		<-time.After(time.Hour)
		script.AgoMS = time.Hour.Milliseconds()
		want(script)
		log.Info("ready", "part", "script")
		want()
		if got := strings.Count(out.String(), "\n"); got != 2 {
			t.Errorf("got the log %s", &out)
		}
	})
}

func TestProblemsAreBounded(t *testing.T) {
	var l List
	log := l.Watch(slog.New(slog.DiscardHandler))
	log.Error("stopped", "part", "routes")
	for i := range 2 * maxLines {
		log.Error(fmt.Sprint(i), "err", strings.Repeat("x", 2*maxTextBytes))
	}
	if got := l.Status(); len(got) != 1+maxLines || got[0].Part == "" ||
		len(got[1].Text) != maxTextBytes {
		t.Errorf("got %+v", got)
	}
}

func TestCodeOfALineIsKept(t *testing.T) {
	var l List
	l.Watch(slog.New(slog.DiscardHandler)).With(core.ProblemCodeKey, "odd").Error("so")
	if got := l.Status(); len(got) != 1 || got[0].Code != "odd" || got[0].Text != "so" {
		t.Errorf("got %+v, want the line so with the code odd", got)
	}
}
