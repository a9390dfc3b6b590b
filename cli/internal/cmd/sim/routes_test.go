package sim

import (
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestWorkloadSendsRequests(t *testing.T) {
	const script = `local n = state.value("n", 0) return { name = "m", version = 1, routes = {
  ["GET /n"] = function() return { body = { n:get() } } end,
  ["PUT /crash"] = function() error() end,
  ["POST /hook"] = { webhook = "w", run = function() n:set(n:get() + 1) end } } }`
	for _, c := range []struct {
		other string
		code  exit.Code
		text  string
	}{
		{"GET /n", exit.OK, "never ran: routes.PUT /crash\n"},
		{"PUT /crash", exit.Failed, `t.request("PUT /crash")`},
		{"GET /none", exit.Refused, `returned request("GET /none"): no route has this path`},
	} {
		t.Chdir(t.TempDir())
		for name, text := range map[string]string{"m.lua": script, "m_test.lua": `return {
  workload = function(r, now, recent)
    if recent["POST /hook"] and recent["POST /hook"][1].result.status < 300 and r(2) == 1 then
      return request("` + c.other + `")
    end
    return request("POST /hook", { id = "e" .. r(50) })
  end }`} {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		code, out, err := command(t.Context(), strings.Fields("--seeds 2 --no-shrink m.lua")...)
		if code != c.code || !strings.Contains(out+err, c.text) {
			t.Errorf("%s: got %v and %s%s, want %v and %s", c.other, code, out, err, c.code, c.text)
		}
	}
}
