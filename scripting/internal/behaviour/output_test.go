package behaviour

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// outputs is a Printer for one goroutine.
type outputs []string

func (*outputs) Accepts(bool) bool { return true }

func (all *outputs) Print(o Output) {
	*all = append(*all, fmt.Sprintf("%d %s %s %s%q", o.Entry.Index, o.Function, o.Place, o.Text,
		o.Traceback))
}

func talker(version int, say string) Source {
	migrations := ""
	if version > 1 {
		migrations = oneWay(`migrate = function() say("migrating") end`)
	}
	return Source{Name: "talker.lua", Text: fmt.Appendf(nil, `-- prints by say
local function say(...) %s end
local function deep(n) if n == 0 then error("deep") end deep(n - 1) end
local trap = setmetatable({ 1 }, { __tostring = error, __index = error })
say("loading")
return { name = "talker", version = %d, %s commands = {
  talk = function() say("a b", 1.5, nil, { true, x = "y", [9] = { {{{}}} } }, trap) end,
  long = function() local t = {} t[1] = t say(("x"):rep(5000), t) end,
  crash = function(n) deep(n) end,
  refuse = function() fail("no") end,
}, queries = { ask = function() say("asked") end } }`, say, version, migrations)}
}

func TestOutputChangesNoResultAndNoPrice(t *testing.T) {
	var got outputs
	quiet, heard := newLiving(t, talker(1, "")), newLiving(t, talker(1, ""))
	heard.UsePrinter(&got)
	first, err := EncodeInstallIn(talker(1, ""), NewestLanguage)
	quiet.do(must(t, first, err))
	heard.do(first)
	for _, data := range [][]byte{pushOver(t, quiet.Machine, talker(2, "print(...)")),
		encode(t, "talk"), encode(t, "long"), encode(t, "crash", 1), encode(t, "refuse")} {
		a, b := quiet.do(data), heard.do(data)
		if a != b || spentBy(quiet) != spentBy(heard) || quiet.Digest() != heard.Digest() {
			t.Errorf("got %s for %v, want %s for %v", b, spentBy(heard), a, spentBy(quiet))
		}
	}
	view, _ := heard.View()
	defer view.Release()
	view.Query(encode(t, "ask"))
	want := []string{
		"2 migrate talker.lua:2 migrating[]",
		`3 talk talker.lua:2 a b 1.5 nil {true, x = "y", [9] = {{{{...}}}}} {1}[]`,
		"4 long talker.lua:2 " + strings.Repeat("x", 1021) + "...[]",
		`5 crash  talker.lua:3: deep["talker.lua:3 in the function of line 3" ` +
			`"talker.lua:3 in the function of line 3" "talker.lua:9 in the function of line 9"]`,
		"0 ask talker.lua:2 asked[]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestVersion6HasTracebacksOfLimitedLength(t *testing.T) {
	var got outputs
	l := installedIn(t, talker(1, ""), Language)
	l.UsePrinter(&got)
	l.want(encode(t, "crash", 100), "error: talker.lua:3: deep")
	if len(got) != 1 || strings.Count(got[0], "in the function") != 20 ||
		!strings.Contains(got[0], `"82 more"`) || !strings.HasSuffix(got[0], `of line 9"]`) {
		t.Errorf("got %q", got)
	}
}

func TestPrintExaminesAThousandSlots(t *testing.T) {
	var got outputs
	l := &living{t: t, Machine: machineIn(t, talker(1, `if select("#", ...) > 1 then
		local t = { 1 }
		for i = 1, 2000 do t[-i] = true end
		for i = 1, 1999 do t[-i] = nil end
		print({ t, t }) end`), 7)}
	l.UsePrinter(&got)
	l.call("talk")
	if len(got) != 1 || !strings.HasSuffix(got[0], " {{1, ...}, ...}[]") {
		t.Errorf("got %q", got)
	}
}
