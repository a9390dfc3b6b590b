package tidelock_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// Inner and sample have fields of every kind that the library encodes. Call needs its type at
// compile time, so the test draws values of these.
type Inner struct {
	I8   int8
	U16  uint16 `msgpack:"u,omitempty"`
	F32  float32
	When time.Time
}

type pair struct {
	//lint:ignore U1000 the library reads its tag
	_msgpack struct{} `msgpack:",as_array"`
	A        *int32
	B        string
}

type sample struct {
	Inner
	Bool     bool
	I64      int64
	U64      uint64
	F64      float64
	Text     string `msgpack:"text"`
	Bytes    []byte
	Fixed    [3]byte
	Wait     time.Duration
	Any      any
	Pointer  **uint32
	List     []*Inner
	Lists    [][]int16
	Array    [2]float32
	Pairs    []pair
	ByName   map[string]Inner
	ByNumber map[int8]*string
	ByAny    map[any]any
	ByTime   map[time.Time][]bool
	ByFloat  map[float64]uint8
	Next     *sample
}

// fill draws a value. Times are whole milliseconds in UTC, and interfaces hold the types that they
// are decoded as: all else is documented to come back in that form.
func fill(t *rapid.T, v reflect.Value, depth int) {
	n := rapid.IntRange(-1, 3).Draw(t, "length") // negative: the zero value
	switch typ := v.Type(); {
	case n < 0 || depth > 5:
	case typ == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.UnixMilli(integer(t) >> 1).UTC()))
	case v.CanInt():
		v.SetInt(integer(t))
	case v.CanUint():
		v.SetUint(uint64(max(integer(t), 0)))
	case v.CanFloat():
		v.SetFloat(rapid.OneOf(rapid.Float64(), rapid.Just(2.0), rapid.Just(math.Inf(-1))).Draw(t, "x"))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString(string(rapid.SliceOf(rapid.Byte()).Draw(t, "text")))
	case v.Kind() == reflect.Interface:
		v.Set(reflect.ValueOf([]any{
			integer(t), "text", []any{0.5, nil, true}, map[any]any{integer(t) &^ 1: "x", "k": []any{}},
		}[n]))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(typ.Elem()))
		fill(t, v.Elem(), depth+1)
	default:
		fillTable(t, v, n, depth+1)
	}
}

func fillTable(t *rapid.T, v reflect.Value, n, depth int) {
	switch typ := v.Type(); v.Kind() {
	case reflect.Struct:
		for f, inner := range v.Fields() {
			if f.IsExported() && (typ.NumField() < 5 || rapid.IntRange(0, 3).Draw(t, f.Name) == 1) {
				fill(t, inner, depth)
			}
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(typ))
		isList := rapid.Bool().Draw(t, "keys from 1 on")
		for i := range n {
			key, element := reflect.New(typ.Key()).Elem(), reflect.New(typ.Elem()).Elem()
			fill(t, key, depth)
			if isList && key.CanInt() {
				key.SetInt(int64(i + 1))
			} else if !key.Comparable() {
				key.Set(reflect.ValueOf(int64(i + 1)))
			}
			fill(t, element, depth)
			v.SetMapIndex(key, element)
		}
	default:
		if v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(typ, n, n))
		}
		for i := range v.Len() {
			fill(t, v.Index(i), depth)
		}
	}
}

// integer is mostly within the limit, and often next to it.
func integer(t *rapid.T) int64 {
	if rapid.IntRange(0, 9).Draw(t, "edge") == 9 {
		return rapid.SampledFrom([]int64{value.MaxInteger, -value.MaxInteger, value.MaxInteger + 1,
			math.MinInt64}).Draw(t, "n")
	}
	return rapid.Int64Range(-value.MaxInteger, value.MaxInteger).Draw(t, "n")
}

// counted counts the requests that are sent.
type counted struct {
	tidelock.Conn
	sent int
}

func (c *counted) Do(ctx context.Context, r core.Request) (core.Reply, error) {
	c.sent++
	return c.Conn.Do(ctx, r)
}

func TestRandomValuesComeBackEqualOrAreNotSent(t *testing.T) {
	t.Parallel()
	c, ctx := &counted{Conn: servertest.Start(t, script)}, t.Context()
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	equal, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		var v sample
		fillTable(t, reflect.ValueOf(&v).Elem(), 0, 0)
		before := c.sent
		returned, err := tidelock.Call[sample](ctx, c, "put", "k", v)
		if errors.Is(err, tidelock.ErrArgument) && c.sent == before {
			refused++
			return
		}
		stored, queryErr := tidelock.Query[sample](ctx, c, "get", "k")
		if err != nil || queryErr != nil ||
			!reflect.DeepEqual([]sample{returned, stored}, []sample{v, v}) {
			t.Fatalf("got  %+v, %v\nand  %+v, %v\nwant %+v", returned, err, stored, queryErr, v)
		}
		equal++
	})
	counts := fmt.Sprintf("%d values came back equal, %d were refused", equal, refused)
	t.Log(counts)
	if equal < refused/2 {
		t.Errorf("%s: too few were sent", counts)
	}
}
