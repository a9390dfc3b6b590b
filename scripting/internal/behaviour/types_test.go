package behaviour

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

const annotatedScript = `-- Sells things.
local stock = state.map("stock")
return { name = "shop", version = 1,
  commands = {
    --- Sells an item.
    ---@param item string what to sell
    ---@param count? integer
    ---@param size? "s"|"l" of the box (default 's')
    ---@return integer # the count
    sell = function(item, count, size)
      if size then
        count = count or 7
      end
      count = count or 1
      return count
    end,
  },
  queries = {
    ---@param id integer
    get = function(id) return stock:get(id) end,
  },
}
`

func annotatedMachine(t *testing.T, text string, language uint32) *Machine {
	t.Helper()
	m, err := New(Source{Name: "shop.lua", Text: []byte(text)}, Config{Language: language})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m
}

func TestDescribeReadsComments(t *testing.T) {
	for _, newline := range []string{"\n", "\r\n", "\r"} {
		for _, language := range []uint32{OldestLanguage, NewestLanguage} {
			text := strings.ReplaceAll(annotatedScript+TypesDirective+"\n", "\n", newline)
			d := annotatedMachine(t, text, language).Describe()
			f := d.Functions[0]
			got := fmt.Sprintln(d.ChecksTypes, d.Doc, f.Doc, f.Signature(), f.Annotation(2).Doc, f.Result)
			want := `true Sells things. Sells an item. sell(item: string, count: integer? = 1, ` +
				`size: "s"|"l"|nil = "s") of the box {integer  the count}` + "\n"
			if got != want {
				t.Errorf("%q, language %d: got %s, want %s", newline, language, got, want)
			}
		}
	}
}

func TestTypesAreCheckedOnRequestAndNeverByApplyInVersion12(t *testing.T) {
	plain := annotatedMachine(t, annotatedScript, 12)
	checked := annotatedMachine(t, annotatedScript+TypesDirective, 12)
	for want, args := range map[string][]any{
		"<nil>":                           {"tea"},
		"item is missing; usage: sell(":   {},
		`count must be integer?, got "2"`: {"tea", "2"},
		"got 4 arguments, want at most 3": {"tea", 1, "s", 1},
	} {
		data, _ := EncodeCall("sell", args...)
		if got := fmt.Sprint(checked.Admit(data)); !strings.Contains(got, want) {
			t.Errorf("%v: got %s, want %s", args, got, want)
		}
		if f := plain.Admit(data); f != nil {
			t.Errorf("%v without the directive: %v", args, f)
		}
		a, _ := plain.Apply(nil, []core.Entry{{Data: data}})
		b, _ := checked.Apply(nil, []core.Entry{{Data: data}})
		if !reflect.DeepEqual(a, b) || spentBy(plain) != spentBy(checked) {
			t.Errorf("%v: applied as %v, without the directive as %v", args, b, a)
		}
	}
	data, _ := EncodeCall("get", "x")
	for _, m := range []*Machine{plain, checked} {
		v, _ := m.View()
		defer v.Release()
		for _, r := range []core.Result{m.Query(data), v.Query(data)} {
			if (r.Failure != nil) != (m == checked) {
				t.Errorf("query, checked %v: got %v", m == checked, r.Failure)
			}
		}
	}
}

func TestCheckWarnsOfIgnoredAnnotationsInVersion12(t *testing.T) {
	text := strings.NewReplacer("item string", "itme string", "id integer", "id int").
		Replace(annotatedScript)
	if found := CheckIn(Source{Name: "a.lua", Text: []byte(text)}, 12); len(found) != 0 {
		t.Errorf("without the directive: %v", found)
	}
	got := fmt.Sprint(CheckIn(Source{Name: "a.lua", Text: []byte(text + TypesDirective)}, 12))
	if !strings.Contains(got, "a.lua:6: the annotation is ignored: sell has no parameter") ||
		!strings.Contains(got, "a.lua:19: the annotation is ignored: unknown type int") {
		t.Error(got)
	}
}

func TestNamedTypesRefuseNoCallInVersion12(t *testing.T) {
	text := strings.NewReplacer("item string", "item Item", "integer # the count", "Item",
		"id integer", "id 1|2").Replace(annotatedScript) + "---@alias Item string\n" + TypesDirective
	m := annotatedMachine(t, text, 12)
	command, _ := EncodeCall("sell", 5)
	query, _ := EncodeCall("get", "x")
	if a, b := m.Admit(command), m.Query(query).Failure; a != nil || b != nil {
		t.Errorf("got %v and %v", a, b)
	}
	found := CheckIn(Source{Name: "a.lua", Text: []byte(text)}, 12)
	if len(found) != 2 || !strings.HasPrefix(found[0].Error(), "a.lua:6: nodes do not check item,") ||
		!strings.HasPrefix(found[1].Error(), "a.lua:19: nodes do not check id,") {
		t.Errorf("got the warnings %v", found)
	}
}
