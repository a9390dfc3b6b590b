package call

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func TestCall(t *testing.T) {
	conflict := &core.Failure{Code: "conflict", Message: "value has changed"}
	for _, c := range []struct {
		name  string
		words []string
		value any
		err   error
		call  string
		want  connecttest.Outcome
	}{
		{"literals", []string{"call", "cas", "x", "-1", `{"a":[true,null,"1"]}`}, nil, nil,
			`cas ["x",-1,{"a":[true,null,"1"]}]`, connecttest.Outcome{Out: "OK leader=1 index=1\n"}},
		{"table returned", []string{"call", "pop", "--output", "json"}, []any{"a", 2}, nil, `pop []`,
			connecttest.Outcome{Out: `{"value":["a",2],"leader":"node1","index":1}` + "\n"}},
		{"nothing returned as json", []string{"call", "pop", "--output", "json"}, nil, nil, `pop []`,
			connecttest.Outcome{Out: `{"value":null,"leader":"node1","index":1}` + "\n"}},
		{"failure", []string{"call", "cas", "x"}, nil, conflict, `cas ["x"]`, connecttest.Outcome{
			Code: exit.Failed,
			Out:  `{"error":"conflict","message":"value has changed"}` + "\n"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := &connecttest.Cluster{
				Answer: func(string) (any, error) { return c.value, c.err },
			}
			if got := cluster.Run(t, New, "", c.words...); got != c.want {
				t.Errorf("got  %+v\nwant %+v", got, c.want)
			}
			if c.call != "" && (len(cluster.Calls) != 1 || cluster.Calls[0] != c.call) {
				t.Errorf("got calls %q, want %s", cluster.Calls, c.call)
			}
		})
	}
}

func TestArgumentThatCannotBeEncodedIsUsage(t *testing.T) {
	var cluster connecttest.Cluster
	got := cluster.Run(t, New, "", "call", "f", "9007199254740993")
	if got.Code != exit.Usage || !strings.Contains(got.Out, "argument 1 of f") {
		t.Errorf("got %+v", got)
	}
	if len(cluster.Calls) != 1 || cluster.Calls[0] != "query @describe []" {
		t.Errorf("got calls %q", cluster.Calls)
	}
}

func TestRefusedWordsAreReadByTheirTypes(t *testing.T) {
	const script = `local commands, queries = {}, {}
---@param account string
---@param amount string
---@param times integer
function commands.pay(account, amount, times)
  if type(account) ~= "string" or type(times) ~= "number" then fail("bad_arguments", "no") end
  return account .. " pays " .. amount .. " " .. times
end
---@param id string
function queries.kind(id) return type(id) end
return { name = "till", version = 1, commands = commands, queries = queries }`
	const unchecked = "-- tidelock: unchecked arguments"
	for _, c := range []struct{ directive, line, want string }{
		{"", "call pay 1200 10.50 2", "1200 pays 10.50 2"},
		{"", "call pay 9007199254740993 true 2", "9007199254740993 pays true 2"},
		{"", "call pay ann 10.50 2", "ann pays 10.50 2"},
		{unchecked, "call pay 1200 10.50 2", "1200 pays 10.50 2"},
		{unchecked, "call pay ann 10.50 2", "ann pays 10.5 2"}, // not refused
		{"", "call pay 1200 10.50 twice", "bad_arguments"},
		{unchecked, "query kind 7", "number"},
		{"", "query kind 7", "string"},
	} {
		src := scripting.Source{Name: "till.lua", Text: []byte(c.directive + "\n" + script)}
		cluster := connecttest.Running(t, src)
		command, words := New, strings.Fields(c.line)
		if words[0] == "query" {
			command = NewQuery
		}
		if got := cluster.Run(t, command, "", words...); !strings.Contains(got.Out, c.want) {
			t.Errorf("%s: got %+v, want %s", c.line, got, c.want)
		}
	}
}

func TestWrongKindOfCallNamesTheRightCommand(t *testing.T) {
	src := scripting.Source{Name: "till.lua", Text: []byte(`return { name = "till", version = 1,
  commands = { pay = function() end }, queries = { total = function() return 1 end } }`)}
	for line, want := range map[string]string{
		"call total": "total is a query; use tidelock query total\n",
		"query pay":  "pay is a command; use tidelock call pay\n",
		"call none":  "",
		"query none": "",
	} {
		command, words := New, strings.Fields(line)
		if words[0] == "query" {
			command = NewQuery
		}
		got := connecttest.Running(t, src).Run(t, command, "", words...)
		if got.Err != want || got.Code != exit.Failed || !strings.Contains(got.Out, `"unknown_`) {
			t.Errorf("%s: got %+v, want the failure and %q", line, got, want)
		}
	}
}

func TestQuery(t *testing.T) {
	answer := []any{map[string]any{"key": "a", "value": 1}}
	cluster := &connecttest.Cluster{Value: answer}
	got := cluster.Run(t, NewQuery, "", "query", "range", "a", "m", "10", "--read=stale")
	if want := (connecttest.Outcome{Out: `[{"key":"a","value":1}]` + "\n"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if len(cluster.Calls) != 1 || cluster.Calls[0] != `stale query range ["a","m",10]` {
		t.Errorf("got calls %q", cluster.Calls)
	}
}

func TestIntegerKeyBesideItsStringIsRefused(t *testing.T) {
	cluster := connecttest.Running(t, scripting.Default())
	for _, c := range []struct{ line, want string }{ // want is empty for a refusal
		{"call incr 42", "1 "}, {`call put "42" 7`, "OK"}, {"call incr 43", "1 "},
		{"call incr 42", ""}, {"call cas 42 1 6", ""},
		{`call incr "42"`, "8 "}, {"call incr 42.0", "2 "},
	} {
		got := cluster.Run(t, New, "", strings.Fields(c.line)...)
		if strings.Contains(got.Out, "or 42.0 for the integer") != (c.want == "") ||
			!strings.HasPrefix(got.Out, c.want) {
			t.Errorf("%s: got %+v, want %q", c.line, got, c.want)
		}
	}
}
