package lua

var tableLibrary = map[string]Native{
	"concat": tableConcat, "insert": tableInsert, "maxn": tableMaxn, "remove": tableRemove,
	"sort": tableSort, "unpack": unpack,
}

func tableConcat(f *Frame, args []Value) []Value {
	t, separator := f.TableArg(args, 0), ""
	if !Arg(args, 1).IsNil() {
		separator = f.TextArg(args, 1)
	}
	i, j := f.int32Arg(args, 2, 1), f.int32Arg(args, 3, t.Len())
	var b []byte
	for k := i; k <= j; k++ {
		v := t.Index(k)
		s, ok := f.toText(v)
		if !ok {
			f.Raisef("invalid value (a %s) at index %d in table for 'concat'", v.TypeName(), k)
		}
		f.checkLength(len(b) + len(s) + len(separator))
		f.Charge(1+len(s)/stepBytes, 2*(len(s)+len(separator)))
		f.surcharge(len(separator) / stepBytes)
		b = append(b, s...)
		if k < j {
			b = append(b, separator...)
		}
	}
	return f.Give(Bytes(b))
}

func tableInsert(f *Frame, args []Value) []Value {
	t := f.writableTable(args, 0)
	n := t.Len()
	switch len(args) {
	case 2:
		t.set(f, integer(n+1), args[1])
		return nil
	case 3:
	default:
		f.Raisef("wrong number of arguments to 'insert'")
	}
	at := f.int32Arg(args, 1)
	end := max(n+1, at)
	f.Charge((end-at)/stepItems+1, 0)
	if v := args[2]; at >= 1 && at <= n && !v.IsNil() {
		t.push(f, t.list[n-1])
		copy(t.list[at:], t.list[at-1:n])
		t.list[at-1] = v
		t.moveToList(f)
		return nil
	}
	for i := end; i > at; i-- { // as Lua 5.1 does for nil, and for positions outside the list
		f.Charge(1, 0)
		t.set(f, integer(i), t.Index(i-1))
	}
	t.set(f, integer(at), args[2])
	return nil
}

func tableRemove(f *Frame, args []Value) []Value {
	t := f.writableTable(args, 0)
	n := t.Len()
	at := f.int32Arg(args, 1, n)
	if at < 1 || at > n {
		return nil
	}
	f.Charge((n-at)/stepItems+1, 0)
	removed := t.list[at-1]
	copy(t.list[at-1:], t.list[at:])
	t.list[n-1] = Value{}
	t.trim()
	return f.Give(removed)
}

// tableMaxn implements table.maxn: the greatest numeric key.
func tableMaxn(f *Frame, args []Value) []Value {
	t := f.TableArg(args, 0)
	f.Charge(len(t.entries)/stepItems, 0)
	greatest := float64(t.Len())
	for i := range t.entries {
		if e := &t.entries[i]; !e.value.IsNil() && e.key.IsNumber() {
			greatest = max(greatest, e.key.Float())
		}
	}
	return f.Give(Number(greatest))
}

// tableSort implements table.sort as a merge sort. It does not use package sort, because the order
// of comparisons, which scripts can observe, must not depend on the version of Go. It ends even if
// the comparison is inconsistent.
func tableSort(f *Frame, args []Value) []Value {
	t := f.writableTable(args, 0)
	n := t.Len()
	f.Charge(n, 2*n*int(valueBytes))
	from, to := append([]Value(nil), t.list...), make([]Value, n)
	less := f.lessFunc(Arg(args, 1))
	for width := 1; width < n; width *= 2 {
		for lo := 0; lo < n; lo += 2 * width {
			mid, hi := min(lo+width, n), min(lo+2*width, n)
			merge(to[lo:hi], from[lo:mid], from[mid:hi], less)
		}
		from, to = to, from
	}
	for i, x := range from { // the comparison may have changed the table
		t.set(f, integer(i+1), x)
	}
	return nil
}

func merge(dst, a, b []Value, less func(x, y Value) bool) {
	for k := range dst {
		if len(a) > 0 && (len(b) == 0 || !less(b[0], a[0])) {
			dst[k], a = a[0], a[1:]
		} else {
			dst[k], b = b[0], b[1:]
		}
	}
}

// lessFunc returns the comparison for tableSort: the function by, or the operator < if by is nil.
func (f *Frame) lessFunc(by Value) func(x, y Value) bool {
	if by.IsNil() {
		return func(x, y Value) bool {
			f.Charge(2, 0)
			return f.less(x, y, false)
		}
	}
	return func(x, y Value) bool {
		f.Charge(2, 0)
		out := f.Call(by, x, y)
		return len(out) > 0 && out[0].Truth()
	}
}
