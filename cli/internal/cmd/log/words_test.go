package log

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/logtest"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func TestShowAndBlameNameTheFunctions(t *testing.T) {
	lines := []string{"log show DIR"}
	for _, key := range strings.Fields("a b c d e rice tea paid 1 2 reports migrated") {
		lines = append(lines, "log blame DIR "+key)
	}
	wantTranscript(t, busyShop(t).Dir(logtest.Layout{}), "show.txt", append(lines,
		"log blame DIR 2 --to 24", "log blame DIR 2 --to 27", "log blame DIR 1 --to 25 --output json",
		"log show DIR --from 24 --to 25 --output json", "log show DIR --from 9 --to 9 --output json")...)
}

func TestShowKeepsTheCommandsOfEarlierReleasesInJSON(t *testing.T) {
	_, out := run(busyShop(t).Dir(logtest.Layout{}), "log show DIR --output json")
	var commands []string
	for line := range strings.Lines(out) {
		var r row
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
		if strings.HasPrefix(r.Command, "@") != (r.Words != "") || strings.Contains(line, "hidden") {
			t.Errorf("got %s", line)
		}
		commands = append(commands, r.Command)
	}
	for _, want := range []string{"@fire", "@answer payments:24-1 402 declined", "@seed (secret)",
		"@route POST /pay/{key} webhook=pay id=evt_1 (a body of 6 bytes)", "@batch false []",
		"restock count=2 item=rice", "take salt"} {
		if !slices.Contains(commands, want) {
			t.Errorf("no command is %q: %q", want, commands)
		}
	}
}

// TestEveryReservedCommandHasWords sends each name with @ in the source of the machine, and learns
// from the result whether it is a command.
func TestEveryReservedCommandHasWords(t *testing.T) {
	names := map[string]bool{}
	for _, pattern := range []string{"*.go", "internal/requests/*.go", "value/*/*.go"} {
		for _, path := range must(filepath.Glob("../../../../scripting/" + pattern)) {
			for _, m := range regexp.MustCompile(`= "(@\w+)"`).FindAllSubmatch(must(os.ReadFile(path)), -1) {
				names[string(m[1])] = true
			}
		}
	}
	l := logtest.New(t, shopScript())
	for name := range names {
		l.Call(name, "spin", map[string]any{"n": 1}, []any{}) // byname.Name needs its form
		f := l.Player.Results()[0].Failure
		isCommand := f == nil || !reserved.LacksCommand(f, name) || name == reserved.Withdraw
		if hasWords := reservedWords[name] != nil; hasWords != isCommand {
			t.Errorf("%s has words: %v, but fails with %v", name, hasWords, f)
		}
	}
	for name, words := range reservedWords {
		if !names[name] || words(nil) == "" || words(arguments{"restore", nil, 1.5, true, "x"}) == "" {
			t.Errorf("%s is not a name of the machine, or needs its arguments", name)
		}
	}
}

func TestRollbackWithATextIsNamed(t *testing.T) {
	c := scripting.Change{IsRollback: true, Source: logtest.Source(shopScript()), Language: 13}
	mark := scripting.Earlier{Language: 12}.Mark()
	old := encoded(reserved.Push, c.Name, c.Text, mark, "hash", "seed")
	for want, command := range map[string][]byte{
		"rollback of the script": must(c.Command()), "planned rollback of the script": must(c.Plan()),
		"addition of an earlier version to the script's history": old,
	} {
		if got := kindOf(command); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestLongListsOfCallsAreCut(t *testing.T) {
	calls := [][]byte{encoded("wide", slices.Repeat([]any{1}, 20)...), []byte("junk"),
		encoded(reserved.Seed, "secret")}
	for i := range 100 {
		calls = append(calls, encoded(fmt.Sprint("f", i/2)))
	}
	const want = "(batch of 103 calls) wide 1 1 1 1 1 1 1 1 … (12 more arguments); junk; " +
		"(new secret for random numbers); and 100 more of f0, f1, f2, f3, f4, …"
	if got := wordsOf(batchOf(false, calls...)); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

// wantUnnamed checks that show prints entry 24 in words, and one note.
func wantUnnamed(t *testing.T, dir, line, why string) {
	t.Helper()
	code, out := run(dir, line)
	if code != exit.OK || !strings.Contains(out, "(timers, expiry or other work that was due)") ||
		strings.Count(out, "note: ") != 1 || !strings.Contains(out, why) ||
		!regexp.MustCompile(`; for one entry, try \S+ log explain (DIR )?24\n`).MatchString(out) {
		t.Errorf("%s: got code %d, %s\nwant a note with %s", line, code, out, why)
	}
}

func TestShowWorksWithoutAReplay(t *testing.T) {
	l := busyShop(t)
	t.Run("before the snapshot", func(t *testing.T) {
		dir := l.Dir(logtest.Layout{Snapshot: 26, Compact: 20})
		wantUnnamed(t, dir, "log show DIR", "for 2 entries, as the node has no earlier snapshot")
		wantUnnamed(t, dir, "log show --target 2", "tidelock log explain 24")
		if _, out := run(dir, "log show DIR"); !strings.Contains(out, "(timer) report") {
			t.Errorf("the later entries have no names: %s", out)
		}
	})
	t.Run("damage", func(t *testing.T) {
		dir := l.Dir(logtest.Layout{Snapshot: 20, Compact: 20})
		path := must(filepath.Glob(filepath.Join(dir, "snapshots", "*.snap")))[0]
		content := must(os.ReadFile(path))
		content[len(content)/2] ^= 1
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		wantUnnamed(t, dir, "log show DIR", "the replay has failed")
		if _, out := run(dir, "log show DIR --to 23"); strings.Contains(out, "note") {
			t.Errorf("it replays for entries that name their functions: %s", out)
		}
	})
	for _, machine := range []string{"tally", "absent"} {
		t.Run(machine, func(t *testing.T) {
			dir := l.Dir(logtest.Layout{})
			identity := `{"format":1,"node":1,"cluster":"c","store":"wal","machine":"` + machine + `"}`
			err := os.WriteFile(filepath.Join(dir, "identity.json"), []byte(identity), 0o600)
			if err != nil {
				t.Fatal(err)
			}
			wantUnnamed(t, dir, "log show DIR", "no Lua script runs")
		})
	}
	t.Run("little memory", func(t *testing.T) {
		dir := l.Dir(logtest.Layout{Snapshot: 20, Compact: 20})
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(4 << 10))
		wantUnnamed(t, dir, "log show DIR --to 24", "too much memory")
	})
}

func TestShowNamesEntriesThatAreNotKnownToBeCommitted(t *testing.T) {
	_, out := run(busyShop(t).Dir(logtest.Layout{Uncommitted: 20}), "log show DIR --from 25 --to 25")
	const want = "unknown - (answer 402 to payments:24-1) charged 1"
	if !strings.HasSuffix(collapse(out), want) {
		t.Errorf("got %s, want %s", out, want)
	}
}

func TestNamerKeepsItsLimits(t *testing.T) {
	request := source.Request{AsStored: true}.WithPath(busyShop(t).Dir(logtest.Layout{}))
	log := must(request.Open(t.Context(), source.Machine{}, moment.Options{}))
	defer log.Close()
	for _, c := range []struct {
		index core.Index
		n     namer
		want  error
	}{
		{24, namer{}, nil},
		{24, namer{spent: namingTime + time.Second}, errSlowReplay},
		{24, namer{room: 1}, errLargeState},
		{maxLeadIn + 1, namer{}, errSlowReplay},
	} {
		e := core.Entry{Position: core.Position{Index: c.index}, Kind: core.EntryCommand}
		e.Data, c.n.ctx, c.n.log, log.Spans[0].Last = scripting.Fire(), t.Context(), log, c.index
		c.n.name(&e, new(rowOf(&e, 0)))
		if c.n.why != c.want || (c.n.replay == nil) != (c.want != nil) {
			t.Errorf("got %v, want %v, and a state only without an error", c.n.why, c.want)
		}
		c.n.stop()
	}
}
