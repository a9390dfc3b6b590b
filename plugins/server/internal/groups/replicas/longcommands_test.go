package replicas

import (
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestBatchIsNamedOnlyIfItsCommandsAgree(t *testing.T) {
	r := Replica{contract: session.ContractOf(nil)}
	add, _ := scripting.EncodeCall("add")
	take, _ := scripting.EncodeCall("take")
	for want, commands := range map[string][][]byte{
		`the command "add", entry 5`:                   {add},
		`the command "add", one of the entries 5 to 6`: {add, add},
		`a command, one of the entries 5 to 7`:         {add, take, add},
		`a command, entry 5`:                           {[]byte("own encoding")},
	} {
		var call session.Call
		for i, data := range commands {
			at := core.Position{Index: core.Index(5 + i)}
			call.Entries = append(call.Entries, core.Entry{Position: at, Data: data})
		}
		if c := r.executing(call); c.Subject()+", "+c.Place() != want {
			t.Errorf("got %+v, want %s", c, want)
		}
	}
}

func TestLongCommandIsReportedWhileItRunsAndAfter(t *testing.T) {
	var l longCommands
	var logged strings.Builder
	now, log := time.Unix(0, 0), slog.New(slog.NewTextHandler(&logged, nil))
	sample := func(index core.Index, times int) {
		for range times {
			now = now.Add(samplePeriod)
			l.sample(core.LongCommand{Index: index, Function: "eval", User: "ann"}, now, log)
		}
	}
	want := func(list ...core.LongCommand) {
		t.Helper()
		if got := l.status(now); !reflect.DeepEqual(got, list) {
			t.Errorf("got %+v, want %+v", got, list)
		}
	}
	sample(0, 20)
	sample(4, 5)
	sample(5, 5)
	want()
	sample(5, 6)
	want(core.LongCommand{Index: 5, Function: "eval", User: "ann", MS: 2000, Running: true})
	sample(6, 2)
	want(core.LongCommand{Index: 5, Function: "eval", User: "ann", MS: 2000, AgoMS: 200})
	if n := strings.Count(logged.String(), "function=eval user=ann index=5"); n != 2 {
		t.Errorf("got the log %q, want the begin and the end", logged.String())
	}
	for i := range core.Index(3 * maxLong) {
		sample(10+i, 6)
	}
	sample(0, 1)
	if got := l.status(now); len(got) != maxLong || got[maxLong-1].Index != 9+3*maxLong {
		t.Errorf("got %+v, want the newest %d", got, maxLong)
	}
	now = now.Add(longKept + time.Second)
	want()
}
