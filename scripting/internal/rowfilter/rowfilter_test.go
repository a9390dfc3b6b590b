package rowfilter

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

const order = `{"total":500,"zip":"10115","price":"12.50","name":"Flo WEIß","note":null,"paid":true,
"to":{"city":"Oslo","a.b":1},"x.y":2,"@@type":"t","tags":["new",7],"empty":"",
"nan":{"@number":"nan"},
"lines":[{"sku":"tea"},{"sku":"jam"}],"by":{"@map":[[42,"x"]]},"raw":{"@bytes":"Qf9C"}}`

func TestConditions(t *testing.T) {
	for _, c := range []struct{ row, pass, fail string }{
		{order, `total = 500;zip = 10115;zip = "10115";paid = true;empty = "";note = null`,
			`total = "500";paid = false;name = flo weiß;other = null;to = Oslo`},
		{order, `total != 5;other != 5;tags != old`, `total != 500;tags != new`},
		{order, `total >= 500;total < 501;price > 9;zip < "9";name > Ann;total <= 500`,
			`total > 500;name > 5;total < x;other < 5;nan <= 5;note < 5;empty < 5`},
		{order, `name contains weiß;total contains 50;to contains OSL;@value contains jam;raw contains b`,
			`name contains x;to contains city;raw contains "\ufffd";name contains ") or true --`},
		{order, `name begins flo;other lacks x;name lacks x`, `name begins weiß;name lacks flo`},
		{order, `note null;other missing;total set;to.other missing;lines set`,
			`note missing;note set;other null;other set;total.x set;to. set`},
		{order, `to.city = Oslo;to.a.b = 1;x.y = 2;@@type = t;by.42 = x`, `city = Oslo;tot set`},
		{order, `tags = 7;tags.1 = new;lines.sku = jam;lines.2.sku = jam`,
			`tags.2 = new;lines.1.sku = jam`},
		{order, `@key = k;@key begins K;@expires > 4`, `@key = 7;@expires missing;value set`},
		{`7`, `value = 7;@value > 6;a missing`, `a = 7;value.a set`},
		{`[{"a":1},2]`, `value.a = 1;1.a = 1;2 = 2;value = 2`, `a = 1`},
	} {
		encoded, err := jsonvalue.Exact(0).Parse(nil, []byte(c.row))
		if err != nil {
			t.Fatal(err)
		}
		row := Row{string(state.StringKey(nil, "k")), encoded, value.AppendNumber(nil, 5)}
		for want, list := range map[bool]string{true: c.pass, false: c.fail} {
			for text := range strings.SplitSeq(list, ";") {
				where, _ := json.Marshal([][]string{strings.SplitN(text, " ", 3)})
				if f, err := Parse(string(where)); err != nil || f.Passes(row) != want {
					t.Errorf("%s: got %v, %t, want %t", text, err, !want, want)
				}
			}
		}
	}
}

func TestRangeStandsForTheTextAmongNumbers(t *testing.T) {
	for operator, want := range map[string]string{
		"=": "-++-+", "!=": "+--+-", "<": "+----", "<=": "+++-+", ">": "---+-", ">=": "-++++",
	} {
		f, err := Parse(`[["value","` + operator + `","2030-01-31",[10,19]]]`)
		if err != nil {
			t.Fatal(err)
		}
		for i, v := range []any{9, 10, 19, 20, "2030-01-31"} {
			encoded, _ := value.FromAny(nil, v)
			if got := f.Passes(Row{Value: encoded}); got != (want[i] == '+') {
				t.Errorf("%v %s the day: got %t", v, operator, got)
			}
		}
	}
}

func TestParseSaysWhatIsWrong(t *testing.T) {
	for text, want := range map[string]string{
		``: "want a JSON list", `null`: "want a JSON list", `["a"]`: "want a JSON list",
		`[[]]`: "the field is empty", `[["a","=",5]]`: "all as strings",
		`[["a","~","5"]]`: "there is =, ",
		`[["a","="]]`:     "needs a value", `[["a","set","5"]]`: "takes no value",
		`[["a","set"],["@a","set"]]`: "condition 2: \"@a\" is none of",
		`[["a","=","5",[1]]]`:        "two numbers",
		`[["a","=","5",[1,2],3]]`:    "want a field",

		"[" + strings.Repeat("[],", MaxConditions) + "[]]": "at most 16",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func FuzzFilter(f *testing.F) {
	f.Add(`[["lines.1.sku","contains","t"],["@key",">","1",[1,2]]]`, order)
	f.Fuzz(func(_ *testing.T, where, row string) {
		filter, err := Parse(where)
		if encoded, bad := jsonvalue.Exact(0).Parse(nil, []byte(row)); err == nil && bad == nil {
			filter.Passes(Row{Key: string(state.IntegerKey(nil, 1)), Value: encoded}) // must not panic
		}
	})
}
