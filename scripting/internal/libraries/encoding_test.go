package libraries

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"html"
	"math"
	"net/url"
	"reflect"
	"strings"
	"testing"
)

func TestEncodingsMatchRFC4648(t *testing.T) {
	for n, text := range []string{"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"} {
		data, digits, bare := "foobar"[:n], "666F6F626172"[:2*n], strings.TrimRight(text, "=")
		check(t,
			want(text, "encoding.base64", data), want(data, "encoding.from_base64", text),
			want(bare, "encoding.base64url", data), want(data, "encoding.from_base64url", bare),
			want(data, "encoding.from_base64url", text),
			want(strings.ToLower(digits), "encoding.hex", data), want(data, "encoding.from_hex", digits),
		)
	}
}

// FuzzEncodings compares each encoder and decoder with that of the standard library.
func FuzzEncodings(f *testing.F) {
	for _, s := range []string{"", "Zg", "Zg=", "Zg==", "Zh==", "Z===", "====", "Zg==Zg==", "Zm9v\n",
		"Zm9vY", "+/-_", "-_8=", "0", "00fF", "0x00", "%", "%4", "%4g", "%g4", "%41+ ~*", `<'&">`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		data := []byte(s)
		check(t,
			want(hex.EncodeToString(data), "encoding.hex", s),
			want(base64.StdEncoding.EncodeToString(data), "encoding.base64", s),
			want(base64.RawURLEncoding.EncodeToString(data), "encoding.base64url", s),
			want(strings.ReplaceAll(url.QueryEscape(s), "+", "%20"), "encoding.url", s),
			want(strings.ReplaceAll(html.EscapeString(s), "&#34;", "&quot;"), "encoding.html", s),
			want("k="+url.QueryEscape(s), "encoding.form", table{"k": s}),
		)
		for _, name := range []string{"hex", "base64", "base64url", "url"} {
			check(t, want(s, "encoding.from_"+name, call[string](t, "encoding."+name, s)))
			expected, ok := decodeTwin(name, s)
			if !ok {
				expected = "bad_arguments: "
			}
			check(t, want(expected, "encoding.from_"+name, s))
		}
	})
}

func decodeTwin(name, s string) (string, bool) {
	e := base64.StdEncoding
	switch {
	case name == "hex":
		data, err := hex.DecodeString(s)
		return string(data), err == nil
	case name == "url":
		data, err := url.PathUnescape(s)
		return data, err == nil
	case name == "base64url" && strings.HasSuffix(s, "="):
		e = base64.URLEncoding
	case name == "base64url":
		e = base64.RawURLEncoding
	}
	data, err := e.Strict().DecodeString(s)
	return string(data), err == nil && !strings.ContainsAny(s, "\r\n")
}

// FuzzFromForm compares from_form with url.ParseQuery, which however refuses semicolons.
func FuzzFromForm(f *testing.F) {
	for _, s := range []string{"", "&", "=", "a", "a=1&a=2&b==;", "a%5B=+%2B&&a[=", "a=%", "%=a"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		s = s[:min(len(s), 2*maxFields)]
		got, err := try[any](t, "encoding.from_form", s)
		values, invalid := url.ParseQuery(strings.ReplaceAll(s, ";", "%3B"))
		fields := table{}
		for name, list := range values {
			var all []any
			for _, v := range list {
				all = append(all, v)
			}
			fields[name] = all
			if len(all) == 1 {
				fields[name] = all[0]
			}
		}
		var expected any = fields
		if len(fields) == 0 {
			expected = []any{}
		}
		if (err != nil) != (invalid != nil) || err == nil && !reflect.DeepEqual(got, expected) {
			t.Errorf("got %q, %v; want %q, %v", got, err, expected, invalid)
		}
	})
}

func repeated(v any, n int) (list []any) {
	for range n {
		list = append(list, v)
	}
	return list
}

func TestFormWritesTablesWithBrackets(t *testing.T) {
	const form = "encoding.form"
	check(t,
		want("", form, table{}),
		want("B=2&a[b][0]=c&a[b][1][d]=false&b=-0.5", form,
			table{"b": -0.5, "B": 2, "a": table{"b": []any{"c", table{"d": false}}, "e": []any{}}}),
		want("a%5B%26%5D[%3D+]=%26%3D", form, table{"a[&]": table{"= ": "&="}}),
		want("a=0.0000001&b=9007199254740992", form, table{"a": 1e-7, "b": 1 << 53}),
		want(`bad_arguments: "a" is not a finite number`, form, table{"a": math.Inf(1)}),
		want(`bad_arguments: "a" is not a finite number`, form, table{"a": math.NaN()}),
		want(`error: "a[1]" is null`, form, table{"a": []any{1, nil, 2}}),
		want("error: a table has the key 2,", form, table{"a": map[any]any{2: "x"}}),
		want("error: argument 1 is a string, want a table", form, "a=b"),
	)
}

func TestEncodingLimits(t *testing.T) {
	name, fields := strings.Repeat("n", maxName), strings.Repeat("a=&", maxFields)
	call[string](t, "encoding.form", table{"a": repeated(1, maxFields)})
	call[string](t, "encoding.form", table{name: 1})
	call[any](t, "encoding.from_form", fields)
	call[any](t, "encoding.from_form", name)
	call[string](t, "encoding.html", strings.Repeat("a", maxText))
	large := fmt.Sprintf("error: the result would have %d bytes", maxText+1)
	check(t,
		want("bad_arguments: the form has more than 1000", "encoding.form",
			table{"a": repeated(1, maxFields+1)}),
		want("bad_arguments: the form has more than 1000", "encoding.from_form", fields+"b"),
		want("bad_arguments: the name", "encoding.form", table{name[2:]: []any{1}}),
		want("bad_arguments: the name", "encoding.from_form", name+"n"),
		want(large, "encoding.hex", strings.Repeat("a", maxText/2+1)),
		want(large, "encoding.form", table{"abc": strings.Repeat("/", maxText/3-1)}),
	)
}

func TestFormPaysForRepeatedNames(t *testing.T) {
	fields := table{strings.Repeat("n", 4000): repeated(1, maxFields)}
	price := functions["encoding.form"].Price(encode(t, fields))
	if text := call[string](t, "encoding.form", fields); price < int64(len(text))/4 {
		t.Errorf("%d bytes cost %d steps", len(text), price)
	}
}
