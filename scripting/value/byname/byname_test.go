package byname_test

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
)

func Example() {
	request := byname.Call{Function: "pay", Arguments: []byname.Argument{
		{Name: "from", Value: value.AppendString(nil, "ann")},
		{Name: "to", Value: value.AppendString(nil, "bob")},
	}}.Append(nil)
	c, _ := byname.Decode(request)
	plain, _ := c.Bind([]string{"to", "note", "from", "amount"})
	fmt.Println(value.ToAny(plain))
	fmt.Println(c.Bind([]string{"payer", "to"}))
	// Output:
	// [pay bob <nil> ann] <nil>
	// [] pay has no parameter from; parameters: payer, to
}

const golden = "\x94\xa6@named\xa1f\x82\xa1a\x91\x07\xa1b\xa11\x91\xa1b"

func TestGoldenBytes(t *testing.T) {
	c := byname.Call{Function: "f", Arguments: []byname.Argument{
		{Name: "b", Value: []byte("\xa11"), IsText: true}, {Name: "a", Value: []byte("\x91\x07")},
	}}
	if got := c.Append(nil); string(got) != golden {
		t.Errorf("got %q, want %q", got, golden)
	}
	if got, err := byname.Decode([]byte(golden)); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("got %+v, %v, want %+v", got, err, c)
	}
	for _, damaged := range []string{
		golden + "\x00", golden[:len(golden)-1], golden[:len(golden)-1] + "c",
		"\x94\xa6@named\xa1f\x82\xa1a\x01\xa1a\x02\x90", "\x94\xa6@named\xa1f\x81\x01\x01\x90",
	} {
		if got, err := byname.Decode([]byte(damaged)); err == nil {
			t.Errorf("%q: got %+v, want an error", damaged, got)
		}
	}
}

// FuzzDecode checks that FunctionOf, by which access is decided, names the function that runs.
func FuzzDecode(f *testing.F) {
	f.Add([]byte(golden))
	f.Fuzz(func(t *testing.T, request []byte) {
		c, err := byname.Decode(request)
		if err != nil {
			return
		}
		if name, ok := byname.FunctionOf(request); !ok || !bytes.Equal(name, []byte(c.Function)) {
			t.Errorf("got function %q, want %q", name, c.Function)
		}
		if again, err := byname.Decode(c.Append(nil)); err != nil || !reflect.DeepEqual(again, c) {
			t.Errorf("got %+v, %v, want %+v", again, err, c)
		}
	})
}
