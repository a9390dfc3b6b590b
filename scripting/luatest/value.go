package luatest

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// shown formats a Lua value for messages.
func (s *suite) shown(v lua.Value) string {
	if args, ok := requestIn(v); ok {
		return "request(" + s.shown(args[0]) + ")"
	}
	b, err := s.values.Encode(v)
	if err != nil {
		return "a " + v.TypeName()
	}
	return show(b)
}

// maxSpan is the greatest key up to which spanGaps extends a list.
const maxSpan = 1 << 16

// spanGaps returns a copy of a decoded value in which the length of each table is its greatest
// integer key, as in version 5 of the language. Tests of that version unpack such results.
func (s *suite) spanGaps(v lua.Value) lua.Value {
	from, length := v.Table(), 0
	if from == nil {
		return v
	}
	for k := range from.All {
		if k.IsNumber() && k.Float() <= maxSpan {
			length = max(length, int(k.Float()))
		}
	}
	if !s.vm.Take(length/8, 16*length) {
		return v // the test ends at its next step
	}
	to := lua.List(slices.Repeat([]lua.Value{lua.Bool(true)}, length))
	for i := 1; i < length; i++ {
		if from.Index(i).IsNil() {
			s.vm.Fill(to, lua.Number(float64(i)), lua.Value{})
		}
	}
	for k, element := range from.All {
		s.vm.Fill(to, k, s.spanGaps(element))
	}
	return lua.FromTable(to)
}

// maxShown is the maximum length of a value in messages.
const maxShown = 500

// Show formats a canonical value, such as a result, as Lua source. It truncates long ones.
func Show(canonical []byte) string { return show(canonical) }

// show formats a canonical value as Lua source.
func show(canonical []byte) string {
	var b strings.Builder
	r := value.NewReader(canonical)
	if err := showNext(&b, &r); err != nil {
		return err.Error()
	}
	if b.Len() > maxShown {
		return b.String()[:maxShown] + "..."
	}
	return b.String()
}

func showNext(b *strings.Builder, r *value.Reader) error {
	token, err := r.Next()
	if err != nil {
		return err
	}
	switch token.Kind {
	case value.Nil:
		b.WriteString("nil")
	case value.Bool:
		b.WriteString(strconv.FormatBool(token.Bool))
	case value.Number:
		b.WriteString(lua.FormatNumber(token.Number))
	case value.String:
		b.WriteString(strconv.Quote(string(token.Bytes)))
	case value.Array, value.Map:
		return showTable(b, r, token)
	}
	return nil
}

func showTable(b *strings.Builder, r *value.Reader, head value.Token) error {
	if head.Kind == value.Map && head.Len == 0 {
		b.WriteString("json.object()")
		return nil
	}
	b.WriteString("{")
	for i := range head.Len {
		if i > 0 {
			b.WriteString(", ")
		}
		if head.Kind == value.Map {
			if err := showKey(b, r); err != nil {
				return err
			}
		}
		if ahead := *r; isNil(&ahead) {
			*r = ahead
			b.WriteString("json.null")
		} else if err := showNext(b, r); err != nil {
			return err
		}
	}
	b.WriteString("}")
	return nil
}

// isNil reads a token, and reports whether it is nil.
func isNil(r *value.Reader) bool {
	token, err := r.Next()
	return err == nil && token.Kind == value.Nil
}

func showKey(b *strings.Builder, r *value.Reader) error {
	key, err := r.Next()
	switch {
	case err != nil:
		return err
	case key.Kind == value.Number:
		b.WriteString("[" + lua.FormatNumber(key.Number) + "] = ")
	case isName(string(key.Bytes)):
		b.WriteString(string(key.Bytes) + " = ")
	default:
		b.WriteString("[" + strconv.Quote(string(key.Bytes)) + "] = ")
	}
	return nil
}

// isName reports whether a table constructor may have a key without brackets.
func isName(s string) bool {
	letters := "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_"
	return s != "" && strings.ContainsAny(s[:1], letters) &&
		strings.Trim(s, letters+"0123456789") == ""
}

// showCall formats a call as a test has it.
func showCall(name string, args []any) string {
	shown := []string{strconv.Quote(name)}
	for _, arg := range args {
		b, err := value.FromAnyExact(nil, arg)
		if err != nil {
			return name + ": " + err.Error()
		}
		shown = append(shown, show(b))
	}
	return "(" + strings.Join(shown, ", ") + ")"
}
