//go:build !race && !quick

package jsonvalue_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// newestOrders returns a page of orders as the example shop answers it, and its JSON.
func newestOrders(t *testing.T) (page, text []byte) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	source, err := os.ReadFile("../../../cli/internal/lab/compare/shop/tidelock.lua")
	check(err)
	m, err := scripting.New(scripting.Source{Name: "shop.lua", Text: source},
		scripting.Config{Language: scripting.NewestLanguage})
	check(err)
	place, err := scripting.EncodeCall("place", "Ann Lee", "green tea", 2)
	check(err)
	_, err = m.Apply(nil, []core.Entry{
		{Position: core.Position{Term: 1, Index: 1}, Data: place},
		{Position: core.Position{Term: 1, Index: 2}, Data: place},
	})
	check(err)
	newest, err := scripting.EncodeCall("newest", "Ann Lee")
	check(err)
	page = m.Query(newest).Value
	text, err = jsonvalue.Append(nil, page)
	if err != nil || bytes.Count(text, []byte("green tea")) != 2 {
		t.Fatalf("got %s, %v, want two orders", text, err)
	}
	return page, text
}

func TestResultsAreWrittenDirectly(t *testing.T) {
	page, text := newestOrders(t)
	for r := value.NewReader(page); r.More(); {
		token, err := r.Next()
		if err != nil || !jsonvalue.IsPlainText(token.Bytes) {
			t.Fatalf("got %q, %v, want only plain strings", token.Bytes, err)
		}
	}

	// The page is cut within the last field of its last order. A single pass writes the fields before
	// it. The pass that looks ahead fails before it writes any field of that order.
	got, err := jsonvalue.Append(nil, page[:bytes.LastIndex(page, []byte("open"))])
	want := text[:bytes.LastIndex(text, []byte(`"open"`))]
	if err == nil || !bytes.Equal(got, want) {
		t.Errorf("got %s, %v, want %s and an error", got, err, want)
	}
}

// TestResultsAreParsedWithoutCopies parses rows that a client sends back. The general paths
// allocate, to unescape a string and to sort the members of an object.
func TestResultsAreParsedWithoutCopies(t *testing.T) {
	page, text := newestOrders(t)
	dst := make([]byte, 0, 2*len(page))
	allocations := func(text []byte) float64 {
		return testing.AllocsPerRun(10, func() {
			_, err := jsonvalue.Parse(dst, text)
			if err != nil {
				t.Fatal(err)
			}
		})
	}
	if got := allocations(text); got != 0 {
		t.Errorf("got %v allocations for %s, want none", got, text)
	}
	for from, to := range map[string]string{"green tea": `green\ttea`, `"count"`: `"units"`} {
		general := bytes.ReplaceAll(text, []byte(from), []byte(to))
		if allocations(general) == 0 {
			t.Errorf("got no allocations for %s, want those of the general path", general)
		}
	}
}
