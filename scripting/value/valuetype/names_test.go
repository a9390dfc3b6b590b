package valuetype

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

func TestNamesParse(t *testing.T) {
	n := &Names{}
	if err := n.Declare("shop.Order", ""); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"shop.Order[]? the orders":         "shop.Order[]?",
		"table<string,shop.Order|-1|true>": "table<string, shop.Order|-1|true>",
		`{ ["a-b"]: 1, ["c"]?: string, }`:  `{ ["a-b"]: 1, c: string? }`,
		"{ [integer]: shop.Order }":        "table<integer, shop.Order>",
		"{ [string]: integer, a: string }": "table<string, any>",
		"{}":                               "table",
		"Order":                            "unknown type Order",
		"{ a: shop.Order":                  "} is missing",
		strings.Repeat("(", 2000):          "the type has more than 1024 parts",
		"true" + strings.Repeat("?", 2000): "the type has more than 1024 parts",
	} {
		parsed, _, err := n.Parse(text)
		if err != nil && !strings.HasPrefix(err.Error(), want) ||
			err == nil && (parsed.String() != want || n.OrAny(want).String() != want) {
			t.Errorf("%.40s: got %v and %v, want %s", text, parsed, err, want)
		}
		if _, _, err := Parse(text); err == nil {
			t.Errorf("%.40s: Parse accepts it, so nodes would refuse calls that they accepted", text)
		}
	}
}

func TestAliasesThatDoubleAreBounded(t *testing.T) {
	const depth = 100
	n := &Names{}
	for i := range depth {
		if err := n.Declare(fmt.Sprint("A", i), ""); err != nil {
			t.Fatal(err)
		}
	}
	for i := range depth - 1 {
		n.DefineAlias(fmt.Sprint("A", i), []*Type{n.OrAny(fmt.Sprintf("A%d|A%[1]d", i+1))})
	}
	if errs := n.Close(); len(errs) == 0 || len(n.OrAny("A0").Resolved()) > MaxNamedParts {
		t.Errorf("got the errors %v", errs)
	}
}

func FuzzNamesParse(f *testing.F) {
	f.Add(`{ ["a"]?: A[], [string]: 1|true }|table<A, 'x'>?`)
	n := &Names{}
	if err := n.Declare("A", ""); err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if parsed, _, err := n.Parse(text); err == nil && len(text) < MaxNamedParts/4 {
			if _, rest, err := n.Parse(parsed.String()); err != nil || rest != "" {
				t.Errorf("%s: got %q and %v", parsed, rest, err)
			}
		}
	})
}

// With a choice at each level, this test would not end if the cost were exponential.
func TestRecursiveUnionIsSettledLevelByLevel(t *testing.T) {
	n := &Names{}
	if err := n.Declare("T", ""); err != nil {
		t.Fatal(err)
	}
	n.DefineAlias("T", []*Type{n.OrAny("{ a: T, b: 1 }|{ a: T, c: 1 }|{ a: T, d: 1 }|{ a?: T }")})
	n.Close()
	var nested []byte
	for range 30 {
		nested = value.AppendString(value.AppendMap(nested, 1), "a")
	}
	got, want := value.AppendArray(slices.Clone(nested), 0), value.AppendMap(nested, 0)
	n.OrAny("T").SettleEmpty(got)
	if !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
