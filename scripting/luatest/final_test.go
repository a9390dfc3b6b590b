package luatest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

// seller returns a script with calls and requests, and a test file with some fields.
func seller(ended, fields string) (*File, error) {
	return New(scripting.Source{Name: "s.lua", Text: fmt.Appendf(nil, `local bank = service("bank")
local last = state.value("last", 0)
return { name = "s", version = 1, commands = {
    request = function(within) bank:request({ json = 1, within = within }, "ended") end,
    call = function() bank:call(1, "ended") end },
  queries = { last = function() return last:get() end },
  internal = { ended = function(answer) last:set(answer.status) %s end } }`, ended)},
		scripting.Source{Name: "s_test.lua", Text: []byte("return { " + fields + " }")})
}

// outcomeOfTest runs the body of a test, and returns its warnings and its error.
func outcomeOfTest(ended, fields, body string) (outcome string) {
	f, err := seller(ended, fields+" tests = { x = function(t) "+body+" end }")
	if err == nil {
		f.OnWarning = func(text string) { outcome += "warning " + text }
		err = f.Run(f.Tests[0], nil)
	}
	if err != nil {
		outcome += "error " + err.Error()
	}
	return outcome
}

func TestWarningAdvisesADeadlineOnlyWithoutOne(t *testing.T) {
	for within, want := range map[string]string{
		"nil": "Give the request a deadline with within", "5000": "Let the request time out with " +
			"t.advance",
	} {
		got := outcomeOfTest("", "", `t.call("request", `+within+`) t.answer(t.calls()[1], 500)`)
		if want += ", or list 500 in final, both in [service.bank]"; !strings.Contains(got, want) {
			t.Errorf("within = %s: got %s, want %s", within, got, want)
		}
	}
}

func TestAnswerThatNoNodeGivesIsReported(t *testing.T) {
	const final = "final = { bank = { 409 } },"
	for _, c := range []struct{ fields, command, answer, want string }{
		{"", "request", "402", ""},
		{"", "request", "500", "warning s_test.lua:1: t.answer: a node does not give the status 500"},
		{"", "call", "425", "warning s_test.lua:1: t.answer: a node does not give the status 425"},
		{"", "call", "409", "error s_test.lua:1: t.answer: the status must be"},
		{"", "request", "100", "error s_test.lua:1: t.answer: the status must be"},
		{"", "call", `204, "text"`, "warning s_test.lua:1: t.answer: the script gets no body"},
		{final, "call", "409", ""},
		{final, "request", "409", ""},
		{final, "request", "429", "warning"},
		{"final = { bank = { 200 } },", "call", "200", "error s_test.lua:1: final must list"},
		{"final = { bnak = { 409 } },", "call", "200", "error s_test.lua:1: final has a field"},
	} {
		got := outcomeOfTest("", c.fields, fmt.Sprintf(
			`t.call(%q) t.answer(t.calls()[1], %s) t.equal(t.query("last"), %.3[2]s)`, c.command, c.answer))
		if !strings.HasPrefix(got, c.want) || !strings.HasPrefix(c.want, "error") &&
			strings.Contains(got, "error ") || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestTestsMeetTimeouts(t *testing.T) {
	const begin = `t.call("request", 50) local c = t.calls()[1] `
	for _, c := range []struct{ ended, body, want string }{
		{"", `t.equal(t.advance(c.deadline - t.time()), 1) t.equal(t.query("last"), 408)`, ""},
		{"", `t.advance(50) t.answer(c, 200)`, "is not pending"},
		{`fail("no")`, `t.advance(50)`, "has timed out, and is held: no"},
		{`error("bug")`, `pcall(t.advance, 50)`, "ended had a script error on the timeout of bank"},
		{`error("bug")`, ``, "ended had a script error on the timeout of bank"},
	} {
		got := outcomeOfTest(c.ended, "", begin+c.body)
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRandomTestsDrawTimeoutsAndFinalStatuses(t *testing.T) {
	const workload = `workload = function() return { "request", 3600000 } end, `
	const conflicts = `services = { bank = function() return 409 end }, `
	for _, c := range []struct{ ended, fields, want string }{
		{`assert(not answer.timeout)`, `services = { bank = function() return 200 end }`,
			"timeout of bank"},
		{`assert(answer.timeout)`, conflicts, ""},
		{`assert(answer.timeout)`, conflicts + "final = { bank = { 409 } }", "the answer 409 of bank"},
	} {
		f, err := seller(c.ended, workload+c.fields)
		if err != nil {
			t.Fatal(err)
		}
		if _, err = f.Random(40, 1); (err == nil) != (c.want == "") ||
			!strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
