package language

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// This file has direct paths for common operations. Their results, errors, steps and bytes are
// those of the general paths; TestDirectPathsEqualGeneralOnes compares them.

// accessors implements lua.Accessors for a map that needs none of the checks of self.
type accessors struct {
	s      *interpreter
	number int
}

// findAccessors gives accessors to the maps that can have them, once the script has loaded. A map
// that converts its rows cannot, because reading it calls the script.
func (s *interpreter) findAccessors() {
	for number, o := range s.declared {
		c := &s.Collections[number]
		if !c.Single && c.Of == 0 && !c.Converts && len(s.Companions) < fewCollections {
			o.Accessors = &accessors{s, number}
		}
	}
}

// enter has the effects of self.
func (a *accessors) enter() {
	if a.s.within != nil || a.s.row != "" {
		a.s.within, a.s.row = nil, ""
	}
	a.s.Uses(a.number)
}

// Get implements lua.Accessors.
func (a *accessors) Get(f *lua.Frame, key lua.Value) lua.Value {
	s := a.s
	s.notInConvert(f, "state")
	a.enter()
	if key.IsString() {
		if val, ok := s.Fetcher.Next(a.number, key.Text()); ok {
			f.Charge(script.KeySteps(len(key.Text())), 0)
			return s.stored(f, a.number, val)
		}
	}
	return s.get(f, a.number, key)
}

// Set implements lua.Accessors.
func (a *accessors) Set(f *lua.Frame, key, v lua.Value) {
	a.s.notInConvert(f, "state")
	a.enter()
	a.s.set(f, a.number, key, v)
}

// maxRecord is the maximum number of fields for encodeRecord, which sorts them by insertion.
const maxRecord = 16

// encodeRecord is encodeTable for a few named fields that are booleans, numbers and strings. For
// other tables, and near a limit, it charges nothing and returns false.
func (s *interpreter) encodeRecord(dst []byte, t *lua.Table) (_ []byte, ok bool) {
	n := t.Entries()
	if n == 0 || n > maxRecord || s.isGeneral {
		return nil, false
	}
	var order [maxRecord]uint8
	names, texts, copying := 0, 0, 0 // bytes, bytes, steps
	for i := range n {
		k, v := t.Entry(i)
		switch {
		case !k.IsString():
			return nil, false
		case v.IsString():
			texts, copying = texts+len(v.Text()), copying+copySteps(len(v.Text()))
		case !v.IsNumber() && v.Kind() != lua.KindBool:
			return nil, false
		}
		names += len(k.Text())
		at := i
		for ; at > 0; at-- {
			if before, _ := t.Entry(int(order[at-1])); isLess(before.Text(), k.Text()) {
				break
			}
			order[at] = order[at-1]
		}
		order[at] = uint8(i)
	}
	const heads = 16 * (maxRecord + 1) // more than the bytes of all heads and numbers
	if names > value.MaxKey || len(dst)+heads+names+texts > value.MaxSize ||
		!s.vm.TakeIfLeft(s.recordSteps(n, names)+s.surcharged(copying), n*script.PairCost) {
		return nil, false
	}
	s.copied += texts
	dst = value.AppendMap(dst, n)
	for _, i := range order[:n] {
		k, v := t.Entry(int(i))
		switch dst = value.AppendString(dst, k.Text()); {
		case v.IsNumber():
			dst = value.AppendNumber(dst, v.Float())
		case v.IsString():
			dst = value.AppendString(dst, v.Text())
		default:
			dst = value.AppendBool(dst, v.Truth())
		}
	}
	return dst, true
}

// recordSteps returns what encodeTable charges for n fields whose names have so many bytes,
// excluding their values. No field may have been removed.
func (s *interpreter) recordSteps(n, names int) int {
	return 2*(n+n/8) + s.surcharged(sortSteps(n, names))
}

// surcharged returns the steps that spendMore would charge.
func (s *interpreter) surcharged(steps int) int {
	if s.Rules.WorstCasePrices {
		return steps
	}
	return 0
}

// isLess is a < b. Most names differ in their first byte.
func isLess(a, b string) bool {
	if a != "" && b != "" && a[0] != b[0] {
		return a[0] < b[0]
	}
	return a < b
}
