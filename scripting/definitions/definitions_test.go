package definitions

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/functions.md")

const (
	page = "../../docs/reference/functions.md"
	head = "# Functions\n\n<!-- written by `go generate ./scripting/definitions` -->\n\n" +
		"Scripts can call these besides [Lua's own](lua.md#the-language) and the " +
		"[libraries](libraries.md). `?` marks what is optional.\n" +
		"*Load time only* means outside of commands and queries. " +
		"`tidelock new` writes `.tidelock/tidelock.lua`, which gives editors all types.\n"
)

var (
	function = regexp.MustCompile(`(?m)^function ([\w.:]+)\(`)
	example  = regexp.MustCompile("(?s)\n\n```lua\n(.*?)```")
	dashes   = regexp.MustCompile(`(?m)^-- ?`)
	// structured matches a type whose fields a reader has to look up.
	structured = regexp.MustCompile(`\{|Options|Request|Rows`)
)

// rare has the functions that the page only names, since few scripts need them.
var rare = []string{
	"m:remove_value", "m:expiring", "ctx.term", "ctx.client", "t.as", "t.restore", "t.step",
	"sha1", "count_bits", "strict", "json.with_nulls", "table.unpack",
}

// tagged returns the rest of each line that begins with a tag.
func tagged(block, tag string) (list []string) {
	for line := range strings.Lines(block) {
		if rest, ok := strings.CutPrefix(line, tag+" "); ok {
			list = append(list, strings.ReplaceAll(strings.TrimSpace(rest), "tidelock.", ""))
		}
	}
	return list
}

// cutType splits the type at the start of an annotation from the description that follows it. A
// type ends at the first space that is neither within brackets nor after a colon or comma.
func cutType(text string) (kind, description string) {
	depth := 0
	for i, r := range text {
		switch {
		case strings.ContainsRune("({[<", r):
			depth++
		case strings.ContainsRune(")}]>", r):
			depth--
		case r == ' ' && depth == 0 && text[i-1] != ':' && text[i-1] != ',':
			return text[:i], text[i+1:]
		}
	}
	return text, ""
}

// entry formats a function: its parameters, its comment, and the descriptions of its parameters and
// results. It leaves simple types to the editor.
func entry(name, block string) string {
	var parameters []string
	sentences := tagged(block, "---")
	for _, p := range tagged(block, "---@param") {
		parameter, rest, _ := strings.Cut(p, " ")
		kind, description := cutType(rest)
		if description != "" {
			sentences = append(sentences,
				fmt.Sprintf("`%s` is %s.", strings.TrimSuffix(parameter, "?"), description))
		}
		if structured.MatchString(kind) {
			parameter += ": " + kind
		}
		parameters = append(parameters, parameter)
	}
	for _, r := range tagged(block, "---@return") {
		if kind, description := cutType(r); description != "" && description != "..." {
			sentences = append(sentences, "The result is "+description+".")
		} else if strings.HasPrefix(kind, "{") {
			sentences = append(sentences, "The result is `"+kind+"`.")
		}
	}
	return fmt.Sprintf("\n`%s(%s)`\\\n%s\n", name, strings.Join(parameters, ", "),
		strings.Join(sentences, " "))
}

func TestEntryKeepsDescriptionsOutOfTypes(t *testing.T) {
	got := entry("f", "--- Does it.\n---@param a? { b: integer } a table\n"+
		"---@param c fun(): string\n---@return integer a count\n---@return any ...\n")
	want := "\n`f(a?: { b: integer }, c)`\\\nDoes it. `a` is a table. The result is a count.\n"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// section formats a section of the definitions: the comment below its title without the example,
// its functions, and then the fields of its classes.
func section(text string) string {
	comment, text, _ := strings.Cut(text, "\n\n")
	comment = example.ReplaceAllString(dashes.ReplaceAllString(comment, ""), "")
	functions, types := "", ""
	for block := range strings.SplitSeq(text, "\n\n") {
		if name := function.FindStringSubmatch(block); name != nil && !slices.Contains(rare, name[1]) {
			functions += entry(name[1], block)
		}
		for i, field := range tagged(block, "---@field") {
			if i == 0 {
				types += "\nFields of `" + tagged(block, "---@class")[0] + "`:\n\n"
			}
			name, rest, _ := strings.Cut(field, " ")
			kind, description := cutType(rest)
			types += fmt.Sprintf("- `%s: %s` – %s\n", name, kind, description)
		}
	}
	return "\n## " + comment + "\n" + functions + types
}

func TestReferenceIsGenerated(t *testing.T) {
	want := head
	for _, text := range strings.Split(Lua(), "\n-- # ")[1:] {
		switch title, _, _ := strings.Cut(text, "\n"); {
		case strings.HasPrefix(title, "Librar"): // libraries.md describes those
		case title == "The script": // lua.md describes its fields
		case title == "Formats of Redis" || title == "Bits": // they are known from Redis
		default:
			want += section(text)
		}
	}
	want += "\n## Other functions\n\n`bit`, `cjson`, `cmsgpack` and `struct` work as in the scripts " +
		"of Redis. `.tidelock/tidelock.lua` describes them, and also\n`" +
		strings.Join(rare, "`, `") + "`.\n"
	want = strings.NewReplacer("](docs/reference/", "](", "](docs/", "](../").Replace(want)
	if *rewrite {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(page); string(got) != want {
		t.Errorf("%s is outdated (error %v); run go generate ./scripting/definitions", page, err)
	}
}

func TestExamplesRun(t *testing.T) {
	examples := example.FindAllStringSubmatch(dashes.ReplaceAllString(Lua(), ""), -1)
	if len(examples) == 0 {
		t.Fatal("tidelock.lua has no example")
	}
	for _, found := range examples {
		declarations, command, _ := strings.Cut(found[1], "-- In a command:\n")
		runCommand(t, declarations, command, `t.call("f")`)
	}
}

func TestFunctionsOfTheManualAreDefined(t *testing.T) {
	var manual []byte
	for _, page := range []string{
		"reference/lua", "scripts/data", "scripts/timers", "scripts/test", "scripts/change",
		"scripts/routes",
	} {
		text, err := os.ReadFile("../../docs/" + page + ".md")
		if err != nil {
			t.Fatal(err)
		}
		manual = append(manual, text...)
	}
	mention := regexp.MustCompile(`\b((?:[mv]:|(?:t|ctx|timer|state|json|msgpack)\.)\w+)[({]`)
	for _, found := range mention.FindAllStringSubmatch(string(manual), -1) {
		if !strings.Contains(Lua(), "function "+found[1]+"(") {
			t.Errorf("tidelock.lua lacks %s", found[1])
		}
	}
}

func TestDefinedFunctionsExist(t *testing.T) {
	machine, test := `local m, v, s = state.map("m"), state.value("v"), service("s")
		local random = state.random() `+loadLibraries(), ""
	for _, found := range function.FindAllStringSubmatch(Lua(), -1) {
		check := fmt.Sprintf("assert(%s, %[1]q)\n", strings.Replace(found[1], ":", ".", 1))
		if strings.HasPrefix(found[1], "t.") || found[1] == "request" {
			test += check
		} else {
			machine += check
		}
	}
	run(t, machine, test)
}

func TestFunctionsOfLibrariesAreDefined(t *testing.T) {
	defined := ""
	for _, found := range function.FindAllStringSubmatch(Lua(), -1) {
		defined += fmt.Sprintf("[%q] = true, ", found[1])
	}
	run(t, `local defined = {`+defined+`}
		for library, fields in pairs { state = state, ctx = ctx, timer = timer, json = json,
			msgpack = msgpack, bit = bit, cjson = cjson, cmsgpack = cmsgpack, struct = struct } do
			assert(next(fields), library .. " is empty")
			for name, field in pairs(fields) do
				name = library .. "." .. name
				assert(type(field) ~= "function" or defined[name], "tidelock.lua lacks " .. name)
			end
		end `, "")
}

// loadLibraries returns statements that keep each built-in library in a local of its name.
func loadLibraries() (text string) {
	for _, id := range libraries.List() {
		text += fmt.Sprintf("local %s = library(%[1]q, %d) ", id.Name, id.Version)
	}
	return text
}

func TestBuiltInLibrariesComplete(t *testing.T) {
	for _, id := range libraries.List() {
		overload := regexp.MustCompile(fmt.Sprintf(
			`---@overload fun\(name: %q, version: %d\): (\S+)\n`, id.Name, id.Version))
		found := overload.FindStringSubmatch(Lua())
		if found == nil || !strings.Contains(Lua(), "---@class "+found[1]+"\nlocal "+id.Name+" =") {
			t.Errorf("tidelock.lua lacks an overload of library, or its class, for %v", id)
		}
		l, _ := libraries.Builtin(id.Name, id.Version)
		for name := range l.Functions {
			if !strings.Contains(Lua(), "function "+id.Name+"."+name+"(") {
				t.Errorf("tidelock.lua lacks %s.%s", id.Name, name)
			}
		}
	}
}

// run runs the statements machine while a script loads, and the statements test in a test of it.
func run(t *testing.T, machine, test string) {
	t.Helper()
	runCommand(t, machine, "", test)
}

// runCommand is run for a script whose command f has the statements command.
func runCommand(t *testing.T, machine, command, test string) {
	t.Helper()
	machine += `return { name = "m", version = 1, commands = { f = function() ` + command + ` end } }`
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

// TestEachTypeIsDefinedOnce holds that an editor can resolve the name of every type.
func TestEachTypeIsDefinedOnce(t *testing.T) {
	definitions := map[string]int{}
	for _, name := range regexp.MustCompile(`tidelock\.[A-Z]\w*`).FindAllString(Lua(), -1) {
		pattern := `(?m)^---@(class|alias) ` + regexp.QuoteMeta(name) + `\b`
		definitions[name] = len(regexp.MustCompile(pattern).FindAllString(Lua(), -1))
	}
	for name, n := range definitions {
		if n != 1 {
			t.Errorf("%s: got %d definitions, want 1", name, n)
		}
	}
}
