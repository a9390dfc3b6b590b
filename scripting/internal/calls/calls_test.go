package calls

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
)

// call encodes a call whose arguments are strings.
func call(name string, args ...string) string {
	data := value.AppendString(value.AppendArray(nil, 1+len(args)), name)
	for _, a := range args {
		data = value.AppendString(data, a)
	}
	return string(data)
}

func TestFunctionsOfRequests(t *testing.T) {
	put, named := call("put"), string(byname.Call{Function: "put"}.Append(nil))
	longPattern := "POST /" + strings.Repeat("x", 250)
	mixed := string(batch.Batch{Items: []batch.Item{
		{Kind: batch.Check, Data: []byte(call("version"))}, {Kind: batch.Want, Data: []byte(put)},
		{Kind: batch.Blocking, Data: []byte(put), Scope: 3}, {Kind: batch.Command, Data: []byte(named)},
	}}.Append(nil))
	for _, c := range []struct {
		request string
		isQuery bool
		want    string // a query ends in a question mark
	}{
		{put, false, "[put]"},
		{put, true, "[put?]"},
		{call("put", make([]string, 20)...), false, "[put]"},
		{named, true, "[put?]"},
		{call("@wait", named), false, "[put]"},
		{"\xdc\x00\x02" + call("@wait", put)[1:], false, "[put]"},
		{call("@wait", put), true, "[]"},
		{call("@wait"), false, "[]"},
		{call("@wait", call("@wait", put)), false, "[@wait]"},
		{call("@poll", put), true, "[put]"},
		{call("@follow", named), true, "[put?]"},
		{call("@follow", put), false, "[]"},
		{call("@route", longPattern), false, "[" + longPattern + "]"},
		{mixed, false, "[version? put @named]"},
		{mixed + "\x00", false, "[]"},
		{call("@fire"), false, "[]"},
	} {
		var functions []string
		for f := range Functions([]byte(c.request), c.isQuery) {
			functions = append(functions, string(f.Name)+map[bool]string{true: "?"}[f.IsQuery])
		}
		if got := fmt.Sprint(functions); got != c.want {
			t.Errorf("%q: got %s, want %s", c.request, got, c.want)
		}
	}
}
