package lua

import "strings"

// maxRedirect is the maximum length of a chain of __index or __newindex.
const maxRedirect = 100

// metamethod returns the metamethod of v for an event, or nil.
func (f *Frame) metamethod(v Value, event string) Value {
	switch v.Kind() {
	case KindTable:
		if m := v.Table().meta; m != nil {
			return m.Field(event)
		}
	case KindString:
		if event == "__index" {
			return FromTable(f.vm.strings)
		}
	case KindObject:
		if o := v.Object(); o.Methods.meta != nil {
			return o.Methods.meta.Field(event)
		}
	}
	return Value{}
}

// maxCallable is the maximum length of a chain of tables that are each other's __call.
const maxCallable = 8

// canCall reports whether an operator calls a metamethod. __index and __newindex index a table.
func (f *Frame) canCall(m Value) bool {
	return m.callable() || f.vm.rules.CallableMetamethods && f.isCallableTable(m)
}

func (f *Frame) isCallableTable(v Value) bool {
	for i := 0; i < maxCallable && v.Kind() == KindTable; i++ {
		v = f.metamethod(v, "__call")
	}
	return v.callable()
}

// index returns o[k].
func (f *Frame) index(o, k Value, s *location) Value {
	f.chargeKey(k)
	if t := o.Table(); t != nil {
		if v := t.Get(k); v.n != 0 || t.meta == nil {
			return v
		}
	}
	return f.at(s).indexMeta(o, k, s)
}

// field returns o[k] for a constant string k with the hash h.
func (f *Frame) field(o, k Value, h uint32, s *location) Value {
	if t := o.Table(); t != nil {
		if v := t.field(k, h); v.n != 0 || t.meta == nil {
			return v
		}
	}
	return f.at(s).indexMeta(o, k, s)
}

// chargeRedirect charges for link i of a chain of __index or __newindex. The value itself and the
// first link cost only their key.
func (f *Frame) chargeRedirect(i int, k Value) {
	f.surchargeKey(k)
	if i > 1 {
		f.surcharge(2)
	}
}

func (f *Frame) indexMeta(o, k Value, s *location) Value {
	for i := range maxRedirect {
		f.chargeRedirect(i, k)
		if t := o.Table(); t != nil {
			if v := t.Get(k); !v.IsNil() || t.meta == nil {
				return v
			}
		} else if object := o.Object(); object != nil {
			if m := object.Methods.Get(k); !m.IsNil() {
				return m
			}
		}
		m := f.metamethod(o, "__index")
		if m.IsNil() {
			if o.Table() == nil {
				f.badIndex(o, k, s)
			}
			return Value{}
		}
		if m.callable() {
			return f.callMeta(m, o, k)
		}
		o = m
	}
	f.Raisef("loop in __index")
	return Value{}
}

// setIndex sets o[k] = v.
func (f *Frame) setIndex(o, k, v Value, s *location) {
	f.line = s.line
	f.chargeKey(k)
	if t := o.Table(); t != nil && t.meta == nil && !t.frozen && !k.IsNil() && !k.isNaN() {
		t.set(f, k, v)
		return
	}
	f.setIndexMeta(o, k, v, s)
}

func (f *Frame) setIndexMeta(o, k, v Value, s *location) {
	for i := range maxRedirect {
		f.chargeRedirect(i, k)
		m := Value{}
		if t := o.Table(); t != nil {
			if t.meta != nil && t.Get(k).IsNil() {
				m = t.meta.Field("__newindex")
			}
			if m.IsNil() {
				f.RawSet(t, k, v)
				return
			}
		} else if object := o.Object(); object != nil {
			f.Raisef("%s has no fields to assign%s", object.Name, hint(object.Hints.SetIndex))
		} else if m = f.metamethod(o, "__newindex"); m.IsNil() {
			f.badIndex(o, k, s)
		}
		if m.callable() {
			f.callMeta(m, o, k, v)
			return
		}
		o = m
	}
	f.Raisef("loop in __newindex")
}

// RawSet sets t[k] = v without metamethods.
func (f *Frame) RawSet(t *Table, k, v Value) {
	switch {
	case t.frozen:
		f.raiseFrozen()
	case k.IsNil():
		f.Raisef("table index is nil")
	case k.isNaN():
		f.Raisef("table index is NaN")
	}
	t.set(f, k, v)
}

func (f *Frame) raiseFrozen() {
	f.Raisef("attempt to change a table that was made while the script loaded; " +
		"it is read-only now: keep what must last in state.map")
}

// equal returns a == b.
func (f *Frame) equal(a, b Value) bool {
	if a.n == b.n && isLong(a) && (a.p != b.p || f.vm.rules.EqualityByLength) {
		f.chargeKey(a)
	}
	return Equal(a, b) || f.equalMeta(a, b)
}

// chargeKey charges steps for comparing or hashing a long string. Short ones cost nothing extra.
func (f *Frame) chargeKey(k Value) {
	if isLong(k) {
		f.chargeSteps(int64(k.n&lengths) / stepBytes)
	}
}

// equalMeta compares two different tables by their common metamethod __eq, if they have one.
func (f *Frame) equalMeta(a, b Value) bool {
	x, y := a.Table(), b.Table()
	if x == nil || y == nil || x.meta == nil || y.meta == nil {
		return false
	}
	m := x.meta.Field("__eq")
	return f.canCall(m) && Equal(m, y.meta.Field("__eq")) && f.callMeta(m, a, b).Truth()
}

// less returns a < b, or a <= b if orEqual is set.
func (f *Frame) less(a, b Value, orEqual bool) bool {
	switch {
	case a.IsNumber() && b.IsNumber():
		return a.Float() < b.Float() || orEqual && a.Float() == b.Float()
	case a.IsString() && b.IsString():
		f.Charge(min(len(a.Text()), len(b.Text()))/stepBytes, 0)
		order := strings.Compare(a.Text(), b.Text())
		return order < 0 || orEqual && order == 0
	}
	if a.Kind() == b.Kind() {
		event := "__lt"
		if orEqual {
			event = "__le"
		}
		if m := f.metamethod(a, event); f.canCall(m) && Equal(m, f.metamethod(b, event)) {
			return f.callMeta(m, a, b).Truth()
		}
		if m := f.metamethod(a, "__lt"); orEqual && f.canCall(m) && Equal(m, f.metamethod(b, "__lt")) {
			return !f.callMeta(m, b, a).Truth()
		}
	}
	if a.TypeName() == b.TypeName() {
		f.Raisef("attempt to compare two %s values", a.TypeName())
	}
	f.Raisef("attempt to compare %s with %s", a.TypeName(), b.TypeName())
	return false
}
