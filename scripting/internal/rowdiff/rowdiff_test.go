package rowdiff

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// stored encodes JSON. An empty text is a missing row.
func stored(t *testing.T, text string) string {
	t.Helper()
	if text == "" {
		return ""
	}
	var v any
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	data, err := value.FromAnyExact(nil, v)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func sumOf(counters ...*Counter) reserved.CollectionWrites {
	var w reserved.Writes
	for _, c := range counters {
		w.Add(c.Writes())
	}
	return w[0]
}

func TestRowsAndFieldsAreCounted(t *testing.T) {
	long := strings.Repeat("x", maxName)
	for _, c := range [][3]string{ // the numbers are those added, changed and removed
		{`{"a":1}`, `{"a":1}`, "0 0 0 []"},
		{``, `{"a":1}`, "1 0 0 []"},
		{`{"a":1}`, ``, "0 0 1 []"},
		{`1`, `"x"`, "0 1 0 []"},
		{`1`, `{"n":1}`, "0 1 0 [{n 1 0 0}]"},
		{`{"n":1}`, `1`, "0 1 0 [{n 0 0 1}]"},
		{`{"a":1,"b":1,"d":1}`, `{"b":2,"c":1,"d":1}`, "0 1 0 [{a 0 0 1} {b 0 1 0} {c 1 0 0}]"},
		{`{"a":1,"b":null}`, `{"a":null}`, "0 1 0 [{a 0 0 1}]"},
		{`{"a":{"b":1}}`, `{"a":[]}`, "0 1 0 [{a.b 0 0 1}]"},
		{`{"a":{"b":1}}`, `{"a":1}`, "0 1 0 [{a 0 1 0}]"},
		{`{"a":{}}`, `{"a":[]}`, "0 1 0 [{a 0 1 0}]"},
		{`{"a":[{"p":1},{"p":2}]}`, `{"a":[{"q":1},{"q":2}]}`, "0 1 0 [{a[].p 0 0 1} {a[].q 1 0 0}]"},
		{`[1,2,3]`, `[1]`, "0 1 0 [{[] 0 0 1}]"},
		{`[[[[[1]]]]]`, `[[[[[2]]]]]`, "0 1 0 [{[][][][] 0 1 0}]"},
		{`{"a.b\n":1,"":1}`, `[]`, `0 1 0 [{"" 0 0 1} {"a.b\n" 0 0 1}]`},
		{`{"` + long + `y":1}`, `[]`, `0 1 0 [{"` + long + `"... 0 0 1}]`},
	} {
		counter := New("convert", "rows")
		counter.Row(stored(t, c[0]), stored(t, c[1]))
		w := sumOf(counter)
		if got := fmt.Sprint(w.Added, w.Changed, w.Deleted, w.Fields); got != c[2] {
			t.Errorf("%s to %s: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
}

func TestDataAsNamesHidesNoCommonField(t *testing.T) {
	const rows = 3 * maxNames
	for _, format := range []string{`{"k%d":1,"phone":1}`, `{"by":{"k%d":1},"phone":1}`} {
		pages := []*Counter{New("convert", "rows"), New("convert", "rows")}
		for i := range rows {
			pages[i%2].Row(stored(t, fmt.Sprintf(format, i)), stored(t, `{"by":{}}`))
		}
		w := sumOf(pages...)
		var phone, all int64
		for _, f := range append(w.Fields, w.Others) {
			all += f.Removed
			if f.Field == "phone" {
				phone = f.Removed
			} else if f.Field == "by" {
				all += f.Changed
			}
		}
		if phone != rows || all != 2*rows || len(w.Fields) > 30 || len(pages[0].fields) > maxNames {
			t.Errorf("%s: got %+v", format, w)
		}
	}
}
