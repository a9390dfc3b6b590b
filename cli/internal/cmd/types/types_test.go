package types

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

var rewrite = flag.Bool("rewrite", false, "write the output into testdata")

func runTypes(words ...string) (code exit.Code, out, messages string) {
	var stdout, stderr strings.Builder
	s := program.Streams{Out: &stdout, Err: &stderr}
	root := &cli.Command{Name: "p", Subcommands: []*cli.Command{New(s)}}
	code = program.Run(context.Background(), s, root, append([]string{"p", "types"}, words...))
	return code, stdout.String(), stderr.String()
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestOutputIsThatInTestdata(t *testing.T) {
	for language, path := range map[string]string{
		"--typescript": "testdata/shop.ts", "--python": "testdata/shop.py",
	} {
		code, got, messages := runTypes("testdata/shop.lua", language)
		if *rewrite {
			writeFile(t, path, got)
		}
		if want, _ := os.ReadFile(path); code != exit.OK || messages != "" || got != string(want) {
			t.Errorf("%s: got code %d, %q and\n%s", path, code, messages, got)
		}
	}
}

func TestMistakesHaveExitCodes(t *testing.T) {
	broken := filepath.Join(t.TempDir(), "broken.lua")
	writeFile(t, broken, "return {")
	for _, c := range []struct {
		words []string
		code  exit.Code
		want  string
	}{
		{[]string{"testdata/shop.lua"}, exit.Usage, "give either --typescript or --python"},
		{[]string{"testdata/shop.lua", "--python", "--typescript"}, exit.Usage, "give either"},
		{[]string{"--python"}, exit.Usage, "got 0, want SCRIPT"},
		{[]string{"none.lua", "--python"}, exit.Usage, "open none.lua"},
		{[]string{broken, "--python"}, exit.Refused, "broken.lua:1"},
	} {
		if code, out, got := runTypes(c.words...); code != c.code || out != "" ||
			!strings.Contains(got, c.want) {
			t.Errorf("%q: got %d, %q and %q, want %d and %q", c.words, code, out, got, c.code, c.want)
		}
	}
}

func TestUnreadableTypesBecomeAnyWithAWarningInVersion12(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.lua")
	writeFile(t, path, `---@alias Ping Pong|string
---@alias Pong Ping?
---@class Egg: Hen
---@field run fun()
---@class Hen: Egg
---@field legs integer
---@alias Hen string
---@class Unused: Missing
local commands = {}
---@param a Ping
---@param b Egg
---@param c Missing[]
function commands.f(a, b, c) end
return { name = "a", version = 1, commands = commands }`)
	code, out, messages := runTypes(path, "--typescript", "--language=12")
	for _, want := range []string{
		"a.lua:2: the annotation is ignored: Pong is defined by itself",
		"a.lua:4: the annotation is ignored: unknown type fun",
		"a.lua:5: the annotation is ignored: Egg inherits from itself",
		"a.lua:12: the annotation is ignored: unknown type Missing",
		"export type Pong = any;", "  legs: number;\n  run?: any;", "c?: any",
	} {
		if code != exit.OK || !strings.Contains(messages+out, want) || strings.Contains(messages, ":8:") {
			t.Fatalf("got code %d and\n%s%s\nwant %s", code, messages, out, want)
		}
	}
}

// TestOptionalFieldMayBeNull also needs the class in a file of any name.
func TestOptionalFieldMayBeNull(t *testing.T) {
	path := filepath.Join(t.TempDir(), "main.lua")
	writeFile(t, path, `---@class Trip
---@field city? string
local commands = {}
---@return Trip
function commands.f(v) return v end
return { name = "trips", version = 1, commands = commands }`)
	for flag, want := range map[string]string{
		"--typescript": "city?: string | null;", "--python": "city: Optional[str]\n",
	} {
		if _, out, messages := runTypes(path, flag); !strings.Contains(out, want) {
			t.Errorf("got\n%s%s\nwant %s", messages, out, want)
		}
	}
}

func TestNamesAreConverted(t *testing.T) {
	for name, want := range map[string]string{
		"get_user": "get_user getUser GetUser", "getUser": "get_user getUser GetUser",
		"HTTPGet": "http_get httpGet HTTPGet", "shop.v2-list": "shop_v2_list shopV2List ShopV2List",
		"__init__": "init init Init", "2fa": "n_2fa n2fa N2fa", "_": "n n N",
	} {
		if got := snakeCase(name) + " " + camelCase(name) + " " + pascalCase(name); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	got := newScope("class").takeAll([]string{"getUser", "class", "get_user", "class_"}, snakeCase)
	if want := []string{"get_user_", "class_", "get_user", "class__"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
