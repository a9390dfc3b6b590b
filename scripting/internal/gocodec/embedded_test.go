package gocodec

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"
)

// family draws a struct that embeds others. The Go names of the fields repeat, and their json names
// do not. It adds some of those names to table.
func (d drawer) family(table map[string]any, last *int, depth int) reflect.Type {
	var fields []reflect.StructField
	for _, n := range d.Perm(len(fieldNames))[:1+d.IntN(3)] {
		*last++
		f := reflect.StructField{Name: fieldNames[n], Type: reflect.TypeFor[int]()}
		if depth > 0 && d.IntN(2) == 0 {
			f.Name, f.Anonymous = fmt.Sprint("E", *last), true
			f.Type = d.family(table, last, depth-1)
			if d.IntN(3) == 0 {
				f.Type = reflect.PointerTo(f.Type)
			} else if d.IntN(3) == 0 {
				f.Tag = `msgpack:",inline"`
			}
		} else {
			f.Tag = reflect.StructTag(fmt.Sprintf(`json:"k%d"`, *last))
			if d.IntN(4) > 0 {
				table[fmt.Sprint("k", *last)] = *last
			}
		}
		fields = append(fields, f)
	}
	return reflect.StructOf(fields)
}

// discardLog silences the library, which logs each name that comes twice.
func discardLog(t *testing.T) {
	old := log.Writer()
	t.Cleanup(func() { log.SetOutput(old) })
	log.SetOutput(io.Discard)
}

func TestEmbeddedStructsAreFilledAsByJSON(t *testing.T) {
	discardLog(t)
	for seed := range uint64(400) {
		table := map[string]any{}
		typ := drawer{rand.New(rand.NewPCG(seed, 0))}.family(table, new(int), 3)
		text, _ := json.Marshal(table)
		want := reflect.New(typ)
		if err := json.Unmarshal(text, want.Interface()); err != nil {
			t.Fatal(err)
		}
		src, _ := AppendResult(nil, table)
		got, err := DecodeResult(src, typ)
		if err != nil {
			t.Fatalf("seed %d: %s as %v: %v", seed, text, typ, err)
		}
		if got, want := describe(got), describe(want.Elem()); got != want {
			t.Fatalf("seed %d: %s as %v: got %s, want %s", seed, text, typ, got, want)
		}
	}
}

func TestEmbeddedStructWithATakenName(t *testing.T) {
	discardLog(t)
	type m = map[string]any
	type base struct {
		ID    int
		Owner string `json:"by"`
	}
	type row struct {
		ID int
		base
	}
	type named struct {
		ID   int
		base `json:"base"`
	}
	type stamp struct {
		ID time.Time `json:"at"`
	}
	type stamped struct {
		ID    int
		stamp `msgpack:",inline"`
	}
	type wide struct{ N int }
	type narrow struct {
		wide
		N int8
	}
	type twice struct{ narrow }
	type inlined struct{ *base }
	type sealed struct {
		ID int
		*base
	}
	for _, c := range []struct {
		decode func([]byte, reflect.Type) (reflect.Value, error)
		into   any
		table  m
		want   string
	}{
		{DecodeResult, row{}, m{"ID": 7, "Owner": "ann"}, "{7 {0 ann}}"},
		{DecodeResult, row{}, m{"Owner": "ann", "by": "bo"}, "{0 {0 ann}}"},
		{DecodeResult, row{}, m{"Owner": "bo", "base": m{"ID": 1, "Owner": "ann"}}, "{0 {1 ann}}"},
		{DecodeResult, row{}, m{"by": "ann", "owner": 1}, "{0 {0 ann}}"},
		{DecodeResult, row{}, m{"ID": 7, "owner": "ann"}, `has no field "owner", but "Owner"`},
		{DecodeResult, row{}, m{"by": 1}, "by: 1 does not fit into string"},
		{DecodeResult, named{}, m{"ID": 7, "Owner": "ann"}, "{7 {0 }}"},
		{DecodeResult, stamped{}, m{"at": 1}, "1000000, time.UTC)"},
		{DecodeResult, twice{}, m{"N": 300}, "N: 300 does not fit into int8"},
		{DecodeResult, inlined{}, m{"ID": 7}, "ID: gocodec.inlined embeds a pointer to an unexported"},
		{DecodeResult, sealed{}, m{"by": "ann"}, "gocodec.sealed embeds a pointer to an unexported"},
		{DecodeResult, sealed{}, m{"ID": 7}, "{7 <nil>}"},
		// Replicas of all releases must agree on these.
		{DecodeArgumentIgnoringJSON, row{}, m{"Owner": "ann"}, `gocodec.row has no field "Owner"`},
		{DecodeArgumentIgnoringJSON, inlined{}, m{"ID": 7}, "msgpack: reflect"},
	} {
		src, _ := AppendResult(nil, c.table)
		v, err := c.decode(src, reflect.TypeOf(c.into))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%v %#[1]v", v.Interface())
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%v as %T: got %s, want %s", c.table, c.into, got, c.want)
		}
	}
}
