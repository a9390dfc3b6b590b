package luatest_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

const hooksScript = `local n, routes = state.value("n", 0), {}
routes["GET /n"] = function(r)
  return { body = n:get() .. r.query, headers = { a = { "b", "c" } } }
end
routes["PUT /unused"] = function() end
routes["PUT /crash"] = function() error("broken") end
routes["POST /hook"] = { webhook = "w", headers = { "x-a" }, run = function(r)
  n:set(n:get() + (json.decode(r.body).n or fail("not_found")))
  return { body = r.headers }
end }
return { name = "hooks", version = 1, routes = routes }`

func hooksFile(t *testing.T, fields string) *luatest.File {
	f, err := luatest.New(scripting.Source{Name: "h.lua", Text: []byte(hooksScript)},
		scripting.Source{Name: "h_test.lua", Text: []byte("return {" + fields + "}")})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestRequestGetsTheResponseOfANode(t *testing.T) {
	f := hooksFile(t, `tests = { a = function(t)
	  t.equal(t.request("POST /hook", { body = "{}", id = "e" }).status, 404)
	  local o = { body = { n = 2 }, id = "e", headers = { ["X-A"] = "1", other = "2" } }
	  t.equal(t.request("POST /hook", o).body, '{"content-type":"application/json","x-a":"1"}')
	  t.restore()
	  t.check(t.request("POST /hook", o).repeated)
	  local r = t.request("GET /n?q")
	  t.equal({ r.status, r.body, r.headers.a }, { 200, "2q", { "b", "c" } })
	  t.equal(t.request("GET /none").status, 404)
	  local large = '{"n":1}' .. string.rep(" ", 65536)
	  t.equal(t.request("PUT /crash", { body = large }).status, 413)
	  t.equal(t.request("POST /hook", { body = large, id = "f" }).status, 200)
	  t.equal(t.request("PUT /n").headers.allow, "GET, HEAD")
	end }`)
	if err := f.Run(f.Tests[0], nil); err != nil {
		t.Error(err)
	}
	want := []string{"routes.PUT /crash", "routes.PUT /unused"}
	if got := f.Reach.NotRun(); !slices.Equal(got, want) {
		t.Errorf("got %q as never run, want %q", got, want)
	}
}

func TestBadRequestFailsTheTest(t *testing.T) {
	for args, want := range map[string]string{
		`"PUT /crash"`:            "broken",
		`"/n"`:                    "want a method and a path",
		`"POST /hook"`:            "needs an id",
		`"GET /n", { id = "e" }`:  "has no webhook",
		`"GET /n", { json = {} }`: `the option "json"`,
	} {
		f := hooksFile(t, "tests = { a = function(t) t.request("+args+") end }")
		if err := f.Run(f.Tests[0], nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}

func TestWorkloadReturnsRequests(t *testing.T) {
	f := hooksFile(t, `workload = function() return request("POST /hook", { id = "e" }) end`)
	w, err := f.Workload(rand.NewPCG(1, 1))
	if err != nil {
		t.Fatal(err)
	}
	c, err := w.Next(0)
	if want := `t.request("POST /hook", {id = "e"})`; err != nil || c.String() != want {
		t.Errorf("got %s and %v, want %s", c, err, want)
	}
}
