package behaviour

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// desk returns a version of a script whose two classes have further fields.
func desk(version int, classFields, fields string) Source {
	return Source{Name: "desk.lua", Text: fmt.Appendf(nil, `---@class Loan
---@field book string
%s
---@class Patron
---@field name string
---@field loans? Loan[]
---@field holds? table<string, Loan|{ isbn: integer }>
%[1]s

---@type tidelock.Map<Patron>
local patrons = state.map("patrons", { checked = true })
---@type tidelock.Map<Patron>
local gone = state.map("gone", { checked = true })
---@type tidelock.Map<Loan>
local past = state.map("past", { of = patrons, checked = true })
local function named(p) p.name = "B" return p end
return { name = "desk", version = %d, %s
  commands = {
    put = function(k, v) patrons:set(k, v) end,
    put_all = function(all) patrons:set_all(all) end,
    put_past = function(k, v) past:of(k):set(1, v) end,
    update = function(k) patrons:set(k, named(patrons:get(k))) end,
    rename = function(a, b) patrons:rename(a, b) end,
    archive = function(k) local p = patrons:get(k) patrons:delete(k) gone:set(k, p) end,
    archive_all = function() for _, r in ipairs(patrons:range()) do gone:set(r[1], r[2]) end end,
    give_back = function(k)
      local p = patrons:get(k) past:of(k):set(2, table.remove(p.loans, 1)) patrons:set(k, p)
    end,
  },
  queries = { get = function(k) return patrons:get(k) end },
}`, classFields, version, fields)}
}

const (
	withAt   = "---@field at? integer"
	lateLoan = `{"at":1,"book":"x"}`
	patron   = `{"at":1,"holds":{"h":` + lateLoan + `},"loans":[` + lateLoan + `,{"book":"y"},` +
		lateLoan + `],"name":"A"}`
)

// afterRollback returns a machine that has gone back to a version without the field at.
func afterRollback(t *testing.T, language uint32) *living {
	l := installedIn(t, desk(1, "", ""), language)
	l.want(l.pushNewest(desk(2, withAt, "")), "{")
	l.expect(`["put","a",`+patron+`]`, "null", `["put_past","a",`+lateLoan+`]`, "null",
		`["put","top",{"at":1,"name":"A"}]`, "null", `["put","plain",{"name":"A"}]`, "null")
	l.want(rollbackOf(t, l.Machine), "{")
	return l
}

func TestWriteKeepsUndeclaredFieldsFromVersion12(t *testing.T) {
	for _, call := range []string{
		`["update","a"]`, `["put","a",` + patron + `]`, `["put_all",{"a":` + patron + `}]`,
		`["put","top",{"at":"changed","name":"C"}]`, `["put_past","a",` + lateLoan + `]`,
		`["rename","a","b"]`, `["archive","a"]`, `["archive_all"]`, `["give_back","a"]`,
	} {
		afterRollback(t, 11).expect(call, "error: desk.lua:")
		l := afterRollback(t, 12)
		l.restart()
		l.expect(call, "null")
	}
}

func TestNewUndeclaredFieldIsRefused(t *testing.T) {
	l := afterRollback(t, 12)
	for call, want := range map[string]string{
		`["put","new",` + patron + `]`:                             `must not have the key "at"`,
		`["put","plain",{"at":1,"name":"A"}]`:                      `must not have the key "at"`,
		`["put","top",{"at":1,"name":"A","nmae":1}]`:               `must not have the key "nmae"`,
		`["put","top",{"name":"A","loans":[` + lateLoan + `]}]`:    `loans[1] must not have the key "at"`,
		`["put","top",{"at":1,"name":5}]`:                          `name must be string`,
		`["put","a",{"name":"A","holds":{"h":{"at":1,"isbn":1}}}]`: `holds.h must not have the key`,
	} {
		l.expect(`["update","a"]`, "null") // a call inherits nothing from the one before
		if got := l.do(sent(t, call)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", call, got, want)
		}
	}
}

func TestPushAfterARollbackAcceptsWhatThatHasLeft(t *testing.T) {
	const converts = `convert = { patrons = function(p) p.name = p.name:lower() %s return p end },`
	for _, c := range []struct{ classFields, fields, want string }{
		{"", "", "{"},
		{withAt, "", "{"},
		{"", fmt.Sprintf(converts, ""), "{"},
		{"", `migrate = function() patrons:set("a", named(patrons:get("a"))) end,`, "{"},
		{"---@field at? string", "", "refused: rows of "},
		{"", fmt.Sprintf(converts, "p.typo = 1"), "refused: rows of 'patrons'"},
	} {
		l := afterRollback(t, 12)
		src := desk(2, c.classFields, oneWay(c.fields, "patrons.name"))
		data, err := EncodeTrial(src, NewestLanguage, "")
		got := shown1(t, l.Query(must(t, data, err))) // it leaves small conversions to the plan
		if strings.Contains(got, "misfits") != (c.want != "{" && c.fields == "") {
			t.Errorf("%v: the trial answers %s", c, got)
		}
		l.want(l.pushNewest(src), c.want)
		l.expect(`["put","top",{"at":1,"name":"z"}]`, "null", `["get","top"]`,
			`{"at":1,"name":"z"}`)
		l.finish()
		if len(l.StoppedConversions()) > 0 {
			t.Errorf("%v: the conversion has stopped", c)
		}
	}
}

func TestRowThatDoesNotFitKeepsItsFieldsWhenItIsCorrected(t *testing.T) {
	l := installedIn(t, desk(1, "", ""), 12)
	l.want(pushOver(t, l.Machine, desk(2, "", `rollback = function()
		patrons:set("a", { loans = { 5, { book = {}, due = 1 } }, name = { 1 }, tag = 1 }) end,`)), "{")
	l.want(rollbackOf(t, l.Machine), "{")
	l.expect(`["update","a"]`, "error: ",
		`["put","a",{"loans":[{"book":"x","due":1}],"name":"A","tag":1}]`, "null")
}

func TestPushThatRemovesADeclaredFieldIsRefused(t *testing.T) {
	l := installedIn(t, desk(1, withAt, ""), 12)
	l.expect(`["put","a",`+patron+`]`, "null")
	l.want(l.pushNewest(desk(2, "", "")), "refused: rows of 'patrons'")
}

func TestUpgradeWithKeptFieldsCanBeUndone(t *testing.T) {
	l := afterRollback(t, 11)
	l.upgradeTo(12)
	l.expect(`["update","a"]`, "null")
	l.want(rollbackOf(t, l.Machine), "{")
}

func TestPlanOfARollbackLeavesNoTrace(t *testing.T) {
	const mends = `rollback = function(to) patrons:set("a", { name = "to" .. to }) end,`
	l := installedIn(t, desk(3, withAt, mends), 12)
	l.expect(`["put","a",`+patron+`]`, "null")
	bare := Source{Name: "desk.lua", Text: []byte(`local m, v = state.map("m", { order = "n" }),
		state.value("v", 1) return { name = "desk", version = 2, commands = { c = function() end },
		rollback = function() m:set(1, { n = 1 }) end }`)}
	first := Earlier{Source: desk(1, "", ""), Language: 11}
	for _, c := range []struct {
		way   []Earlier
		skips bool
		want  string
	}{
		{[]Earlier{first}, false, `"by":"rollback"`},
		{[]Earlier{first}, true, `"misfit":"rows of 'patrons' that do not fit their type: 1; `},
		{[]Earlier{{Source: bare, Language: 12}, first}, false, `"hidden":{"m":1,"v":1}`},
		{[]Earlier{first, {Source: bare, Language: 12}}, false, "desk v2 does not come before desk v1"},
		{[]Earlier{{Source: raffle(1, false), Language: 12}}, false, "raffle v1 does not come before"},
	} {
		data, err := encodeRollbackPlan(c.way, c.skips)
		if got := l.do(must(t, data, err)); !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
		l.wantNoTrace(data, "")
		if l.AdmitAt(core.FeatureLevel7, data) == nil || l.Admit(data) != nil {
			t.Error("the plan is not admitted at feature level 8 alone")
		}
	}
}

func (l *living) historyOf(e Earlier) []byte {
	data, err := encodeHistory(e, scriptOf(l).Hash)
	return must(l.t, data, err)
}

func TestHistoryTakesOnlyEarlierVersionsThatFit(t *testing.T) {
	l := installedIn(t, raffle(20, false), 11)
	at := func(version int) []byte {
		return l.historyOf(Earlier{Source: raffle(version, false), Language: 9})
	}
	if l.AdmitAt(core.FeatureLevel7, at(1)) == nil || l.Admit(at(1)) != nil {
		t.Error("the command is not admitted at feature level 8 alone")
	}
	l.wantNoTrace(at(21), Refused)
	l.wantNoTrace(l.historyOf(Earlier{Source: desk(1, "", ""), Language: 12}), Refused)
	data, err := encodeHistory(Earlier{Source: raffle(1, false), Language: 9}, [sha256.Size]byte{})
	l.wantNoTrace(must(t, data, err), Outdated)
	for version := 17; version > 17-MaxPast; version-- {
		l.want(at(version), "{")
	}
	l.wantNoTrace(at(17), "{")
	l.wantNoTrace(at(18), Outdated)
	l.wantNoTrace(at(1), NoHistory)
	l.restart()
	l.want(rollbackOf(t, l.Machine), "{")
	if now, _ := l.Running(); now.Version != 17 || now.Language != 9 {
		t.Errorf("got %v in language %d, want version 17 in 9", now, now.Language)
	}
}

func TestAddedScriptHasItsRandomKeyAndLibraries(t *testing.T) {
	l := installedIn(t, raffle(2, false), 12)
	l.want(l.historyOf(Earlier{Source: raffle(1, true), Language: 12}), "{")
	l.restart()
	l.want(rollbackOf(t, l.Machine), "{")
	l.expect(`["undone"]`, "true")

	l = installedIn(t, probing(2, "", "0"), 12)
	e := Earlier{Source: probing(1, loadsProbe, "p.answer()"), Language: 12}
	l.wantNoTrace(l.historyOf(e), Refused)
	e.Libraries = installedIn(t, e.Source, 12).Libraries()
	data, err := encodeRollbackPlan([]Earlier{e}, false)
	l.wantNoTrace(must(t, data, err), "{")
	l.want(l.historyOf(e), "{")
	l.restart()
	l.want(rollbackOf(t, l.Machine), "{")
	l.expect(`["run"]`, "1")
}

func TestPlanOfARollbackNamesItsServicesAndWebhooks(t *testing.T) {
	l := installedIn(t, raffle(2, false), 12)
	e := Earlier{Language: 12, Source: Source{Name: "raffle.lua", Text: []byte(`
		local mail = service("mail")
		return { name = "raffle", version = 1, commands = { c = function() end },
		  routes = { ["POST /paid"] = { webhook = "pay", run = function() end } } }`)}}
	plan, err := encodeRollbackPlan([]Earlier{e}, false)
	for _, command := range [][]byte{must(t, plan, err), l.historyOf(e)} {
		if got := l.ServicesAfter(command); !slices.Equal(got, []string{"mail"}) {
			t.Errorf("got the services %q, want mail", got)
		}
		query, _ := TrialOfWebhooks(command)
		if got := shown1(t, l.Query(query)); !strings.Contains(got, `"webhooks":"pay"`) {
			t.Errorf("got %s, want the webhook pay", got)
		}
	}
}

// Only the trial reads a large map, and the function rollback may be skipped or leave that map out.
func TestTrialOfARollbackFindsAReplacedFieldBeforeTheFunction(t *testing.T) {
	l := installedIn(t, desk(2, withAt, "rollback = function() end,"), 12)
	l.expect(`["put","a",`+patron+`]`, "null")
	for fields, hasMisfits := range map[string]bool{"": false, "---@field since? integer": true} {
		e := Earlier{Source: desk(1, fields, ""), Language: 12}
		data, err := EncodeTrial(e.Source, e.Mark(), "")
		if got := shown1(t, l.Query(must(t, data, err))); strings.Contains(got, "misfits") != hasMisfits {
			t.Errorf("%q: the trial answers %s", fields, got)
		}
	}
}

func TestPlanOfARollbackRunsTheInvariantOnlyToCompareIt(t *testing.T) {
	const fails = "invariant = function() return false end,"
	l := installedIn(t, desk(2, "", fails), 12)
	for fields, isBroken := range map[string]bool{"": false, fails: true} {
		data, err := encodeRollbackPlan([]Earlier{{Source: desk(1, "", fields), Language: 12}}, false)
		if got := l.do(must(t, data, err)); strings.Contains(got, `"broken":true`) != isBroken {
			t.Errorf("%q: the plan answers %s", fields, got)
		}
	}
}
