package language

import (
	"math"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// addSteps is the price of adding decimal numbers.
const addSteps = 20

// add is m:add(key, n): it adds n to the value of the key, which is 0 if there is none, and returns
// the sum. Decimal text stays text.
func (s *interpreter) add(f *lua.Frame, args []lua.Value) []lua.Value {
	number, n := s.self(f, args), lua.Arg(args, 2)
	if !n.IsNumber() && !n.IsString() {
		f.Raisef("add: what is added must be a number, or decimal text, not %s", n.TypeName())
	}
	key := s.keyAt(f, args, 1)
	f.Charge(addSteps, 64)
	old := lua.Number(0)
	if n.IsString() {
		old = lua.String("0")
	}
	if val, ok := s.View.Get(number, key); ok {
		r := value.NewReader(script.Raw(s.current(f, number, script.Text(key), val)))
		t, _ := r.Next() // what is stored has been checked
		switch t.Kind {
		case value.Number:
			old = lua.Number(t.Number)
		case value.String:
			old = lua.Bytes(t.Bytes)
		default:
			f.Raisef("add: the value of '%s' is a %s, not a number or decimal text",
				shownValue(args[1]), t.Kind)
		}
	}
	if !isWhole(old) || !isWhole(n) {
		s.surcharge(f, decimalSteps, 0)
	}
	sum, err := s.sumOf(old, n)
	if err != nil {
		if s.Rules.Blame && n.IsString() && !f.IsConstant(2) && s.isMalformed(n) {
			blamer{s}.noteMalformed(f, "add", err.Error())
		}
		f.Raisef("add %s to '%s': %s", shownValue(n), shownValue(args[1]), err)
	}
	s.write(f, number, key, s.encoded(f, sum))
	return f.Give(sum)
}

// isWhole reports whether v is a number without a fraction.
func isWhole(v lua.Value) bool { return v.IsNumber() && v.Float() == math.Trunc(v.Float()) }

// sumOf adds n to old. The sum is text if old is.
func (s *interpreter) sumOf(old, n lua.Value) (lua.Value, error) {
	if old.IsNumber() && n.IsNumber() && (!s.Rules.ExactSums || isWhole(old) && isWhole(n)) {
		sum, err := addNumbers(old.Float(), n.Float())
		return lua.Number(sum), err
	}
	text, err := addDecimals(s.decimalText(old), s.decimalText(n))
	if err != nil || old.IsString() {
		return lua.String(text), err
	}
	x, err := strconv.ParseFloat(text, 64)
	if err == nil {
		x, err = addNumbers(x, 0)
	}
	if err == nil && s.Rules.ExactSums && strconv.FormatFloat(x, 'f', -1, 64) != text {
		err = errRounded
	}
	return lua.Number(x), err
}

// decimalText returns a string, or a number as text, for parseDecimal.
func (s *interpreter) decimalText(v lua.Value) string {
	if !v.IsString() {
		return lua.FormatNumber(v.Float())
	}
	if text := v.Text(); s.Rules.OrdinaryText && !strings.HasPrefix(text, "+-") {
		return strings.TrimPrefix(text, "+")
	}
	return v.Text()
}

// isMalformed reports whether add refuses a string, whatever it is added to.
func (s *interpreter) isMalformed(n lua.Value) bool {
	_, err := addDecimals("0", s.decimalText(n))
	return err != nil
}
