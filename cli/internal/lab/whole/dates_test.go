package whole

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// echoScript is the format of a script, for the type of a parameter and a version.
const echoScript = `-- tidelock: check types

---@type tidelock.Map<integer>
local rows = state.map("rows", { checked = true })

---@param v %s
local function echo(v) return v end

return { name = "echo", version = %d, commands = { echo = echo }, queries = { echo = echo } }`

func TestDateFollowsTheScriptAtEveryServer(t *testing.T) {
	const date = `"1970-01-01T00:00:01.005Z"`
	withShop(t, func(t *testing.T, f *fleet, _ []string) {
		script, version := fmt.Sprintf(echoScript, "any", 1), 1
		f.CreateMachine("e", script, 3)
		c := must(client.New(client.Config{Endpoints: []string{f.api(1)}, Machine: "e", Dial: f.Dial}))
		defer c.Close()
		push := func(declared string) {
			from := sha256.Sum256([]byte(script))
			version++
			script = fmt.Sprintf(echoScript, declared, version)
			data := must(scripting.EncodePushIn(scripting.Source{Name: "e.lua", Text: []byte(script)},
				from, scripting.NewestLanguage))
			must(c.Do(t.Context(), client.Request{Data: data}))
		}
		args := "[" + date + "]"
		for name, call := range map[string]func(root string) string{
			"command": func(root string) string { return f.post(root+"/commands/echo", args) },
			"query":   func(root string) string { return f.post(root+"/queries/echo", `{"v":`+date+"}") },
			"line":    func(root string) string { return f.batch(root, `{"query":"echo","args":`+args+"}") },
			"session": func(root string) string {
				return f.batch(root, f.openSession(root), inSession(1, "echo", args))
			},
			"key": func(root string) string {
				return f.batch(root, fmt.Sprintf(`{"command":"echo","args":%s,"key":"k%d"}`, args, version))
			},
		} {
			wantEverywhere := func(want string) {
				for _, address := range []string{GatewayAddr, f.api(1), f.api(2), f.api(3), f.api(4)} {
					got := call(address + "/v1/machines/e")
					if !strings.HasPrefix(strings.TrimPrefix(got, `{"value":`), want) {
						t.Errorf("%s at %s: got %s, want %s", name, address, got, want)
					}
				}
			}
			push("string")
			f.Pass(time.Second) // a gateway's description may be 250 ms old
			wantEverywhere(date)
			push("tidelock.Time")
			wantEverywhere("1005")
		}
	})
}
