package luatest

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const shop = `
local orders, payments = state.map("orders"), service("payments")
return {
  name = "shop", version = 1,
  commands = {
    place = function(total)
      local id = total .. ctx.user() .. ctx.claims().tenant
      orders:set(id, { total = total, tenant = ctx.claims().tenant, user = ctx.user() })
      return id
    end,
    pay = function(id, total)
      local o = orders:get(id) or fail("not_found")
      assert(o.user == ctx.user() and o.tenant == ctx.claims().tenant and o.total == total)
      payments:call({ amount = o.total }, "settled", id)
    end,
  },
  internal = {
    settled = function(answer, id)
      if answer.status == 404 then fail("odd") end
      if answer.status == 200 then
        timer.at(ctx.time() + 1e9, "ship", json.decode(answer.body).n + 0)
      end
    end,
    ship = function(n) assert(n ~= 13, "unlucky") end,
  },
}`

// shopTests returns a test file for shop whose service has a body.
func shopTests(service string) string {
	return `return { services = { payments = function(call, random) ` + service + ` end },
  workload = function(random, now, recent)
    if not recent.place or random(2) == 1 then
      return { "place", random(99), user = "app:" .. random(9), claims = { tenant = random(9) } }
    end
    assert(#recent.place <= 20)
    local p = random(recent.place)
    return { "pay", p.result, p.args[1], user = p.user, claims = p.claims }
  end }`
}

func TestServicesAnswerInRandomRuns(t *testing.T) {
	for service, want := range map[string]string{
		`assert(#call.key == 32) return 200, { n = json.decode(call.body).amount + 100 }`: "",

		`return random { 402, 404, 503 }`: "", // fail is no crash
		`return nil`:                      "",
		`return 200, "{}"`: `(?s)^settled had a script error on the answer 200 of payments: error: .*` +
			`0 of 100 calls, 0 timers and \d+ answers had a script error.*` +
			`t.call\("pay".*\n +t.answer\(t.calls\("payments"\)\[1\], 200, "{}"\)$`,
		`return 200, { n = 13 }`: `(?s)^the timer of ship had a script error.*` +
			`t.answer.*t.advance\(\d+\)$`,
		`error("broken")`:      `^m_test.lua:1: broken$`,
		`return "ok"`:          `^m_test.lua:1: the answer of the service payments: got "ok", want a`,
		`return 200, tostring`: `^m_test.lua:1: the answer of the service payments: `,
	} {
		f, err := New(source("m.lua", shop), source("m_test.lua", shopTests(service)))
		if err != nil {
			t.Fatal(err)
		}
		tally, err := f.Random(100, 1)
		if want == "" && (err != nil || tally["ok"] != 100) ||
			!regexp.MustCompile(want).MatchString(fmt.Sprint(err)) {
			t.Errorf("%s: got %v, %v; want %s", service, tally, err, want)
		}
		if broken, ok := errors.AsType[*Broken](err); ok {
			wantFailed(t, f, broken.Steps)
		}
	}
}

// wantFailed checks that the statements fail as a test of the machine of f.
func wantFailed(t *testing.T, f *File, statements []string) {
	t.Helper()
	text := "return { tests = { a = function(t) " + strings.Join(statements, "\n") + " end } }"
	f, err := New(f.Machine, source("m_test.lua", text))
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Run(f.Tests[0], nil); !strings.Contains(fmt.Sprint(err), " error: ") {
		t.Errorf("%s: got %v, want a crash", text, err)
	}
}

func TestAnswersAreMeasured(t *testing.T) {
	f, err := New(source("m.lua", shop), source("m_test.lua", shopTests("return 402")))
	if err != nil {
		t.Fatal(err)
	}
	costs, _, err := f.Measure(t.Context(), 50, 1)
	if err != nil || len(costs) != 3 {
		t.Fatalf("got %d costs, %v; want those of place, pay and @answer", len(costs), err)
	}
	for _, c := range costs {
		if c.Failed > 0 || c.Steps == 0 {
			t.Errorf("got %+v", c)
		}
	}
}

func TestWrongServicesAreRefused(t *testing.T) {
	for services, want := range map[string]string{
		`1`:                        "services is a number",
		`{ payments = 200 }`:       "the service 'payments' is a number",
		`{ pay = function() end }`: `services has a field "pay"; the script declares no such service`,
	} {
		_, err := New(source("m.lua", shop), source("m_test.lua", "return {services="+services+"}"))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", services, err, want)
		}
	}
}

func TestInternalFunctionsAreUnknown(t *testing.T) {
	wantPassed(t, shop, `return { tests = { a = function(t)
  t.fails("unknown_command", "settled", { status = 200 }, 1)
  t.fails("unknown_query", "settled")
end } }`)
}

func TestHeldAnswersAreCountedAndNeedNoCommand(t *testing.T) {
	f, err := New(source("m.lua", `local hook = service("hook")
		return { name = "n", version = 1, commands = { ping = function() hook:call({}) end } }`),
		source("m_test.lua", `return { tests = {}, workload = function() return { "ping" } end,
			services = { hook = function(_, random) return random { 200, 404 } end } }`))
	if err != nil {
		t.Fatal(err)
	}
	if tally, err := f.Random(200, 1); err != nil || tally["held:refused"] == 0 {
		t.Errorf("got %v, %v; want held calls", tally, err)
	}
}
