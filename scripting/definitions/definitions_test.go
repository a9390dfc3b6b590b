package definitions

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

var rewrite = flag.Bool("rewrite", false, "write docs/functions.md")

const (
	page = "../../docs/functions.md"
	head = "# Functions\n\n<!-- written by `go generate ./scripting/definitions` -->\n\n" +
		"What scripts and tests can call besides the [libraries of Lua 5.1](lua.md#the-language). " +
		"[lua.md](lua.md)\nexplains the concepts. `tidelock new` gives editors the same types and " +
		"texts.\n"
)

var (
	function = regexp.MustCompile(`(?m)^function ([\w.:]+)\(`)
	cell     = strings.NewReplacer("|", `\|`, "tidelock.", "")
)

// tagged returns the rest of each line that begins with a tag.
func tagged(block, tag string) (list []string) {
	for line := range strings.Lines(block) {
		if rest, ok := strings.CutPrefix(line, tag+" "); ok {
			list = append(list, cell.Replace(strings.TrimSpace(rest)))
		}
	}
	return list
}

// section formats a section of the definitions: its functions, then its types.
func section(text string) string {
	title, text, _ := strings.Cut(text, "\n")
	functions, types := "\n## "+title+"\n\n| function | returns | |\n|---|---|---|\n", ""
	for block := range strings.SplitSeq(text, "\n\n") {
		if name := function.FindStringSubmatch(block); name != nil {
			functions += fmt.Sprintf("| `%s(%s)` | %s | %s |\n", name[1],
				strings.Join(tagged(block, "---@param"), ", "),
				strings.Join(tagged(block, "---@return"), ", "), strings.Join(tagged(block, "---"), " "))
		}
		for _, alias := range tagged(block, "---@alias") {
			types += "\n`" + strings.NewReplacer(" ", "` is `", `\`, "").Replace(alias) + "`.\n"
		}
		for i, field := range tagged(block, "---@field") {
			if i == 0 {
				types += "\n| field of `" + tagged(block, "---@class")[0] + "` | type | |\n|---|---|---|\n"
			}
			parts := strings.SplitN(field, " ", 3)
			types += fmt.Sprintf("| `%s` | `%s` | %s |\n", parts[0], parts[1], parts[2])
		}
	}
	return functions + types
}

func TestReferenceIsGenerated(t *testing.T) {
	want := head
	for _, text := range strings.Split(Lua(), "\n-- # ")[1:] {
		want += section(text)
	}
	if *rewrite {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(page); string(got) != want {
		t.Errorf("%s is outdated (error %v); run go generate ./scripting/definitions", page, err)
	}
}

func TestFunctionsOfTheManualAreDefined(t *testing.T) {
	manual, err := os.ReadFile("../../docs/lua.md")
	if err != nil {
		t.Fatal(err)
	}
	mention := regexp.MustCompile(`\b((?:[mv]:|(?:t|ctx|timer|state|json|msgpack)\.)\w+)[({]`)
	for _, found := range mention.FindAllStringSubmatch(string(manual), -1) {
		if !strings.Contains(Lua(), "function "+found[1]+"(") {
			t.Errorf("tidelock.lua lacks %s", found[1])
		}
	}
}

func TestDefinedFunctionsExist(t *testing.T) {
	machine, test := `local m, v, s = state.map("m"), state.value("v"), service("s") `, ""
	for _, found := range function.FindAllStringSubmatch(Lua(), -1) {
		check := fmt.Sprintf("assert(%s, %[1]q)\n", strings.Replace(found[1], ":", ".", 1))
		if strings.HasPrefix(found[1], "t.") {
			test += check
		} else {
			machine += check
		}
	}
	machine += `return { name = "m", version = 1, commands = { f = function() end } }`
	test = "return { tests = { all = function(t) " + test + " end } }"
	f, err := luatest.New(scripting.Source{Name: "m.lua", Text: []byte(machine)},
		scripting.Source{Name: "m_test.lua", Text: []byte(test)})
	if err == nil {
		err = f.Run(f.Tests[0], nil)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestFilesParse(t *testing.T) {
	if _, err := scripting.CompileLua(scripting.Source{Text: []byte(Lua())}); err != nil {
		t.Error(err)
	}
	if !json.Valid([]byte(Settings())) {
		t.Error("luarc.json is not JSON")
	}
}
