package gocodec

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	library "github.com/vmihailenco/msgpack/v5"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// wantSent checks that an argument is encoded as a JSON text is.
func wantSent(t *testing.T, v any, text []byte) {
	t.Helper()
	want, _ := jsonvalue.Parse(nil, text)
	if got, err := AppendArgument(nil, v); err != nil || !bytes.Equal(got, want) {
		shown, _ := jsonvalue.Append(nil, got)
		t.Errorf("%T: got %s and %v, want %s", v, shown, err, text)
	}
}

type odd int

func (n *odd) IsZero() bool { return *n%2 == 0 }

func TestArgumentHasTheFieldsThatJSONWrites(t *testing.T) {
	type base struct {
		ID   int `json:"id"`
		Note string
	}
	type Left struct{ Twice, Tagged int }
	type Right struct {
		Twice int
		Other int `json:"Tagged"`
	}
	type Apart struct{ N int }
	type order struct {
		base
		*Left
		Right
		Apart `json:"apart"`
		ID    int      `json:"id,omitempty"`
		Done  chan int `json:"-"`
		//lint:ignore SA5008 this names the field "-"
		Dash   int            `json:"-,"`
		Plain  int            `json:",omitempty"`
		Zero   *int           `json:"zero,omitempty"`
		Inner  Apart          `json:"inner,omitempty"`
		Absent Apart          `json:"absent,omitzero"`
		Odd    odd            `json:"odd,omitzero"`
		Empty  []int          `json:"empty,omitempty"`
		Lines  map[string]any `json:"lines"`
	}
	full := order{
		base: base{1, "n"}, Left: &Left{2, 3}, Right: Right{4, 5}, ID: 6, Plain: 7, Zero: new(0),
		Absent: Apart{8}, Odd: 9, Lines: map[string]any{"a": []any{&base{ID: 10}}},
	}
	for _, v := range []any{
		full, &full, order{Odd: 2, Empty: []int{}}, [1]base{}, struct{ Within []base }{[]base{{}}},
	} {
		text, _ := json.Marshal(v)
		wantSent(t, v, text)
	}
}

func TestEmbeddedStructsAreSentAsByJSON(t *testing.T) {
	discardLog(t)
	for seed := range uint64(400) {
		table := map[string]any{}
		v := reflect.New(drawer{rand.New(rand.NewPCG(seed, 0))}.family(table, new(int), 3))
		text, _ := json.Marshal(table)
		if err := json.Unmarshal(text, v.Interface()); err != nil {
			t.Fatal(err)
		}
		text, _ = json.Marshal(v.Interface())
		wantSent(t, v.Interface(), text)
		src, _ := AppendArgument(nil, v.Interface())
		if got, err := DecodeArgument(src, v.Type().Elem()); err != nil {
			t.Fatalf("seed %d: %s as %v: %v", seed, text, v.Type(), err)
		} else if got, want := describe(got), describe(v.Elem()); got != want {
			t.Fatalf("seed %d: %s as %v: got %s, want %s", seed, text, v.Type(), got, want)
		}
	}
}

func TestMsgpackTagWinsOverJSONTag(t *testing.T) {
	type cents struct{ n int }
	library.Register(cents{}, func(e *library.Encoder, v reflect.Value) error {
		return e.EncodeInt(v.Field(0).Int())
	}, nil)
	type pair struct {
		//lint:ignore U1000 the library reads its tag
		_msgpack struct{} `msgpack:",as_array"`
		A, B     int
	}
	wantSent(t, struct {
		Named   int       `json:"a,omitempty" msgpack:"named"`
		Shown   int       `json:"-" msgpack:"shown"`
		Hidden  int       `json:"hidden" msgpack:"-"`
		Options int       `json:"options" msgpack:",omitempty"`
		Never   time.Time `json:"never" msgpack:",omitempty"`
		At      time.Time `json:"at"`
		Price   *cents    `json:"price"`
		Pair    pair      `json:"pair"`
		Bytes   []byte    `json:"bytes"`
		Missing *int      `json:"missing"`
	}{Options: 1, At: time.UnixMilli(2), Price: &cents{3}, Bytes: []byte("b")},
		[]byte(`{"named":0,"shown":0,"options":1,"at":2,"price":3,"pair":[0,0],"bytes":"b"}`))
}

// Sessions record the results of a machine in Go, so their bytes must not change.
func TestEncodedResultIgnoresJSONTags(t *testing.T) {
	got, _ := AppendResult(nil, struct {
		Count int `json:"count"`
	}{})
	want := value.AppendNumber(value.AppendString(value.AppendMap(nil, 1), "Count"), 0)
	if !bytes.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
