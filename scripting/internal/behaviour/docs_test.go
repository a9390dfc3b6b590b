package behaviour

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// TestExamplesOfTheManualRun: every example of Lua in these pages is a machine or a test file that
// loads, commands of a machine, or the body of a command that runs. Those with … are left out.
func TestExamplesOfTheManualRun(t *testing.T) {
	var manual []byte
	for _, page := range []string{
		"reference/lua", "reference/functions", "scripts/data", "scripts/timers", "scripts/test",
		"scripts/change", "scripts/routes", "scripts/services",
	} {
		text, err := os.ReadFile("../../../docs/" + page + ".md")
		if err != nil {
			t.Fatal(err)
		}
		manual = append(manual, text...)
	}
	const machine = "local kv = state.map(\"kv\")\nreturn { name = \"m\", version = 1, commands = {\n"
	const inCommand = "-- In a command:\n" // declarations stand before it
	ran := 0
	for _, found := range regexp.MustCompile("(?s)```lua\n(.*?)```").FindAllSubmatch(manual, -1) {
		text := string(found[1])
		switch {
		case strings.Contains(text, "…") || strings.Contains(text, "require \""):
			continue
		case strings.HasPrefix(text, "-- A module"): // it is run with the script that requires it
			continue
		case strings.Contains(text, "tests =") || strings.Contains(text, "workload ="):
			text = strings.Replace(text, "return {", "return { name = \"m\", version = 1, "+
				"commands = { f = function() end } }, {", 1) // the second value is dropped
		case strings.Contains(text, "commands =") || strings.Contains(text, "routes ="):
		case regexp.MustCompile(`^\w+ = function`).MatchString(text):
			text = machine + text + "}}"
		case strings.Contains(text, inCommand):
			text = strings.Replace(text, inCommand, machine+"f = function()\n", 1) + "end }}"
		default:
			text = machine + "f = function()\n" + text + "end }}"
		}
		m, err := New(Source{Name: "manual.lua", Text: []byte(text)}, Config{Language: NewestLanguage})
		if err != nil {
			t.Errorf("%v\n%s", err, text)
			continue
		}
		call, err := EncodeCall("f")
		if err != nil {
			t.Fatal(err)
		}
		entry := core.Entry{Position: core.Position{Term: 1, Index: 1}, Data: call}
		results, err := m.Apply(nil, []core.Entry{entry})
		if err != nil || results[0].Failure != nil && results[0].Failure.Code != UnknownCommand {
			t.Errorf("%v %v\n%s", err, results, text)
		}
		ran++
	}
	if ran < 4 {
		t.Errorf("%d examples ran, want at least 4", ran)
	}
}

// A whole script of the manual has none of these warnings, unless its page shows it.
func TestScriptsOfTheManualHaveNoWrongName(t *testing.T) {
	pages, _ := filepath.Glob("../../../docs/*/*.md")
	names := []string{
		"caught-error", "ignored-argument", "string-field", "undefined-name", "unknown-option",
		"unwritten-field", "missing-field", "true-null", "undeclared-field", "undeclared-value",
	}
	checked := 0
	for _, page := range append(pages, "../../../README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile("(?s)```lua\n(.*?)```").FindAllSubmatch(text, -1) {
			findings := Check(Source{Name: "manual.lua", Text: found[1]})
			if slices.ContainsFunc(findings, func(f Finding) bool { return f.Name() == "" }) {
				continue
			}
			checked++
			for _, f := range findings {
				isMistake := !f.Warning || slices.Contains(names, f.Name())
				if isMistake && !strings.Contains(string(text), f.Message) {
					t.Errorf("%s: %v", page, f)
				}
			}
		}
	}
	if checked < 20 {
		t.Errorf("checked only %d scripts", checked)
	}
}
