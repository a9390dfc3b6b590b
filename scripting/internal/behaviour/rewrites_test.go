package behaviour

import (
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

func TestRewriteCoversTheWorkOfASkippedVersion(t *testing.T) {
	const (
		cents   = `if not o.unit then o.total, o.unit = o.total * 100, "cent" end `
		counted = `total:set(rows:len()) `
	)
	convert := func(body string) string {
		return `convert = { rows = function(o) ` + body + ` return o end }`
	}
	migrate := func(body string) string { return `migrate = function(from) ` + body + ` end` }
	type version struct{ locals, function string }
	rewriteOf := func(v version) Rewrite {
		m, err := New(Source{Name: "app.lua", Text: []byte(`local rows, total = state.map("rows"), ` +
			`state.value("total", 0) ` + v.locals + ` return { name = "app", version = 1, ` +
			`commands = { c = function() end }, ` + v.function + ` }`)}, Config{Language: NewestLanguage})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		return m.Rewrites()[0]
	}
	toCents, count := version{"", convert(cents)}, version{"", migrate(counted)}
	helper := version{`local function fix(o) ` + cents + ` end`, convert(`fix(o)`)}
	table := version{`local steps = {}`, migrate(`steps[from]()`)}
	for _, c := range []struct {
		skipped, next version
		want          string
	}{
		{toCents, toCents, "yes"},
		{toCents, version{"", convert(cents + `o.currency = "EUR"`)}, "yes"},
		{toCents, version{"", convert(`o.currency = "EUR"`)}, "no"},
		{toCents, version{"", convert(`o.total = math.floor(o.total)`)}, "maybe"},
		{toCents, count, "no"},
		{helper, helper, "yes"},
		{helper, version{`local function fix(o) o.total = 0 end`, helper.function}, "maybe"},
		{table, table, "maybe"},
		{count, count, "yes"},
		{count, version{"", migrate(`total:set(0)`)}, "no"},
		{count, version{"", migrate(`if from < 20 then total:set(0) end`)}, "yes"},
		{count, version{"", migrate(`if from > 10 then return end total:set(0)`)}, "yes"},
		{count, version{"", migrate(`if 20 > from then total:set(0) end`)}, "yes"},
		{count, version{"", migrate(`if from == 10 then total:set(0) end`)}, "yes"},
		{count, version{`local V = 20`, migrate(`if from < V then total:set(0) end`)}, "yes"},
		{count, version{"", migrate(`if from <= 20 then total:set(0) end`)}, "no"},
		{count, version{"", migrate(`if from < 30 then total:set(0) end`)}, "no"},
		{count, version{"", migrate(`if from < 10 then total:set(0) end`)}, "no"},
		{count, version{"", migrate(`for v = from, 30 do total:set(v) end`)}, "maybe"},
	} {
		got := "maybe"
		if covers, isKnown := rewriteOf(c.next).Covers(rewriteOf(c.skipped), 10, 10, 20); isKnown {
			got = map[bool]string{true: "yes", false: "no"}[covers]
		}
		if got != c.want {
			t.Errorf("%v covers %v: got %s, want %s", c.next, c.skipped, got, c.want)
		}
	}
}
