package rowfile

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// byColumns writes rows whose values are JSON, and whose keys count from 1.
func byColumns(t *testing.T, l Layout, values ...string) (text string, encoded [][]byte, _ error) {
	t.Helper()
	for _, v := range values {
		one, err := jsonvalue.Exact(0).Parse(nil, []byte(v))
		if err != nil {
			t.Fatalf("%s: %v", v, err)
		}
		encoded = append(encoded, one)
	}
	rows := func(yield func(scripting.SnapshotRow, error) bool) {
		for i, v := range encoded {
			row := scripting.SnapshotRow{Value: v}
			if !l.IsBare {
				row.Key = value.AppendNumber(nil, float64(i+1))
			}
			if !yield(row, nil) {
				return
			}
		}
	}
	var file strings.Builder
	l.Format, l.HasColumns = CSV, true
	err := Write(&file, l, rows, func() error { return nil })
	return file.String(), encoded, err
}

func TestEachFieldHasAColumn(t *testing.T) {
	class := []reserved.ExportField{{Name: "name"}, {Name: "at", IsTime: true}}
	for _, c := range []struct {
		layout Layout
		values []string
		want   string
	}{
		{Layout{Fields: class}, nil, "key,value.name,value.at:time\n"},
		{Layout{Fields: class, HasMark: true}, []string{`{"name":"=Zoë","at":1000,"b":1,"a":""}`},
			"\ufeffkey:json,value.name,value.at:time,value.a:text,value.b:json\n" +
				"1,'=Zoë,1970-01-01T00:00:01.000Z,,1\n"},
		{Layout{HasMark: true}, []string{`{"a":""}`, `{"b":null}`, `7`},
			"key:json,value:json,value.a:json,value.b:json\n1,,\"\"\"\"\"\",\n2,,,null\n3,7,,\n"},
		{Layout{IsBare: true}, []string{`{"id":1,"who":"é"}`, `{"id":2}`}, "id:json,who\n1,é\n2,\n"},
		{Layout{IsBare: true}, []string{`{"token":1799492719123456}`}, "token:json\n'1799492719123456\n"},
		{Layout{IsBare: true}, []string{`"a"`, `""`}, "value:json\n\"\"\"a\"\"\"\n\"\"\"\"\"\"\n"},
	} {
		if got, _, err := byColumns(t, c.layout, c.values...); got != c.want || err != nil {
			t.Errorf("%v: got %q, %v, want %q", c.values, got, err, c.want)
		}
	}
}

func TestFieldsThatCannotBeColumnsAreRefused(t *testing.T) {
	for _, v := range []string{
		`{"a, b":1}`, `{"a:json":1}`, `{"a ":1}`, `{"":1}`, `{"a;=1":1}`, `{"@map":[[5,1]]}`,
	} {
		if got, _, err := byColumns(t, Layout{}, v); got != "" || !errors.Is(err, ErrNoColumns) {
			t.Errorf("%s: got %q, %v", v, got, err)
		}
	}
	_, _, err := byColumns(t, Layout{IsBare: true}, `{"a":1}`, `2`)
	if !errors.Is(err, ErrNoColumns) {
		t.Errorf("got %v for records among other values", err)
	}
}

func TestColumnsReadBackExactly(t *testing.T) {
	fields := strings.Fields(`"" "a" "007" "=1+1" "'=1" "a;=1" "-5" "x\ny" "true" "4.0E+12" "é" ` +
		`null true 0 -1.5 -1799492719123456 1e+21 [] {} [1,null] {"x":{}} {"@bytes":"/w=="} "\u0020"`)
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		few := []string{fields[rng.IntN(len(fields))], fields[rng.IntN(len(fields))]}
		var values []string
		for range 1 + rng.IntN(3) {
			var members []string
			for _, name := range []string{"b", "value", "at", "B c"} {
				if rng.IntN(4) > 0 {
					members = append(members, `"`+name+`":`+few[rng.IntN(2)])
				}
			}
			values = append(values, "{"+strings.Join(members, ",")+"}")
			if rng.IntN(8) == 0 {
				values = append(values, strings.Replace(few[0], "null", "0", 1))
			}
		}
		layout := Layout{Fields: []reserved.ExportField{{Name: "at", IsTime: true}}, HasMark: true}
		text, want, err := byColumns(t, layout, values...)
		if err != nil {
			t.Fatal(err)
		}
		r := NewReader(strings.NewReader(text), Config{})
		for i := range want {
			row, err := r.Next()
			if err != nil || len(row.Fields) != 2 || !bytes.Equal(row.Fields[1].Value, want[i]) {
				t.Fatalf("%s in\n%s\nreads as %+v, %v", values[i], text, row, err)
			}
		}
		if _, err := r.Next(); err != io.EOF {
			t.Fatalf("got %v at the end of\n%s", err, text)
		}
	}
}

func TestDamagedColumnsAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"key,value.id:json\na,1.79949123456789E+015\n": "a spreadsheet has rounded",
		"key,value.at:time\na,1/2/2027\n":              "neither a time with a zone",
		"key,value:json,value.a\na,1,x\n":              "has both value and value.a",
	} {
		_, err := NewReader(strings.NewReader(text), Config{}).Next()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
