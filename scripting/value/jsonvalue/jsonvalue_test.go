package jsonvalue

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]any{
		"\xef\xbb\xbf null ":        nil,
		`true`:                      true,
		`-0`:                        0,
		`9007199254740991`:          1<<53 - 1,
		`-9007199254740991`:         -1<<53 + 1,
		`9.007199254740992e+15`:     1 << 53,
		`-1.5E-3`:                   -0.0015,
		`"a\n\u00e9\ud83d\ude00é/"`: "a\né😀é/",
		`{"@bytes":"/w=="}`:         "\xff",
		`{"@bytes":"/w"}`:           "\xff",
		`{"@bytes":""}`:             "",
		`{"@number":"inf"}`:         math.Inf(1),
		`{"@number":"-inf"}`:        math.Inf(-1),
		`[]`:                        []any{},
		`{}`:                        []any{},
		`{"a":null}`:                []any{},
		`[1,null,3]`:                []any{1, nil, 3},
		`{"b":[true],"a":{"c":2}}`:  map[string]any{"a": map[string]any{"c": 2}, "b": []any{true}},
		`{"@type":"P","@":1}`:       map[string]any{"@type": "P", "@": 1},
		`{"@bytes":"\",","a":1}`:    map[string]any{"@bytes": `",`, "a": 1},
		`{"a":1,"@map":[]}`:         map[string]any{"@map": []any{}, "a": 1},
		`{"\u0040bytes":"/w"}`:      "\xff",
		`{"@@bytes":"x","@@":1}`:    map[string]any{"@bytes": "x", "@": 1},
		`{"@map":[[7,"x"],["k",2],[-1,null],[{"@bytes":"/w=="},3]]}`: map[any]any{
			7: "x", "k": 2, "\xff": 3},
		`{"@map":[[2,"b"],[1,"a"]]}`: []any{"a", "b"},
		`{"@map":[]}`:                []any{},
	} {
		got, err := Parse([]byte("before"), []byte(text))
		encoded, wrong := value.FromAny([]byte("before"), want)
		if err != nil || wrong != nil || !bytes.Equal(got, encoded) {
			t.Errorf("%s: got %x, %v, want %x, %v", text, got, err, encoded, wrong)
		}
		if err := value.Check(got[len("before"):]); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// TestLongTables has tables whose heads take one, three and five bytes.
func TestLongTables(t *testing.T) {
	for _, n := range []int{15, 16, 1<<16 - 1, 1 << 16} {
		var list, object []string
		array, table := make([]any, n), make(map[string]any, n)
		for i := range n {
			list = append(list, fmt.Sprint(i))
			object = append(object, fmt.Sprintf(`"k%d":%d`, i, i))
			array[i], table[fmt.Sprint("k", i)] = i, i
		}
		for text, want := range map[string]any{
			"[" + strings.Join(list, ",") + "]": array, "{" + strings.Join(object, " ,\n") + "}": table,
		} {
			got, err := Parse(nil, []byte(text))
			encoded, _ := value.FromAny(nil, want)
			if err != nil || !bytes.Equal(got, encoded) {
				t.Errorf("%d parts: got %d bytes, %v, want %d", n, len(got), err, len(encoded))
			}
			back, err := Append(nil, got)
			if again, _ := Parse(nil, back); err != nil || !bytes.Equal(again, got) {
				t.Errorf("%d parts: %v, or not the same again", n, err)
			}
		}
	}
}

func TestParseSaysWhatIsWrongAndWhere(t *testing.T) {
	for text, want := range map[string]string{
		``:              `line 1, column 1: the text ends where a value is due`,
		`[1,`:           `line 1, column 4: the text ends where a value is due`,
		"[1,\n 2 3]":    `line 2, column 4: '3' where a comma or ] is due`,
		`{"é":1 "b":2}`: `line 1, column 8: '"' where a comma or } is due`,
		`{"a" 1}`:       `line 1, column 6: '1' where a colon is due`,
		`{a:1}`:         `line 1, column 2: 'a' where a key in quotes is due`,
		`{"a":1,}`:      `line 1, column 8: '}' where a key in quotes is due`,
		`1 2`:           `line 1, column 3: '2' where the end of the text is due`,
		"1\x00":         `line 1, column 2: '\x00' where the end of the text is due`,
		`01`:            `line 1, column 1: a number that begins with 0`,
		`1.`:            `line 1, column 3: the text ends where a digit is due`,
		`-x`:            `line 1, column 2: 'x' where a digit is due`,
		`1e+`:           `line 1, column 4: the text ends where a digit is due`,
		`[9007199254740992]`: `line 1, column 2: ` +
			`integer 9007199254740992: integers are exact below 2^53 only; send it as text`,
		`-99999999999999999999`: `line 1, column 1: ` +
			`integer -99999999999999999999: integers are exact below 2^53 only; send it as text`,
		`1e999`: `line 1, column 1: ` +
			`number 1e999 is beyond the range of a double`,
		`"a`:          `line 1, column 3: the text ends where a closing " is due`,
		`"\n`:         `line 1, column 4: the text ends where a closing " is due`,
		"\"a\nb\"":    `line 1, column 3: '\n' within a string; write it as an escape`,
		"\"\\ta\tb\"": `line 1, column 5: '\t' within a string; write it as an escape`,
		`"\x"`:        `line 1, column 2: an invalid escape`,
		`"a\ud800b"`:  `line 1, column 3: an invalid escape`,
		`"\u12"`:      `line 1, column 2: an invalid escape`,
		"\"ab\xff\"": `line 1, column 4: ` +
			`a string that is not UTF-8; send {"@bytes":"…"}, in base64`,
		"\"\\n\xff\"": `line 1, column 4: ` +
			`a string that is not UTF-8; send {"@bytes":"…"}, in base64`,
		"\xff\xfe1\x00":          `line 1, column 1: the text is UTF-16; send UTF-8`,
		`{"a":1,"b":2,"a":3}`:    `line 1, column 14: a key that comes twice`,
		`{"a":null,"a":1}`:       `line 1, column 11: a key that comes twice`,
		`{"@map":[[1,2],[1,3]]}`: `line 1, column 17: a key that comes twice`,
		`{"@a":1,"@@a":2}`:       `line 1, column 9: a key that comes twice`,
		`{"@bytes":"" 1}`:        `line 1, column 14: '1' where } behind the value of @bytes is due`,
		strings.Repeat(`{"@map":[[`, 99): `line 1, column 11: ` +
			`a key that is neither an integer nor a string of at most 4096 bytes`,
		`{"@bytes":"!"}`:     `line 1, column 11: invalid base64`,
		`{"@bytes":1}`:       `line 1, column 11: '1' where a string in base64 is due`,
		`{"@number":"1"}`:    `line 1, column 12: '"' where "inf", "-inf" or "nan" is due`,
		`{"@map":{}}`:        `line 1, column 9: '{' where a list of [key,value] is due`,
		`{"@map":[1]}`:       `line 1, column 10: '1' where [key,value] is due`,
		`{"@map":[[1]]}`:     `line 1, column 12: ']' where a comma is due`,
		`{"@map":[[1,2,3]]}`: `line 1, column 14: ',' where ] behind [key,value is due`,
		`{"@map":[[1.5,2]]}`: `line 1, column 11: ` +
			`a key that is neither an integer nor a string of at most 4096 bytes`,
		`{"@map":[[[],2]]}`: `line 1, column 11: ` +
			`a key that is neither an integer nor a string of at most 4096 bytes`,
		`{"` + strings.Repeat("k", value.MaxKey+1) + `":1}`: `line 1, column 2: ` +
			`a key of 4097 bytes, at most 4096`,
		strings.Repeat("[", value.MaxDepth+1): `line 1, column 33: ` +
			`more than 32 tables within each other`,
	} {
		_, err := Parse(nil, []byte(text))
		var syntax *SyntaxError
		if !errors.As(err, &syntax) || err.Error() != want {
			t.Errorf("%.40q:\ngot  %v\nwant %s", text, err, want)
		}
	}
}

func TestArgumentsMayEachBeAsDeepAsAValue(t *testing.T) {
	deep := strings.Repeat("[", value.MaxDepth) + strings.Repeat("]", value.MaxDepth)
	if _, err := Arguments(nil, []byte("["+deep+"]")); err != nil {
		t.Error(err)
	}
	if _, err := Parse(nil, []byte("["+deep+"]")); err == nil {
		t.Error("a value was deeper than allowed")
	}
	if _, err := Arguments(nil, []byte("[["+deep+"]]")); err == nil {
		t.Error("an argument was deeper than allowed")
	}
}

func TestAppend(t *testing.T) {
	for _, c := range []struct {
		v    any
		want string
	}{
		{nil, `null`},
		{false, `false`},
		{1<<53 - 1, `9007199254740991`},
		{float64(1 << 53), `9.007199254740992e+15`},
		{-1e300, `-1e+300`},
		{0.1, `0.1`},
		{1e-7, `1e-07`},
		{math.NaN(), `{"@number":"nan"}`},
		{math.Inf(-1), `{"@number":"-inf"}`},
		{"<é\"\\\n\r\t\x01\u2028", `"<é\"\\\n\r\t\u0001` + "\u2028" + `"`},
		{"\xff", `{"@bytes":"/w=="}`},
		{[]any{}, `[]`},
		{[]any{1, nil, "x"}, `[1,null,"x"]`},
		{map[string]any{"b": 1, "@a": 2, "": 3}, `{"":3,"@@a":2,"b":1}`},
		{map[any]any{7: "x", "k": 1}, `{"@map":[[7,"x"],["k",1]]}`},
		{map[string]any{"a": map[string]any{"a": 1, "\xff": 2}, "b": 3},
			`{"a":{"@map":[["a",1],[{"@bytes":"/w=="},2]]},"b":3}`},
	} {
		encoded, err := value.FromAny(nil, c.v)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Append([]byte("x"), encoded)
		if err != nil || string(got) != "x"+c.want {
			t.Errorf("%v: got %s, %v, want %s", c.v, got, err, c.want)
		}
	}
	for _, wrong := range []string{"", "\x92\x01", "\x01\x01", "\xc1", "\x81\xc0\x01", "\x81\x01",
		strings.Repeat("\x91", 40) + "\x01"} {
		if got, err := Append(nil, []byte(wrong)); !errors.Is(err, value.ErrInvalid) && err != errKey {
			t.Errorf("%x: got %s, %v", wrong, got, err)
		}
	}
}

func TestLiteralIsAValueAStringOrRefused(t *testing.T) {
	deep := func(n int, inner string) string {
		return strings.Repeat("[", n) + inner + strings.Repeat("]", n)
	}
	for _, word := range []string{
		`1.5`, ` {"@type":"P"}`, "true\n", `"1"`, `null`, deep(value.MaxDepth, `{"@bytes":"/w"}`),
	} {
		want, err := Parse(nil, []byte(word))
		if got, other := Literal(nil, []byte(word)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%q: got %x, %v, want %x, %v", word, got, other, want, err)
		}
	}
	for _, word := range []string{
		``, ` `, `x`, `007`, `1 2`, `{"a":1,"a":2`, `nullable`, "\"\xff\"", "\ufeff1", deep(40, "x"),
	} {
		got, err := Literal(nil, []byte(word))
		if err != nil || !bytes.Equal(got, value.AppendString(nil, word)) {
			t.Errorf("%q: got %x, %v, want the string", word, got, err)
		}
	}
	for _, word := range []string{
		`{"a":1,"a":2}`, `9007199254740993`, `[1e999]`, `{"@bytes":1}`, `"\ud800"`, deep(40, ""),
		deep(maxValidDepth+1, ""),
	} {
		if got, err := Literal(nil, []byte(word)); err == nil {
			t.Errorf("%.40q: got %.40x, want an error", word, got)
		}
	}
}

func TestAppendString(t *testing.T) {
	if got := string(AppendString(nil, "a\xff\"")); got != "\"a\ufffd\\\"\"" {
		t.Errorf("got %s", got)
	}
}

// FuzzParse compares Parse with encoding/json where both accept a text, and writes what it has read
// and reads it again.
func FuzzParse(f *testing.F) {
	for _, text := range []string{`[1,null,{"a":"\u00e9","b":-1.5e3}]`, `{"@map":[[7,"x"],["k",{}]]}`,
		`{"@bytes":"/w=="}`, `{"@@a":{"@number":"nan"},"b":[[]]}`, "\xef\xbb\xbf{\"b\":1,\"a\":[true]}"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		parsed, err := Parse(nil, text)
		if err != nil {
			return
		}
		if err := value.Check(parsed); err != nil && len(parsed) < value.MaxSize {
			t.Fatalf("%q: %v", text, err)
		}
		text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))
		if !json.Valid(text) {
			t.Fatalf("encoding/json refuses %q", text)
		}
		if !bytes.Contains(text, []byte("@")) && !bytes.Contains(text, []byte(`\u0040`)) {
			var twin any
			if err := json.Unmarshal(text, &twin); err != nil {
				t.Fatal(err)
			}
			want, err := value.FromAny(nil, twin)
			if err != nil || !bytes.Equal(parsed, want) {
				t.Fatalf("%q: got %x, want %x, %v", text, parsed, want, err)
			}
		}
		written, err := Append(nil, parsed)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := Parse(nil, written); err != nil || !bytes.Equal(again, parsed) {
			t.Fatalf("%q became %s, then %x, %v, want %x", text, written, again, err, parsed)
		}
	})
}

// FuzzAppend writes values and reads them again.
func FuzzAppend(f *testing.F) {
	for _, v := range []any{"\xff", math.Inf(1), map[any]any{2: "x", "\xff": []any{nil}},
		map[string]any{"@map": []any{1}, "b": 1e300}} {
		encoded, err := value.FromAny(nil, v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(encoded)
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		text, err := Append(nil, encoded)
		if value.Check(encoded) != nil {
			return // Append has read whatever it is
		}
		if err != nil || !json.Valid(text) {
			t.Fatalf("%x: got %s, %v", encoded, text, err)
		}
		if again, err := Parse(nil, text); err != nil || !bytes.Equal(again, encoded) {
			t.Fatalf("%s: got %x, %v, want %x", text, again, err, encoded)
		}
	})
}

func TestValuesOfEncodingJSONReadTheSame(t *testing.T) {
	v := map[string]any{"a": []any{1.5, "x", nil, true}, "b": map[string]any{}}
	encoded, err := value.FromAny(nil, v)
	if err != nil {
		t.Fatal(err)
	}
	text, err := Append(nil, encoded)
	var got any
	if err != nil || json.Unmarshal(text, &got) != nil {
		t.Fatal(err)
	}
	v["b"] = []any{} // Lua knows one kind of empty table
	if !reflect.DeepEqual(got, any(v)) {
		t.Errorf("got %v, want %v", got, v)
	}
}

func BenchmarkParseCall(b *testing.B) {
	text, dst := []byte(`{"key":"hello","value":"world of values"}`), make([]byte, 0, 100)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Parse(dst, text); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkAppend(b *testing.B) {
	encoded, err := value.FromAny(nil, map[string]any{"key": "hello", "value": []any{1, 2, "x"}})
	if err != nil {
		b.Fatal(err)
	}
	dst := make([]byte, 0, 100)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Append(dst, encoded); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkPage writes 20 rows as the HTTP API does: it asks for their size first.
func BenchmarkPage(b *testing.B) {
	var rows []string
	for i := range 20 {
		rows = append(rows, fmt.Sprintf(`{"key":%d,"value":{"customer":"account123","placed":%[1]d,`+
			`"state":"open","item":"tea","count":1}}`, 100_000+997*i))
	}
	page, err := Parse(nil, []byte("["+strings.Join(rows, ",")+"]"))
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for b.Loop() {
		_, _ = Append(make([]byte, 0, Size(page)), page)
	}
}
