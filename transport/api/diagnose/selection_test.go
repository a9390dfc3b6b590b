package diagnose

import (
	"cmp"
	"net/url"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestNamesCompareInNaturalOrder(t *testing.T) {
	names := strings.Fields("a a-1 a-02 a-2 a-2b a-10 a-99999999999999999999 a-b a0 a1b2 a1b10 a_ b")
	for i, a := range names {
		for k, b := range names {
			if got, want := CompareNames(a, b), cmp.Compare(i, k); got != want {
				t.Errorf("%s and %s: got %d, want %d", a, b, got, want)
			}
		}
	}
}

func TestScriptIDIsReadFromAStatus(t *testing.T) {
	for text, want := range map[string]ScriptID{
		"kv v4 sha256:543df98c1803": {"kv", 4, "543df98c1803"},
		"my v2 v12 sha256:ab":       {"my v2", 12, "ab"},
		"no script yet":             {}, "counter v1": {}, "a vx sha256:ab": {}, "": {},
	} {
		if got := ParseScriptID(text); got != want {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}

func selectionOf(t *testing.T, query string) (Selection, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		t.Fatal(err)
	}
	return ParseSelection(values.Get)
}

func TestSelectionFiltersSortsAndLimits(t *testing.T) {
	on := func(ids ...core.NodeID) []core.NodeID { return ids }
	all := []Listed{
		{"t-10", "ready", true, on(1, 2), 2, ScriptID{"shop", 10, "aa11"}, 30},
		{"t-9", "moving", false, on(2, 3), 3, ScriptID{"shop", 9, "bb22"}, 10},
		{"a", "creating", false, on(3), 0, ScriptID{}, 0},
		{"default", "ready", false, on(1, 2, 3), 1, ScriptID{"kv", 4, "cc33"}, 10},
	}
	for query, want := range map[string]string{
		"": "default a t-10 t-9", "reverse=true": "t-9 t-10 a default", "sort=name": "default a t-9 t-10",
		"name=t-*": "t-10 t-9", "name=t-1": "", "name=default": "default",
		"state=degraded,creating": "a t-10", "state=ready": "default t-10",
		"node=1": "default t-10", "script=shop&node=3": "t-9",
		"version=9": "t-9", "version=v9": "t-9", "version=<10": "default t-9",
		"version=!=9": "default t-10", "version=>=9&limit=1": "t-10",
		"hash=AA": "t-10", "hash=sha256:bb22ff": "t-9",
		"sort=size": "t-10 default t-9 a", "sort=version": "a default t-9 t-10",
		"sort=state": "t-10 a t-9 default", "sort=leader&reverse=true&limit=2": "t-9 t-10",
	} {
		s, err := selectionOf(t, query)
		shown, _ := Select(s, all, func(m Listed) Listed { return m })
		var names []string
		for _, m := range shown {
			names = append(names, m.Name)
		}
		if got := strings.Join(names, " "); got != want || err != nil || shown == nil {
			t.Errorf("%s: got %q, %v, want %q", query, got, err, want)
		}
	}
}

func TestInvalidSelectionNamesItsParameter(t *testing.T) {
	for query := range strings.FieldsSeq("name=*-1 name=A state=up state=ready, node=0 node=x " +
		"version=<> version=new hash=xyz hash=sha256: sort=age reverse=1 limit=0 limit=-1") {
		name, _, _ := strings.Cut(query, "=")
		_, err := selectionOf(t, query)
		if err == nil || !strings.HasPrefix(err.Error(), name+" must be ") {
			t.Errorf("%s: got %v", query, err)
		}
	}
}
