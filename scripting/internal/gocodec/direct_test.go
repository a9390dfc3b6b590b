package gocodec

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	library "github.com/vmihailenco/msgpack/v5"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

type (
	level  uint8
	label  string
	labels []label
	tree   struct {
		Name     string `json:"name"`
		Children []*tree
	}
	embedding struct{ tree }
	shouted   string // has a method that decodes it
	doubled   int    // has a decoder by Register, as have the next two
	counted   struct{ A int }
	wrapped   struct{ A int }
)

func (s *shouted) UnmarshalText(text []byte) error {
	*s = shouted(strings.ToUpper(string(text)))
	return nil
}

func init() {
	library.Register(doubled(0), nil, func(d *library.Decoder, v reflect.Value) error {
		n, err := d.DecodeInt64()
		v.SetInt(2*n + 1)
		return err
	})
	library.Register(counted{}, nil, func(d *library.Decoder, v reflect.Value) error {
		pairs, err := d.DecodeMap()
		v.Field(0).SetInt(int64(100 + len(pairs)))
		return err
	})
	library.Register(wrapped{}, nil, func(d *library.Decoder, v reflect.Value) error {
		var inner struct{ A int }
		err := d.DecodeValue(reflect.ValueOf(&inner).Elem())
		v.Field(0).SetInt(int64(inner.A + 1))
		return err
	})
}

var leafTypes = []any{
	false, 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0), uint32(0),
	uint64(0), uintptr(0), float32(0), 0.0, "", "", []byte{}, [2]byte{}, time.Time{}, time.Second,
	level(0), []level{}, label(""), labels{}, tree{}, embedding{}, shouted(""), doubled(0), counted{},
	wrapped{}, struct{}{}, library.RawMessage{},
}

var (
	fieldNames = []string{"A", "B", "Id", "ID", "Name"}
	keyNames   = []string{"A", "a", "b", "id", "ID", "name", "Name", "x", "", "-"}
	numbers    = []float64{
		0, 1, 2, 127, 128, 255, 256, 1 << 16, 1 << 31, 1 << 32, 1 << 53, -1, -129, -1 << 53, 0.1, 1e39,
		-62135596800000, math.Copysign(0, -1), math.Inf(1), math.NaN(), math.MaxFloat32, 1e-50,
	}
)

// drawer draws types, and values that mostly fit them.
type drawer struct{ *rand.Rand }

func pick[T any](d drawer, from []T) T { return from[d.IntN(len(from))] }

func (d drawer) typ(depth int) reflect.Type {
	switch n := d.IntN(12); {
	case n == 0:
		return anyType
	case depth <= 0 || n < 4:
		return reflect.TypeOf(pick(d, leafTypes))
	case n == 4:
		return reflect.PointerTo(d.typ(depth - 1))
	case n < 7:
		return reflect.SliceOf(d.typ(depth - 1))
	case n == 7:
		keys := []any{"", "", label(""), 0, level(0), shouted(""), doubled(0), 0.0}
		return reflect.MapOf(reflect.TypeOf(pick(d, keys)), d.typ(depth-1))
	}
	var fields []reflect.StructField
	names := slices.Clone(keyNames) // each once: the library logs a name that comes twice
	names = slices.DeleteFunc(names, func(n string) bool { return slices.Contains(fieldNames, n) })
	d.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for i, n := range d.Perm(len(fieldNames))[:d.IntN(len(fieldNames))] {
		tag := pick(d, []string{
			"", `msgpack:"` + names[i] + `"`, `json:"` + pick(d, keyNames) + `"`,
			fmt.Sprintf(`msgpack:"%s,alias:old%d" json:"%s"`, names[i], i, pick(d, keyNames)),
		})
		fields = append(fields, reflect.StructField{
			Name: fieldNames[n], Type: d.typ(depth - 1), Tag: reflect.StructTag(tag),
		})
	}
	return reflect.StructOf(fields)
}

func (d drawer) value(dst []byte, t reflect.Type, depth int) []byte {
	if t = indirect(t); t == anyType || d.IntN(25) == 0 {
		t = d.typ(min(depth, 1))
	}
	switch k, n := t.Kind(), d.IntN(4); {
	case d.IntN(15) == 0 || depth < 0:
		return pick(d, []func([]byte) []byte{
			value.AppendNil, func(b []byte) []byte { return value.AppendArray(b, 0) },
		})(dst)
	case k == reflect.Bool:
		return value.AppendBool(dst, n < 2)
	case k == reflect.String || isBytes(t):
		text := strings.Repeat(pick(d, keyNames), pick(d, []int{1, 1, 1, 2, 40, 300, 5000}))
		if n == 0 {
			return msgpack.AppendBytes(dst, []byte(text))
		}
		return value.AppendString(dst, text)
	case k == reflect.Slice:
		dst = value.AppendArray(dst, n)
		for range n {
			dst = d.value(dst, t.Elem(), depth-1)
		}
		return dst
	case k == reflect.Map:
		dst = value.AppendMap(dst, n)
		for range n {
			dst = d.value(d.value(dst, t.Key(), 0), t.Elem(), depth-1)
		}
		return dst
	case k == reflect.Struct && t != timeType:
		return d.record(dst, layoutOf(t), n, depth)
	case n == 0:
		return msgpack.AppendFloat(dst, pick(d, numbers))
	case n == 1:
		return value.AppendNumber(dst, pick(d, numbers))
	}
	return value.AppendNumber(dst, float64(d.IntN(100)))
}

func (d drawer) record(dst []byte, l *layout, n, depth int) []byte {
	if d.IntN(4) == 0 {
		dst = value.AppendArray(dst, len(l.fields))
		for _, f := range l.fields {
			dst = d.value(dst, f.typ, depth-1)
		}
		return dst
	}
	fields := map[string]field{pick(d, keyNames): {typ: anyType}}
	maps.Copy(fields, l.byName)
	maps.Copy(fields, l.byJSON)
	names := slices.Sorted(maps.Keys(fields))
	d.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = names[:min(n, len(names))]
	if d.IntN(20) == 0 {
		names = append(names, names...)
	}
	dst = value.AppendMap(dst, len(names))
	for _, name := range names {
		dst = d.value(value.AppendString(dst, name), fields[name].typ, depth-1)
	}
	return dst
}

// describe formats all that a program can see of a value, except capacities and addresses.
func describe(v reflect.Value) string {
	var parts []string
	switch k := v.Kind(); {
	case HasNil(v.Type()) && v.IsNil():
		return "nil"
	case k == reflect.Pointer || k == reflect.Interface:
		return fmt.Sprintf("%v(%s)", v.Elem().Type(), describe(v.Elem()))
	case v.CanFloat():
		return fmt.Sprintf("%x", math.Float64bits(v.Float()))
	case k == reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, describe(v.Field(i)))
		}
	case k == reflect.Slice && !isBytes(v.Type()):
		for i := range v.Len() {
			parts = append(parts, describe(v.Index(i)))
		}
	case k == reflect.Map:
		for key, element := range v.Seq2() {
			parts = append(parts, describe(key)+":"+describe(element))
		}
		slices.Sort(parts)
	default:
		return fmt.Sprintf("%#v", v)
	}
	return "{" + strings.Join(parts, ",") + "}"
}

// isDirect reports whether decodeDirect takes a value, and checks it against decodeFitted.
func isDirect(t *testing.T, src []byte, typ reflect.Type) bool {
	t.Helper()
	own := slices.Clone(src)
	got, ok := decodeDirect(own, typ)
	clear(own)
	if !ok { // the result shares no memory with the source
		return false
	}
	want, err := decodeFitted(src, typ, fitter{})
	if err != nil {
		t.Fatalf("%.200x as %v: got %.500s, want %v", src, typ, describe(got), err)
	}
	if got, want := describe(got), describe(want); got != want {
		t.Fatalf("%.200x as %v: got %.500s, want %.500s", src, typ, got, want)
	}
	return true
}

func TestDirectEqualsFitted(t *testing.T) {
	const types, values = 1500, 40
	taken := 0
	for seed := range uint64(types) {
		d := drawer{rand.New(rand.NewPCG(seed, 0))}
		typ := d.typ(3)
		for range values {
			src := d.value(nil, typ, 4)
			if isDirect(t, src, typ) {
				taken++
			}
			src[d.IntN(len(src))] = byte(d.Uint32())
			isDirect(t, src, typ)
			isDirect(t, src[:d.IntN(len(src))], typ)
		}
	}
	if all := types * values; taken < all/3 || taken > all*9/10 {
		t.Errorf("%d of %d values were decoded directly; the test needs both kinds", taken, all)
	}
}

func TestScalarsAreEncodedAsByTheLibrary(t *testing.T) {
	scalars := []any{"", "a", "\xff", strings.Repeat("a", 70_000), true, false, math.NaN()}
	for _, x := range append(slices.Clone(numbers), math.Copysign(0, -1), math.Inf(1)) {
		scalars = append(scalars, x)
	}
	for _, n := range []int64{0, -33, 1 << 32, 1<<53 - 1, 1 << 53, 1<<53 + 1, -1 << 53, -1<<53 - 1} {
		scalars = append(scalars, n, int(n))
	}
	for _, v := range scalars {
		got, ok := appendScalar(nil, v)
		want, err := appendReflected(nil, v, normalizer{dropsNil: true})
		if ok != (err == nil) || ok && !slices.Equal(got, want) {
			t.Errorf("%.20v: got %.20x, %v, want %.20x, %v", v, got, ok, want, err)
		}
	}
}

func FuzzDirect(f *testing.F) {
	for seed := range uint8(math.MaxUint8) {
		d := drawer{rand.New(rand.NewPCG(uint64(seed), 0))}
		f.Add(seed, d.value(nil, d.typ(3), 4))
	}
	f.Fuzz(func(t *testing.T, seed uint8, src []byte) {
		isDirect(t, src, drawer{rand.New(rand.NewPCG(uint64(seed), 0))}.typ(3))
		isDirect(t, src, anyType)
		isDirect(t, src, reflect.TypeFor[tree]())
	})
}

func TestDirectKeepsTheLimits(t *testing.T) {
	type nest []nest
	for _, typ := range []reflect.Type{anyType, reflect.TypeFor[nest]()} {
		for _, depth := range []int{value.MaxAnswerDepth, value.MaxAnswerDepth + 1} {
			src := []byte(strings.Repeat("\x91", depth) + "\xc0")
			if got, want := isDirect(t, src, typ), depth == value.MaxAnswerDepth; got != want {
				t.Errorf("%v at depth %d: got %v, want %v", typ, depth, got, want)
			}
		}
	}
	type large struct{ A [1 << 20]byte }
	src := append(value.AppendArray(nil, 100), strings.Repeat("\x90", 100)...)
	for _, typ := range []any{[]large{}, []*large{}} {
		if isDirect(t, src, reflect.TypeOf(typ)) {
			t.Errorf("100 bytes became a %T of 100 MiB", typ)
		}
	}
}

type orderRow struct {
	Key   int `msgpack:"key"`
	Value struct {
		Customer string    `json:"customer"`
		Placed   time.Time `msgpack:"placed"`
		State    label     `msgpack:"state"`
		Item     *string   `msgpack:"item"`
		Count    int       `msgpack:"count"`
	} `msgpack:"value"`
}

// page returns what a machine answers for m:range of 20 rows.
func page(t testing.TB) []byte {
	m, err := scripting.New(scripting.Source{Name: "m.lua", Text: []byte(`local m = state.map("m")
		return { name = "m", version = 1, commands = { page = function()
			for id = 100000, 119000, 997 do
				m:set(id, { customer = "account123", placed = id, state = "open", item = "tea", count = 1 })
			end
			return m:range { limit = 20 }
		end } }`)}, scripting.Config{Readers: 1, Language: scripting.NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	call, _ := scripting.EncodeCall("page")
	results, err := m.Apply(nil, []core.Entry{{Data: call}})
	if err != nil || results[0].Failure != nil {
		t.Fatal(results, err)
	}
	return results[0].Value
}

var pageTypes = map[string]reflect.Type{
	"structs": reflect.TypeFor[[]orderRow](), "any": anyType,
	"lists": reflect.TypeFor[[][]any](),
}

// It fails if the library has renamed the functions that hasDefaultDecoder looks for.
func TestPagesAreDecodedDirectly(t *testing.T) {
	for name, typ := range pageTypes {
		if !isDirect(t, page(t), typ) {
			t.Errorf("a page of %s was left to the library", name)
		}
	}
}

func BenchmarkPage(b *testing.B) {
	src := page(b)
	for _, name := range slices.Sorted(maps.Keys(pageTypes)) {
		b.Run(name+"/direct", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				decodeDirect(src, pageTypes[name])
			}
		})
		b.Run(name+"/fitted", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				_, _ = decodeFitted(src, pageTypes[name], fitter{})
			}
		})
	}
}
