package scripting

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// These directories have a log that a released version has run; their make.sh says how.
const (
	recorded6  = "testdata/language6/"
	recorded7  = "testdata/language7/"
	recorded8  = "testdata/language8/"
	recorded9  = "testdata/language9/"
	recorded10 = "testdata/language10/"
	recorded11 = "testdata/language11/"
	recorded12 = "testdata/language12/"
)

// ranCall is a line that tidelock run prints.
type ranCall struct {
	Result json.RawMessage `json:"result,omitempty"`
	Error  *ranFailure     `json:"error,omitempty"`
	Gas    int64           `json:"gas"`
	Bytes  int64           `json:"bytes"`
	Digest string          `json:"digest"`
}

type ranFailure struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func recordedScript(t *testing.T, dir string) Source {
	src, err := ReadSource(dir + "switches.lua")
	check(t, err)
	return src
}

func recordedLines(t *testing.T, name string) []string {
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(bytes.TrimSpace(text)), "\n")
}

// runRecorded runs the recorded calls as tidelock run does, and returns its lines. If flip is not
// empty, it names a field of lua.Rules that gets the opposite value.
func runRecorded(t *testing.T, dir string, version uint32, flip string) (lines []string) {
	src := recordedScript(t, dir)
	m := machineIn(t, src, version)
	if flip != "" {
		rules := lua.RulesOf(version)
		field := reflect.ValueOf(&rules).Elem().FieldByName(flip)
		field.SetBool(!field.Bool())
		p, err := language.Compile(src.Name, src.Text, rules)
		if err == nil {
			m.state.Writer, err = p.Load()
		}
		m.state.Effects.Replace(effects.New().Space())
		if err == nil { // New has used the other rules
			err = m.timers.Adopt(0, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for i, call := range recordedLines(t, dir+"calls.jsonl") {
		r := apply(t, m, []core.Entry{{
			Position: core.Position{Term: 1, Index: core.Index(i + 1)}, Kind: core.EntryCommand,
			Time: int64(i) * 1e6, Data: encode(t, strings.Trim(call, `[]"`)),
		}})[0]
		ran := ranCall{Digest: fmt.Sprintf("%016x", m.Digest())}
		ran.Gas, ran.Bytes = m.Spent()
		if r.Failure != nil {
			ran.Error = &ranFailure{r.Failure.Code, r.Failure.Message}
		} else {
			check(t, value.Check(r.Value))
			result, err := DecodeValue(r.Value)
			check(t, err)
			ran.Result, _ = json.Marshal(value.ToJSON(result))
		}
		line, err := json.Marshal(ran)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, string(line))
	}
	return lines
}

func TestVersion6RepeatsTheRecordedLog(t *testing.T) {
	wantRecorded(t, recorded6, Language)
}

func TestVersion7RepeatsTheRecordedLog(t *testing.T) { wantRecorded(t, recorded7, 7) }

func TestVersion8RepeatsTheRecordedLog(t *testing.T) { wantRecorded(t, recorded8, 8) }

func TestVersion9RepeatsTheRecordedLog(t *testing.T) { wantRecorded(t, recorded9, 9) }

func TestVersion10RepeatsTheRecordedLog(t *testing.T) { wantRecorded(t, recorded10, 10) }

func TestVersion11RepeatsTheRecordedLog(t *testing.T) { wantRecorded(t, recorded11, 11) }

func TestVersion12RepeatsTheRecordedLog(t *testing.T) { wantRecorded(t, recorded12, 12) }

func wantRecorded(t *testing.T, dir string, version uint32) {
	got, want := runRecorded(t, dir, version, ""), recordedLines(t, dir+"results.jsonl")
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestVersion7CorrectsTheRecordedLog(t *testing.T) {
	got := runRecorded(t, recorded6, 7, "")
	for i, want := range []string{
		`{"1":true,"3":true,"7":true}`, `read-only`, `read-only`, `200000 steps`, `200000 steps`,
		`stack overflow`, `200000 steps`, `["0x0000ff","16"]`, `,false]`, `no such order`,
		`cannot hold all digits`, `[false,`,
	} {
		if !strings.Contains(got[i], want) {
			t.Errorf("call %d: got %s, want %s", i+1, got[i], want)
		}
	}
	if last := got[len(got)-1]; !strings.Contains(last, "a cursor that page has returned") {
		t.Errorf("got %s for the option after", last)
	}
	m := machineIn(t, recordedScript(t, recorded6), 7)
	apply(t, m, []core.Entry{commandEntry(1, encode(t, "fill")), commandEntry(2, encode(t, "drop"))})
	if _, due := m.NextTimer(); !due {
		t.Error("no entry is due to free the rows")
	}
}

// switchesOfPushes show only in a log with a push, over days, before a command is proposed, in
// a script that one version refuses, or with a query, a service, a route or zone rules. Their tests
// run both versions of the language.
var switchesOfPushes = []string{
	"ConvertsOnce", "EmptyInnerMaps", "ChecksHidden", "EveryRun", "ChecksInvariant", "RefusesNaN",
	"TrailingSlash", "HeaderDigests", "ZoneRules", "Deadlines", "ConvertsApart", "AnyFirstScript",
	"GuardedQueries", "ExplicitRoutes", "RetriedDeliveries", "StrictEscapes", "DottedModules",
	"Additions13", "Migrations",
	"EnforcedTypes", // runRecorded binds no types after a flip
}

// TestRecordedLogDependsOnEverySwitch fails for a new switch until a case of switches.lua shows it,
// in the log of the version before the one that sets the switch.
func TestRecordedLogDependsOnEverySwitch(t *testing.T) {
	for field, on := range reflect.ValueOf(lua.RulesOf(NewestLanguage)).Fields() {
		if !on.Bool() {
			t.Errorf("the newest version lacks %s", field.Name)
		}
	}
	dirs := map[uint32]string{
		Language: recorded6, 7: recorded7, 8: recorded8, 9: recorded9, 10: recorded10, 11: recorded11,
		12: recorded12,
	}
	for old := uint32(Language); old < NewestLanguage; old++ {
		before, after := reflect.ValueOf(lua.RulesOf(old)), reflect.ValueOf(lua.RulesOf(old+1))
		for _, version := range []uint32{old, old + 1} {
			plain := runRecorded(t, dirs[old], version, "")
			for field := range reflect.TypeFor[lua.Rules]().Fields() {
				differs := !before.FieldByIndex(field.Index).Equal(after.FieldByIndex(field.Index))
				if differs && !slices.Contains(switchesOfPushes, field.Name) &&
					slices.Equal(runRecorded(t, dirs[old], version, field.Name), plain) {
					t.Errorf("version %d gives the same lines with %s flipped", version, field.Name)
				}
			}
		}
	}
}
