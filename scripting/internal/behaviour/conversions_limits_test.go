package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// laboured returns a script whose conversion of a row takes so many rounds of a loop; zero: none.
func laboured(version, rounds int) Source {
	convert := fmt.Sprintf(`convert = { rows = function(r)
    for _ = 1, %d do end
    if r.bad then error("bad row") end
    r.new = true return r end },`, rounds)
	if rounds == 0 {
		convert = ""
	}
	return Source{Name: "laboured.lua", Text: fmt.Appendf(nil, `local rows = state.map("rows")
return { name = "laboured", version = %d, limits = { steps = 100000 }, %s
  commands = { fill = function(n) for i = 1, n do rows:set(i, { n = i }) end end,
    spoil = function() rows:set(1, { bad = true }) end },
  queries = { read = function(n) return "rows: " .. #rows:range { limit = n } end,
    spin = function() while true do pcall(rows.get, rows, 1) end end } }`, version, convert)}
}

func TestConversionCostsItsReadersNothing(t *testing.T) {
	for language, want := range map[uint32]string{9: "more than 100000 steps", 10: "rows: 500"} {
		l := installedIn(t, laboured(1, 0), language)
		l.call("fill", 500)
		push, err := EncodePushIn(laboured(2, 500), scriptOf(l).Hash, language)
		l.want(must(t, push, err), "{")
		l.wantAnswer(want, "read", 500)
		during, duringBytes := l.Spent()
		l.finish()
		l.wantAnswer("rows: 500", "read", 500)
		after, afterBytes := l.Spent()
		if language == 10 && (during != after || duringBytes != afterBytes) {
			t.Errorf("a query uses %d steps and %d bytes during the conversion, and %d and %d after it",
				during, duringBytes, after, afterBytes)
		}
	}
}

func TestConversionsOfOneCallHaveALimit(t *testing.T) {
	l := installedIn(t, laboured(1, 0), oldLanguage)
	l.call("fill", 500)
	l.call("spoil")
	l.want(pushOver(t, l.Machine, laboured(2, 30_000)), "{")
	l.wantAnswer("converting the rows that this call reads took more than 5000000 steps", "spin")
	l.want(pushOver(t, l.Machine, laboured(3, 1_000_000)), "{")
	if got := l.ask("spin"); !strings.HasPrefix(got, Limit) {
		t.Errorf("a row that exceeds the limit: got %s", got)
	}
}

// The steps of a build convert rows first, so they must wait for disk space too.
func TestBuildDoesNotHideTheGrowthOfAConversion(t *testing.T) {
	const pad = `convert = { rows = function(row) row.pad = string.rep("x", 500) return row end }`
	l := withBounds(t, ledger(1, "", ""), oldLanguage)
	l.call("fill", 1, 9000)
	l.do(pushOver(t, l.Machine, ledger(2, "", pad)))
	l.prepare(ledger(3, `order = "b"`, pad))
	l.do(Fire())
	if _, growth := l.GrowingConversion(); growth <= 0 {
		t.Errorf("got a growth of %d, want that of the last step", growth)
	}
}
