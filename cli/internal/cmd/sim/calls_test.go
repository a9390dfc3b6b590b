package sim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// TestNoFalseComfort runs scripts with a workload of some calls, or without one.
func TestNoFalseComfort(t *testing.T) {
	const put = `put = function(k) rows:add(k, 1) end`
	for _, c := range []struct {
		commands, queries, calls, flags string
		code                            exit.Code
		text                            string
	}{
		{put, "", `{"put", "a"}`, "", exit.OK, "language=13"},
		{`c = function() end`, "", "", "--language 5", exit.OK, "language=5"},
		{put, "", `{"put", "a"}`, "--language 5", exit.Failed, "--language 5 --faults none"},
		{put, "", "", "--language 14", exit.Usage, "--language must be from 5 to 13, got 14"},
		{put, `now = function() return ctx.now() end`, "", "", exit.OK, "0 failed"},
		{put, `q = function(k) return k .. "" end`, "", "", exit.OK, "warning: with generated arguments"},
		{put, "", `{"put", "a"}, {"put", {}}`, "", exit.Failed, `t.call("put", {}): error: m.lua:2:`},
		{`c = function(v) error(json.encode(v)) end`, "", `{"c", json.object()}`, "", exit.Failed,
			`t.call("c", json.object()): error: m.lua:2: {}`},
		{put, "", `{"put", "a"}, {"pit"}`, "", exit.Failed, "unknown_command"},
		{put, `q = function() return #5 end`, "", "", exit.Failed, `t.query("q"): error: m.lua:3:`},
		{put, `q = function(k) return #5 end`, "", "", exit.Failed, "calls of q had a script error"},
		{put, `q = function(k) return #5 end`, "", "", exit.Failed, "on, but q was not tested"},
		{put + `, arm = function() timer.at(0, "put") end`, "", `{"arm"}`, "", exit.Failed,
			"the timer of put had a script error: error: m.lua:2:"},
		{put + `, arm = function() timer.at(ctx.time() + 30 * 864e5, "put") end`, "", `{"arm"}`, "",
			exit.Failed, "later, the timer of put had a script error: error: m.lua:2:"},
		{`c = function() local t = {1, 2, 3, x = 1} t[2] = nil return t end`, "", "", "--language 6",
			exit.Failed, "a table has lost keys"},
		{`c = function() fail("no") end`, "", "", "", exit.Failed, "no command succeeded"},
		{`c = function() fail("no") end`, "", "", "", exit.Failed, "but the script was not tested"},
		{`guarded = function() end`, "", `{"guarded"}`, "", exit.Failed, " forbidden, such as"},
		{`guarded = function() end`, "", `{"guarded", user = "ann"}, {"guarded", user = "bo"}`, "",
			exit.OK, " forbidden"},
	} {
		path := filepath.Join(t.TempDir(), "m")
		files := map[string]string{path + ".lua": `local rows = state.map("rows")
return { name = "m", version = 1, commands = { ` + c.commands + ` },
  queries = { ` + c.queries + ` }, allow = function(user, name)
    return name ~= "guarded" or user == "ann" end }`}
		if c.flags == "--language 5" { // which has no allow
			text, _, _ := strings.Cut(files[path+".lua"], "allow")
			files[path+".lua"] = text + "}"
		}
		if c.calls != "" {
			files[path+"_test.lua"] = "return { workload = function(r) return r {" + c.calls + "} end }"
		}
		for name, text := range files {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		words := strings.Fields("--seeds 1 --nodes 1 --faults none --no-shrink " + c.flags)
		code, out, err := command(t.Context(), append(words, path+".lua")...)
		if code != c.code || !strings.Contains(out+err, c.text) {
			t.Errorf("%+v: got %d %s%s", c, code, out, err)
		}
	}
}

// TestServicesAnswer runs a script that crashes if it gets a certain answer, which needs a result
// that the workload has got, or if a query has no claims.
func TestServicesAnswer(t *testing.T) {
	const machine = `local rows, payments = state.map("rows"), service("payments")
return { name = "m", version = 1, queries = { me = function() return ctx.claims().tenant end },
  commands = {
    place = function() rows:set(ctx.index(), true) return ctx.index() end,
    pay = function(id) assert(rows:get(id)) payments:call({ id = id }, "settled") end },
  internal = { settled = function(answer) assert(answer.body ~= "odd", "found") end } }`
	for _, c := range []struct {
		service, flags string
		code           exit.Code
		text           string
	}{
		{`return random { 200, 200, 503 }, call.key`, "", exit.OK, "0 failed"},
		{`return 200, "odd"`, "--faults none", exit.Failed, "settled had a script error on the answer " +
			"200"},
		{`error("broken")`, "--faults none", exit.Refused, "m_test.lua:1: broken"},
	} {
		path := filepath.Join(t.TempDir(), "m")
		tests := `return { services = { payments = function(call, random) ` + c.service + ` end },
  workload = function(random, now, recent)
    local id = recent.place and random(recent.place).result
    return { id and "pay" or "place", id, user = "app:ann", claims = { tenant = 1 } }
  end }`
		for name, text := range map[string]string{path + ".lua": machine, path + "_test.lua": tests} {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		words := strings.Fields("--seeds 1 --nodes 3 --no-shrink " + c.flags)
		code, out, err := command(t.Context(), append(words, path+".lua")...)
		if code != c.code || !strings.Contains(out+err, c.text) {
			t.Errorf("%+v: got %d %s%s", c, code, out, err)
		}
	}
}

// TestCallsTimeOutAndFollowFinal runs a script whose command crashes unless it gets one status.
func TestCallsTimeOutAndFollowFinal(t *testing.T) {
	for _, c := range []struct {
		within, status, final, text string
	}{
		{"200", "200", "", "settled had a script error on the timeout of payments"},
		{"36e5", "200", "", "settled had a script error on the timeout of payments"},
		{"nil", "409", "409", "settled had a script error on the answer 409"},
		{"nil", "409", "", "0 failed"},
	} {
		path := filepath.Join(t.TempDir(), "m")
		for name, text := range map[string]string{
			path + ".lua": `local payments = service("payments")
return { name = "m", version = 1, internal = { settled = function(a) assert(a.status == 200) end },
  commands = { pay = function() payments:request({ within = ` + c.within + ` }, "settled") end } }`,
			path + "_test.lua": `return { services = { payments = function() return ` + c.status + ` end },
  final = { payments = { ` + c.final + ` } }, workload = function() return { "pay" } end }`,
		} {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		words := strings.Fields("--seeds 1 --nodes 1 --faults none --no-shrink")
		_, out, err := command(t.Context(), append(words, path+".lua")...)
		if !strings.Contains(out, c.text) {
			t.Errorf("%+v: got %s%s", c, out, err)
		}
	}
}
