package govalue_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
)

func Example() {
	type Order struct {
		Item   string    `msgpack:"item"`
		Placed time.Time `msgpack:"placed"`
	}
	data, _ := govalue.Append(nil, Order{"tea", time.UnixMilli(86_400_000)})
	fmt.Println(govalue.Decode[any](data))
	fmt.Println(govalue.Decode[Order](data))
	// Output:
	// map[item:tea placed:86400000] <nil>
	// {tea 1970-01-02 00:00:00 +0000 UTC} <nil>
}

// cents has a custom encoding, with pointer receivers.
type cents struct{ n int }

func (c *cents) EncodeMsgpack(e *msgpack.Encoder) error {
	return e.EncodeString(fmt.Sprint(c.n, "c"))
}

func (c *cents) DecodeMsgpack(d *msgpack.Decoder) error {
	text, err := d.DecodeString()
	if err == nil {
		_, err = fmt.Sscanf(text, "%dc", &c.n)
	}
	return err
}

// registered has an encoding by msgpack.Register.
type registered struct{ text string }

func init() {
	msgpack.Register(registered{}, func(e *msgpack.Encoder, v reflect.Value) error {
		return e.EncodeString(v.Interface().(registered).text)
	}, func(d *msgpack.Decoder, v reflect.Value) error {
		text, err := d.DecodeString()
		v.Set(reflect.ValueOf(registered{text}))
		return err
	})
}

type base struct {
	Small int8 `msgpack:"small,alias:little"`
}

type tagged struct {
	base
	Note   *string   `msgpack:"note"`
	At     time.Time `msgpack:"at,omitempty"`
	Hidden int       `msgpack:"-"`
	Price  cents     `msgpack:"price"`
}

type point struct {
	//lint:ignore U1000 the library reads its tag
	_msgpack struct{} `msgpack:",as_array"`
	X, Y     uint8
}

type stamp time.Time

type stamped struct {
	time.Time
	N int
}

type link struct{ Next *link }

// comesBack checks that v is encoded as the JSON in want, and decoded as itself.
func comesBack[T any](t *testing.T, v T, want string) {
	t.Helper()
	data, err := govalue.Append(nil, v)
	if err == nil {
		err = value.Check(data)
	}
	if err != nil {
		t.Fatalf("%#v: %v", v, err)
	}
	plain, _ := value.ToAny(data)
	if text, _ := json.Marshal(value.ToJSON(plain)); string(text) != want {
		t.Errorf("%#v: got %s, want %s", v, text, want)
	}
	if got, err := govalue.Decode[T](data); err != nil || !reflect.DeepEqual(got, v) {
		t.Errorf("got %#v, %v; want %#v", got, err, v)
	}
}

func TestValuesComeBack(t *testing.T) {
	at := time.UnixMilli(1_700_000_000_123).UTC()
	comesBack(t, at, "1700000000123")
	comesBack(t, time.Time{}, "-62135596800000")
	comesBack(t, map[string][]*time.Time{"a": {&at, nil}}, `{"a":[1700000000123,null]}`)
	comesBack(t, map[time.Time]time.Time{at: at}, `{"1700000000123":1700000000123}`)
	comesBack(t, map[string]int{}, "[]")
	comesBack(t, map[string]string{}, "[]")
	comesBack(t, map[uint8]string{2: "b", 1: "a"}, `["a","b"]`)
	comesBack(t, map[any]any{int64(1): "a"}, `["a"]`)
	comesBack[any](t, map[any]any{int64(7): int64(300), "a": 1.5}, `{"7":300,"a":1.5}`)
	comesBack(t, []float32{0.5, 3, math.MaxFloat32}, "[0.5,3,3.4028234663852886e+38]")
	comesBack(t, []int64{value.MaxInteger, -value.MaxInteger}, "[9007199254740992,-9007199254740992]")
	comesBack(t, struct{ A, B []byte }{[]byte{}, nil}, `{"A":""}`)
	comesBack(t, [2]byte{'o', 'k'}, `"ok"`)
	comesBack(t, &struct{}{}, "[]")
	comesBack(t, tagged{base: base{-3}, Price: cents{5}}, `{"price":"5c","small":-3}`)
	comesBack(t, point{X: 1, Y: 2}, "[1,2]")
	comesBack(t, []registered{{"a"}}, `["a"]`)
	comesBack(t, netip.MustParseAddr("97.98.99.100"), `"abcd"`)
}

func TestAppendRefusesAndNamesTheField(t *testing.T) {
	ring, deep := &link{}, &link{}
	ring.Next = ring
	for range value.MaxDepth {
		deep = &link{deep}
	}
	var self any
	self = &self
	for want, v := range map[string]any{
		"Lines[1].ID: integer 9007199254740993 is beyond 2^53": struct{ Lines []struct{ ID int64 } }{
			[]struct{ ID int64 }{{1}, {value.MaxInteger + 1}}},
		"a: integer -9007199254740993 is beyond":  map[string]int64{"a": -value.MaxInteger - 1},
		"integer 18446744073709551615 is beyond":  uint64(math.MaxUint64),
		"beyond 2^53 milliseconds":                time.Unix(1<<60, 0),
		"Next.Next…: the value refers to itself":  ring,
		"the value refers to itself, or nests":    self,
		"tables nest deeper than 32":              deep,
		"[a]: a table cannot hold nil":            map[string]any{"a": []int(nil)},
		"a pointer to nil":                        new([]int),
		"a key must be an integer":                map[bool]int{true: 1},
		"[1]: the key comes twice":                map[any]int{int8(1): 1, 1.0: 2},
		"C: a chan int cannot be encoded":         struct{ C chan int }{},
		"a json.Number would become a string":     []any{json.Number("1")},
		"stamp would not be encoded whole":        stamp{},
		"stamped would not be encoded whole":      stamped{},
		"extension type 5":                        msgpack.RawMessage{0xd4, 5, 0},
		"an encoder has written less than one va": msgpack.RawMessage{0xdd, 0xff, 0xff, 0xff, 0xff},
	} {
		if _, err := govalue.Append(nil, v); !errors.Is(err, value.ErrInvalid) ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func decode[T any](v any) string {
	data, err := msgpack.Marshal(v)
	if err != nil {
		panic(err)
	}
	got, err := govalue.Decode[T](data)
	if errors.Is(err, value.ErrInvalid) {
		return err.Error()
	}
	return fmt.Sprint(got, err)
}

func TestDecodeCutsNothingOff(t *testing.T) {
	type m = map[string]any
	for _, c := range [][2]string{
		{decode[int8](300), "300 does not fit into int8"},
		{decode[uint32](-1), "-1 does not fit into uint32"},
		{decode[int](1.5), "1.5 does not fit into int"},
		{decode[float32](1e300), "1e+300 does not fit into float32"},
		{decode[float32](int64(1) << 53), "9.007199e+15 <nil>"},
		{decode[float32](0.1), "0.1 <nil>"},
		{decode[[]tagged]([]m{{"small": 128}}), "[0].small: 128 does not fit into int8"},
		{decode[base](m{"little": 128}), "little: 128 does not fit into int8"},
		{decode[point]([]int{1, 256}), "Y: 256 does not fit into uint8"},
		{decode[map[int8]int](map[int]int{200: 1}), "[200]: 200 does not fit into int8"},
		{decode[map[string]int]([]int{5}), "the key 1 of a list does not fit into string"},
		{decode[[3]int]([]int{5}), "a list of 1 does not fit into [3]int"},
		{decode[[3]byte]("ab"), "2 bytes do not fit into [3]uint8"},
		{decode[[]string](m{"a": 1}), "a table does not fit into []string"},
		{decode[tagged](m{"price": "free"}), "price: expected integer"},
		{decode[[]time.Time]([]any{nil}), "[0001-01-01 00:00:00 +0000 UTC] <nil>"},
		{decode[struct{ ID int }](m{"ID": 1, "id": 2, "new": 3}), "{1} <nil>"},
		{decode[link](m{"next": 1}), "govalue_test.link has no field \"next\", but \"Next\"; " +
			"mind the case, or add the tag `msgpack:\"next\"`"},
		{decode[[][1 << 20]int](make([]any, 100)), "the Go value would take more than 67115456 bytes"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestDecodeBelievesNoLength(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := govalue.Decode[[]string]([]byte{0xdd, 0x01, 0, 0, 0})
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, value.ErrInvalid) || n > 1<<16 {
		t.Errorf("got %v after %d bytes were allocated", err, n)
	}
}

// FuzzDecode compares Decode with value.ToAny.
func FuzzDecode(f *testing.F) {
	f.Add([]byte("\x82\xa5small\x05\x07\x92\xc0\xcb\x3f\xf8\x00\x00\x00\x00\x00\x00"))
	f.Add([]byte("\x82\x01\x02\x01\x03"))
	f.Add([]byte(strings.Repeat("\x91", 33) + "\xc0"))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = govalue.Decode[[]tagged](data)
		_, _ = govalue.Decode[map[int8]*tagged](data)
		got, err := govalue.Decode[any](data)
		want, wantErr := value.ToAny(data)
		if (err == nil) != (wantErr == nil) ||
			err == nil && fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", want) {
			t.Errorf("got %#v, %v; want %#v, %v", got, err, want, wantErr)
		}
	})
}

func TestInheritedEncoderDropsNoField(t *testing.T) {
	type host struct {
		netip.Addr
		Port int
	}
	_, encoding := govalue.Append(nil, &host{Port: 80})
	_, decoding := govalue.Decode[host](value.AppendString(nil, "abcd"))
	for _, err := range []error{encoding, decoding} {
		if err == nil || !strings.Contains(err.Error(), "host would not be encoded whole") {
			t.Errorf("got %v, want a refusal", err)
		}
	}
}

type account struct {
	ID      int    `json:"account_id,omitempty"`
	Balance int    `json:"cents" msgpack:"balance"`
	Secret  string `json:"-"`
}

func TestJSONTagIsASecondName(t *testing.T) {
	type m = map[string]any
	type swapped struct {
		A int `json:"B"`
		B int `json:"A"`
	}
	type outer struct {
		account
		Own int `json:"cents"`
	}
	for _, c := range [][2]string{
		{decode[account](m{"account_id": 7, "cents": 5, "-": "x"}), "{7 5 } <nil>"},
		{decode[account](m{"ID": 7, "balance": 5}), "{7 5 } <nil>"},
		{decode[account](m{"ID": 7, "account_id": "other"}), "{7 0 } <nil>"},
		{decode[account](m{"account_id": 7, "id": 1}), "{7 0 } <nil>"},
		{decode[map[string][]account](m{"a": []m{{"cents": 5}}}), "map[a:[{0 5 }]] <nil>"},
		{decode[swapped](m{"A": 1, "B": 2}), "{1 2} <nil>"},
		{decode[outer](m{"account_id": 7, "cents": 5}), "{{7 0 } 5} <nil>"},
		{decode[account](m{"cents": "x"}), `cents: "x" does not fit into int`},
		{decode[account](m{"ID": 7, "Cents": 5}), "govalue_test.account has no field \"Cents\", but " +
			"\"cents\"; mind the case, or add the tag `msgpack:\"Cents\"`"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
	comesBack(t, account{7, 5, ""}, `{"account_id":7,"balance":5}`)
}

func TestEmptyStructTakesAnyValue(t *testing.T) {
	type row struct {
		Value struct{}
		Key   int
	}
	for _, v := range []any{"OK", 5, true, nil, []int{1, 2}, map[string]int{"a": 1}} {
		if got := decode[struct{}](v); got != "{} <nil>" {
			t.Errorf("%v: got %q, want no error", v, got)
		}
		if got, want := decode[row]([]any{v, 7}), "{{} 7} <nil>"; got != want {
			t.Errorf("%v in a row: got %q, want %q", v, got, want)
		}
	}
}

func TestTableThatFillsNoFieldIsAnError(t *testing.T) {
	type m = map[string]any
	type lower struct{ cents int }
	type untagged struct {
		ID     int
		Secret string `json:"-"`
	}
	type nested struct {
		N    int `msgpack:"N"`
		Rows []untagged
	}
	for _, c := range [][2]string{
		{decode[lower](m{"cents": lower{5}.cents}), `none of the keys "cents" fills a field of ` +
			"govalue_test.lower: its field cents is not exported; capitalize it, and add a msgpack or " +
			"json tag"},
		{decode[*lower](m{"a": 1}), `none of the keys "a" fills a field of govalue_test.lower: it ` +
			`has no exported field without the tag msgpack:"-"`},
		{decode[nested](m{"N": 1, "Rows": []m{{}, {"a": 1}}}), `Rows[1]: none of the keys "a" fills a ` +
			"field of govalue_test.untagged: its fields are named ID, Secret; add msgpack or json tags"},
		{decode[[]untagged]([]m{{"a": 1}, {"ID": 5}, {"a": 1}}), "[{0 } {5 } {0 }] <nil>"},
		{decode[untagged](m{"ID": nil, "a": 1}), "{0 } <nil>"},
		{decode[untagged](m{}), "{0 } <nil>"},
		{decode[[]account]([]m{{"a": 1}, {"cents": 5}, {"a": 1}}), "[{0 0 } {0 5 } {0 0 }] <nil>"},
		{decode[account](m{"cents": nil, "a": 1}), "{0 0 } <nil>"},
		{decode[account](m{}), "{0 0 } <nil>"},
		{decode[struct{}](m{"a": 1}), "{} <nil>"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestStructWithTagsMayStayEmpty(t *testing.T) {
	type m = map[string]any
	type Standing struct {
		Banned bool `msgpack:"banned"`
	}
	type byJSON struct {
		Banned *bool `json:"banned"`
	}
	type optional struct {
		Banned bool `msgpack:",omitempty"`
	}
	type mixed struct {
		Banned bool `msgpack:"banned"`
		Local  int
		name   string
	}
	type inlined struct{ Standing }
	type behindPointer struct{ *Standing }
	type Clash struct {
		Local  int
		Banned bool `json:"banned"`
	}
	type notInlined struct {
		Local int
		Clash
	}
	type outer struct{ User Standing }
	row := m{"name": mixed{name: "ann"}.name}
	for i, c := range [][2]string{
		{decode[Standing](row), "{false} <nil>"},
		{decode[*Standing](row), "&{false} <nil>"},
		{decode[[]Standing]([]m{row, row}), "[{false} {false}] <nil>"},
		{decode[map[string]Standing](m{"a": row}), "map[a:{false}] <nil>"},
		{decode[byJSON](row), "{<nil>} <nil>"},
		{decode[optional](row), "{false} <nil>"},
		{decode[mixed](row), "{false 0 } <nil>"},
		{decode[inlined](row), "{{false}} <nil>"},
		{decode[behindPointer](row), "{<nil>} <nil>"},
		{decode[notInlined](row), "{0 {0 false}} <nil>"},
		{decode[outer](m{"User": row}), "{{false}} <nil>"},
		{decode[Standing](m{"Banned": true}), "govalue_test.Standing has no field \"Banned\", but " +
			"\"banned\"; mind the case, or add the tag `msgpack:\"Banned\"`"},
	} {
		if c[0] != c[1] {
			t.Errorf("case %d: got %q, want %q", i, c[0], c[1])
		}
	}
}
