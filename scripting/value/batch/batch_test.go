package batch

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

const (
	goldenName     = "\x93\xa6@batch"
	goldenItems    = "\xc3\x98\x04\xa1a\x05\xa1b\x01\xa1c\x02\xa1d"
	goldenOutcomes = "\x94\xa1v\x92\xa1c\xa1m\x93\x07\xa1s\xa1t\x93\x07\xa1s\x91\xa1c"
)

func TestEncodingNeverChanges(t *testing.T) {
	b := Batch{IsTransaction: true, Items: []Item{
		{Check, []byte("a"), 0}, {Want, []byte("b"), 0}, {Query, []byte("c"), 0},
		{Command, []byte("d"), 0},
	}}
	var decoded Batch
	err := decoded.Decode(value.NewReader([]byte(goldenItems)))
	if got := string(b.Append(nil)); got != goldenName+goldenItems || !reflect.DeepEqual(decoded, b) {
		t.Errorf("got %q, decoded %v, %v", got, decoded, err)
	}
	outcomes, ran, err := DecodeOutcomes(nil, []byte(goldenOutcomes))
	again := value.AppendArray(nil, 4)
	for _, o := range outcomes {
		again = o.Append(again)
	}
	if !ran || string(again) != goldenOutcomes || outcomes[2].Wait.MS != 7 {
		t.Errorf("got %q, %v", again, err)
	}
}

func TestWaitKeepsALongCall(t *testing.T) {
	want := Outcome{Wait: &Wait{Topics: []string{"t"}, Call: make([]byte, 256)}}
	got, _, err := DecodeOutcomes(nil, want.Append(value.AppendArray(nil, 1)))
	if !reflect.DeepEqual(got, []Outcome{want}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestInvalidItemsAreRefused(t *testing.T) {
	for _, kinds := range [][]Kind{
		{0}, {6}, {Check}, {Want}, {Command, Check, Want}, {Blocking},
		slices.Repeat([]Kind{Query}, MaxItems+1),
	} {
		b := Batch{IsTransaction: true}
		for _, k := range kinds {
			b.Items = append(b.Items, Item{Kind: k})
		}
		err := b.Decode(value.NewReader(b.Append(nil)[len(goldenName):]))
		if !errors.Is(err, ErrInvalid) {
			t.Errorf("%d items, the first of kind %d: got %v", len(kinds), kinds[0], err)
		}
	}
}

func TestOnlyDeclaredScopesAreDecoded(t *testing.T) {
	const golden = "\xc2\x92\x7b\xa1a"
	b := Batch{Items: []Item{{Blocking, []byte("a"), 15}}, Scopes: MaxScopes}
	if got := string(b.Append(nil)); got != goldenName+golden {
		t.Errorf("got %q", got)
	}
	for _, scopes := range []int{0, 15, MaxScopes} {
		got := Batch{Scopes: scopes}
		err := got.Decode(value.NewReader([]byte(golden)))
		if scopes == MaxScopes && !reflect.DeepEqual(got, b) || scopes < MaxScopes && err == nil {
			t.Errorf("%d scopes: got %v, %v", scopes, got, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(goldenItems))
	f.Add([]byte(goldenOutcomes))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _, _ = DecodeOutcomes(nil, data)
		var b, again Batch
		if b.Decode(value.NewReader(data)) != nil {
			return
		}
		err := again.Decode(value.NewReader(b.Append(nil)[len(goldenName):]))
		if err != nil || !reflect.DeepEqual(again, b) {
			t.Errorf("got %v, %v, want %v", again, err, b)
		}
	})
}

func ExampleDecodeOutcomes() {
	outcomes, _, _ := DecodeOutcomes(nil, []byte("\x91\x92\xa8conflict\xa7changed"))
	fmt.Println(outcomes[0].Failure)
	// Output: conflict: changed
}
