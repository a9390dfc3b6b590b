package call

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestDescribesTheScript(t *testing.T) {
	c := connecttest.Running(t, scripting.Source{Name: "m.lua", Text: []byte(
		"return { name = 'm', version = 2, commands = {\n" +
			"-- Adds\x1b. More.\n---@param n integer how much\nadd = function(n) end,\n" +
			"---@alias Id integer\n---@param id Id\nget = function(id) end } }")})
	for line, want := range map[string]string{
		"": "m version 2\n\nCommands:\n  add(n: integer)\n      Adds\\u001b.\n" +
			"  get(id: Id)\n\nTypes:\n  Id = integer\n",
		"add": "command add(n: integer), at m.lua:4\nAdds\\u001b. More.\n" +
			"  n  integer  how much\n",
		"ad":            "the nearest name is add",
		"--output json": `"parameters":[{"name":"n","type":"integer","doc":"how much"}]`,
	} {
		got := c.Run(t, describe.New, "", strings.Fields("describe "+line)...)
		if !strings.Contains(got.Out, want) {
			t.Errorf("%s: got %+v, want %s", line, got, want)
		}
	}
}
