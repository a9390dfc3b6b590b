package script

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/log"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/logtest"
	"github.com/tidelock-raft/tidelock/scripting"
)

const tillScript = `local sales, total = state.map("sales"), state.value("total", 0)
return { name = "till", version = 1, commands = {
  sell = function(id, cents)
    sales:set(id, { cents = cents, large = cents > 100 })
    total:set(total:get() + cents)
  end,
  refund = function(id) sales:delete(id) end,
} }`

// till returns a log whose entries 3 to 32 are sales, one a minute. Every tenth is of 100 cents.
func till(t *testing.T) *logtest.Log {
	l := logtest.New(t, tillScript)
	for i := 1; i <= 30; i++ {
		l.Advance(time.Minute)
		l.Call("sell", i, 100+i%10)
	}
	return l
}

// runLine runs a command line, and returns both streams.
func runLine(t *testing.T, line string) (exit.Code, string) {
	var out strings.Builder
	env := connect.Env{Streams: program.Streams{Out: &out, Err: &out}}
	root := &cli.Command{Name: "tidelock", Subcommands: []*cli.Command{New(env), log.New(env)}}
	return program.Run(t.Context(), env.Streams, root, strings.Fields(line)), out.String()
}

// replayTill compares the script, with one text replaced, with the log of a directory.
func replayTill(t *testing.T, dir, old, text, flags string) (exit.Code, string) {
	path := script(t, strings.Replace(tillScript, old, text, 1))
	return runLine(t, "tidelock script push "+path+" "+dir+" "+flags)
}

func TestReplayReportsTheCallsThatDiffer(t *testing.T) {
	dir := till(t).Dir(logtest.Layout{Snapshot: 20})
	code, out := replayTill(t, dir, "> 100", ">= 100", "--replay 1h")
	want := regexp.MustCompile(`^warning: the replay .* is unchecked from .*
30 calls ran again; 3 differ. Nothing was pushed.
  3  sell  sales.large
     sales\[10\].large: false -> true
     (tidelock log explain \S+ 12 --script \S+)
Compared: entries 3 to 32, since 2030-01-01T00:01:00Z.*
Never ran: refund.
Queries are not in the log, so they were not compared.
$`).FindStringSubmatch(out)
	if code != exit.Failed || want == nil {
		t.Fatalf("got code %d, %s", code, out)
	}
	code, out = runLine(t, want[1])
	if code != exit.OK || !strings.Contains(out, "differs: sales[10].large: false -> true") {
		t.Errorf("%s: got code %d, %s", want[1], code, out)
	}

	code, out = replayTill(t, dir, "> 100", ">= 100", "--replay 1h --output json")
	_, out, _ = strings.Cut(out, "\n") // the warning
	var r replayed
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != exit.Failed || r.Calls != 30 ||
		r.Differ != 3 || r.To != 32 || len(r.Groups) != 1 || r.Groups[0].Index != 12 {
		t.Errorf("got code %d, %s and %v", code, out, err)
	}
}

func TestReplayCutsItsGroupsOnlyInText(t *testing.T) {
	l := till(t)
	for i := range maxGroups + 2 {
		l.Call("sell", 100+i, 1)
	}
	dir := l.Dir(logtest.Layout{})
	const old, text = "cents = cents,", `cents = cents, ["f" .. id] = id >= 100 or nil,`
	_, out := replayTill(t, dir, old, text, "--replay 1h --output json")
	_, out, _ = strings.Cut(out, "\n") // the warning
	var r replayed
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Groups) != maxGroups+2 {
		t.Errorf("got %d groups, %v, want %d", len(r.Groups), err, maxGroups+2)
	}
	_, out = replayTill(t, dir, old, text, "--replay 1h")
	if strings.Count(out, "log explain") != maxGroups ||
		!strings.Contains(out, "... and 2 more; --output json lists all groups\n") {
		t.Errorf("got %s", out)
	}
}

func TestReplayHasAnExitCodeForADeployJob(t *testing.T) {
	l := till(t)
	whole, cut := l.Dir(logtest.Layout{}), l.Dir(logtest.Layout{Snapshot: 20, Compact: 20})
	next := logtest.Source(strings.Replace(tillScript, "version = 1", "version = 2", 1))
	l.Must(scripting.EncodePushIn(next, l.Hash(), scripting.NewestLanguage))
	idle := l.Dir(logtest.Layout{})
	l.Call("refund", 1)
	pushed := l.Dir(logtest.Layout{})
	for _, c := range []struct {
		dir, old, text, flags string
		code                  exit.Code
		want                  string
	}{
		{whole, "", "", "--replay 1h", exit.OK, "30 calls ran again; 0 differ"},
		{whole, "", "-- a comment\n", "--replay 1h", exit.OK, "30 calls ran again; 0 differ"},
		{whole, "", "", "--replay 5m", exit.OK, "5 calls ran again; 0 differ"},
		{whole, "", "", "--replay 2030-01-01T00:28:30Z", exit.OK, "2 calls ran again"},
		{whole, "+ cents", "+ cents + (id == 7 and 1 or 0)", "--replay 1h", exit.Failed, "; 1 differs"},
		{cut, "", "", "--replay 1h", exit.OK, "12 calls ran again"},
		{cut, "", "", "--replay 1h", exit.OK, "the log reaches back no further"},
		{pushed, "version = 1", "version = 3", "--replay 1h", exit.OK, "after entry 33 has installed"},
		{idle, "version = 1", "version = 3", "--replay 1h", exit.OK, "warning: nothing was compared"},

		{whole, "} }", "}", "--replay 1h", exit.Refused, `"error":"refused"`},
		{whole, `"till"`, `"other"`, "--replay 1h", exit.Refused, "where the replay begins"},
		{whole, "version = 1", "version = 2, " + failing + " x = nil",
			"--replay 1h", exit.Refused, "where the replay begins"},

		{whole, "", "", "--replay soon", exit.Usage, "--replay: want a time"},
		{whole, "", "", "--replay 2031-01-01T00:00:00Z", exit.Usage, "the log ends at 2030-"},
		{whole, "", "", "--replay 1h --plan", exit.Usage, "cannot be used with --plan"},
		{whole, "", "", "", exit.Usage, "wrong number of arguments"},
		{"", "", "", "--from a:1", exit.Usage, "--from needs --replay"},
	} {
		code, out := replayTill(t, c.dir, c.old, c.text, c.flags)
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s %s: got code %d, %s\nwant code %d, %s", c.text, c.flags, code, out, c.code, c.want)
		}
	}
}

func TestReplayLetsNoTextForgeALine(t *testing.T) {
	const text = "a\nforged\x1b[2J\u009b\u202e"
	l := logtest.New(t, tillScript)
	l.Call("sell", text, 1)
	dir := l.Dir(logtest.Layout{})
	for _, mistake := range []string{
		`sales:set(id, { [id] = id }) emit(id, id) return id`, `fail("no", id)`, `error(id)`,
	} {
		code, out := replayTill(t, dir, "total:set(total:get() + cents)", mistake, "--replay 1h")
		if code != exit.Failed || !strings.Contains(out, "forged") || strings.Contains(out, "\nforged") ||
			strings.ContainsAny(out, "\x1b\u009b\u202e") {
			t.Errorf("%s: got code %d, %q", mistake, code, out)
		}
	}
}
