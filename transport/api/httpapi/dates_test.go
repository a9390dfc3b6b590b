package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

// echoOf returns a script whose command and query echo return their second argument.
func echoOf(declared string) scripting.Source {
	return scripting.Source{Name: "echo.lua", Text: []byte(`
---@alias When tidelock.Time

---@class Base
---@field at When

---@class Visit: Base
---@field note? string
---@field next? Visit
---@field event? Event

---@alias Event { k: "a", v: tidelock.Time }|{ k: "b", v: string }

---@param v ` + declared + `
local function echo(other, v) return v end

return { name = "echo", version = 1, commands = { echo = echo }, queries = { echo = echo } }`)}
}

func TestDateIsATimeOnlyWhereOneIsEnforced(t *testing.T) {
	dated := strings.NewReplacer("$", `"1970-01-01T00:00:01.005Z"`).Replace
	for _, c := range []struct{ declared, sent, want string }{
		{"tidelock.Time", "$", "1005"},
		{"tidelock.Time?", `"1969-12-31T23:59:59.999Z"`, "-1"},
		{"tidelock.Time", `"+275760-09-13T00:00:00.000Z"`, "8640000000000000"},
		{"tidelock.Time", `"-271821-04-20T00:00:00.000Z"`, "-8640000000000000"},
		{"When[]", "[$,7,$]", "[1005,7,1005]"},
		{"[string, When]", "[$,$]", "[$,1005]"},
		{"table<string, When>", "{$:$}", "{$:1005}"},
		{"Visit", `{"at":$,"next":{"at":$,"note":$}}`, `{"at":1005,"next":{"at":1005,"note":$}}`},
		{"Event[]", `[{"k":"a","v":$},{"k":"b","v":$}]`, `[{"k":"a","v":1005},{"k":"b","v":$}]`},
		{`When|"never"`, "$", "1005"},
		{"When|string", "$", "$"},
		{"Visit|table", `{"at":$}`, `{"at":$}`},
		{"string", "$", "$"},
		{"any", "[$]", "[$]"},
	} {
		withHost(t, "", func(h hosted) {
			want := dated(`"value":` + c.want + ",")
			h.Create("e", echoOf(c.declared))
			for _, args := range []string{dated("[$," + c.sent + "]"), dated(`{"v":` + c.sent + "}")} {
				h.expect("POST e/commands/echo "+args, 200, want)
				h.expect("POST e/queries/echo "+args, 200, want)
				h.expect(`POST e/batch {"command":"echo","args":`+args+"}", 200, want)
				h.expect(`POST e/batch {"query":"echo","args":`+args+"}", 200, want)
			}
		})
	}
}

func TestOtherTextIsNoTime(t *testing.T) {
	withHost(t, "", func(h hosted) {
		h.Create("e", echoOf("tidelock.Time"))
		for _, text := range []string{"2027-02-30T00:00:00.000Z", "2027-01-02", "2027-01-02T00:00:00Z"} {
			h.expect(`POST e/queries/echo {"v":"`+text+`"}`, 400, "v must be tidelock.Time")
		}
	})
}

func TestFollowedQueryTakesADate(t *testing.T) {
	withHost(t, "", func(h hosted) {
		h.Create("e", echoOf("tidelock.Time"))
		const date = "1970-01-01T00:00:01.005Z"
		h.line(h.stream("e/queries/echo?follow&v="+date), "1005")
		for _, more := range []string{"", `,"machine":"e"`} {
			next := batcher{h.t, h.client, "http://node/v1/machines/e"}.start("/streams",
				`{"follow":"echo","args":{"v":"`+date+`"}`+more+"}")
			if got := next().String(); !strings.Contains(got, "1005") {
				h.t.Errorf("got %s, want 1005", got)
			}
		}
	})
}
