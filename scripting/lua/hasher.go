package lua

import (
	"crypto/sha256"
	endian "encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// maxHashed limits the work of a Hasher. A value counts one, and so do hashedBytes of a string.
const maxHashed, hashedBytes = 1 << 20, 64

// Hasher hashes functions of a loaded script, so that a later text can be checked to have the same.
// The hashes are part of the language. They cover:
//   - the syntax trees, without layout, comments and lines;
//   - recursively, the values of the local and global variables that the functions use, of the
//     modules that they require, and of the methods that the script has added to strings;
//   - of a table that a function uses only by constant keys, as in util.round, just those fields.
//
// The functions, tables and objects of the host count by name.
type Hasher struct {
	vm     *VM
	names  map[Value]string
	object func(*Object) string
	left   int
	used   map[*proto][]mention // those that refer to something outside the function

	// The state of Sum.
	sum      Sum
	numbers  map[Value]int // of tables and closures, in the order in which they were found
	closures []*closure    // found, and yet to be visited
	links    []byte        // which value is which
	uses     map[string]map[[sha256.Size]byte]bool
}

// Sum is the result of Hasher.Sum.
type Sum struct {
	Hash [sha256.Size]byte

	// Uses has a hash for each variable or field, such as RATE or util.round. That of a function
	// covers its text alone, so a change shows under the name of what was changed.
	Uses map[string][sha256.Size]byte

	Objects map[*Object]bool // those that the functions can reach
}

// NewHasher returns a Hasher, which owns names. Those are for the tables and functions of the host
// that no global variable has had. object returns the name of an object.
func (vm *VM) NewHasher(names map[Value]string, object func(*Object) string) *Hasher {
	for _, name := range slices.Sorted(maps.Keys(vm.libraries)) {
		if v := vm.libraries[name]; v.n == tagTable {
			names[v] = name
		}
	}
	return &Hasher{
		vm: vm, names: names, object: object, left: maxHashed, used: map[*proto][]mention{},
	}
}

// Sum hashes a list of values. It fails if all calls together have reached too many others.
func (h *Hasher) Sum(values ...Value) (Sum, error) {
	h.sum = Sum{Uses: map[string][sha256.Size]byte{}, Objects: map[*Object]bool{}}
	h.numbers, h.uses, h.links = map[Value]int{}, map[string]map[[sha256.Size]byte]bool{}, nil
	h.visit(FromTable(List(values)))
	for ; len(h.closures) > 0 && h.left >= 0; h.closures = h.closures[1:] {
		for _, m := range h.mentionsOf(h.closures[0].proto) {
			h.use(h.resolve(h.closures[0], m))
		}
	}
	if h.left < 0 {
		return Sum{}, fmt.Errorf("more than %d values", maxHashed)
	}
	for name, sums := range h.uses {
		var all []byte
		for _, sum := range slices.SortedFunc(maps.Keys(sums), compareSums) {
			all = append(all, sum[:]...)
		}
		h.sum.Uses[name] = sha256.Sum256(all)
	}
	h.sum.Hash = sha256.Sum256(h.links)
	return h.sum, nil
}

func compareSums(a, b [sha256.Size]byte) int { return slices.Compare(a[:], b[:]) }

// mentionsOf returns the mentions that may refer to something outside a function.
func (h *Hasher) mentionsOf(p *proto) []mention {
	used, ok := h.used[p]
	if ok {
		return used
	}
	isOutside := map[string]bool{}
	for _, name := range p.captured {
		isOutside[name] = true
	}
	for _, read := range h.vm.program.reads[p.readsLo:p.readsHi] {
		isOutside[read.Global] = true
	}
	h.left -= len(p.outline().mentions)
	used = slices.DeleteFunc(p.outline().sorted(), func(m mention) bool {
		return m.kind == ofVariable && !isOutside[m.path[0]] ||
			m.kind == ofMethod && h.vm.strings.Field(m.path[0]).n != tagClosure
	})
	if isOutside[environment] {
		used = append(used, mention{ofVariable, []string{environment}})
	}
	h.used[p] = used
	return used
}

// resolve returns the value of a mention, as far as its path needs no metamethod.
func (h *Hasher) resolve(c *closure, m mention) (name string, v Value) {
	h.left -= len(m.path)
	switch name = m.path[0]; m.kind {
	case ofMethod:
		return "string." + name, h.vm.strings.Field(name)
	case ofModule:
		for _, module := range ModulesOf(name) {
			if v = h.vm.required[module]; !v.IsNil() {
				break
			}
		}
		return name, v
	}
	if i := slices.Index(c.proto.captured, name); i < 0 {
		v = h.vm.Global(name)
	} else if v = c.upvalues[i]; v.isCell() {
		v = v.cell().v
	}
	n := 1
	for ; n < len(m.path); n++ {
		t := v.Table()
		if t == nil || t.meta != nil && t.Field(m.path[n]).IsNil() {
			break
		}
		v = t.Field(m.path[n])
	}
	return strings.Join(m.path[:n], "."), v
}

// use hashes the value of a variable.
func (h *Hasher) use(name string, v Value) {
	_, isKnown := h.numbers[v]
	h.left -= len(name) / hashedBytes
	h.links = appendText(h.links, name)
	sum := h.visit(v)
	if h.uses[name] == nil {
		h.uses[name] = map[[sha256.Size]byte]bool{sum: true}
	} else if !isKnown {
		h.uses[name][sum] = true
	}
}

// visit hashes a value with the tables in it that are new. Of a closure it takes the text.
func (h *Hasher) visit(root Value) (sum [sha256.Size]byte) {
	hash := sha256.New()
	var buf []byte
	for open := []Value{root}; len(open) > 0 && h.left >= 0; open = open[1:] {
		v, before := open[0], len(open)
		if v.n == tagClosure && h.isNew(v) {
			h.closures = append(h.closures, v.closure())
		} else if v.n == tagTable && h.isNew(v) {
			open = h.appendInside(open, v)
		}
		buf = endian.AppendUvarint(h.appendValue(buf[:0], v), uint64(len(open)-before))
		h.left -= 1 + len(buf)/hashedBytes
		hash.Write(buf)
	}
	hash.Sum(sum[:0])
	h.links = append(h.links, sum[:]...)
	return sum
}

// isNew numbers a table or a closure, and reports whether it had no number.
func (h *Hasher) isNew(v Value) bool {
	n, ok := h.numbers[v]
	if !ok {
		n = len(h.numbers)
		h.numbers[v] = n
	}
	h.links = endian.AppendUvarint(h.links, uint64(n))
	return !ok
}

// appendInside appends the keys and values of a table, in the order of pairs, and its metatable. Of
// a table of the host, which later versions may extend, it takes only the functions of the script.
func (h *Hasher) appendInside(dst []Value, v Value) []Value {
	t, isOfHost := v.Table(), h.names[v] != ""
	for k, field := range t.All {
		if !isOfHost || field.n == tagClosure {
			dst = append(dst, k, field)
		}
	}
	if t.meta != nil {
		dst = append(dst, FromTable(t.meta))
	}
	return dst
}

// appendValue appends a value without those that it refers to.
func (h *Hasher) appendValue(dst []byte, v Value) []byte {
	dst = append(dst, byte(v.Kind()))
	switch v.Kind() {
	case KindString:
		return appendText(dst, v.Text())
	case KindClosure:
		p := v.closure().proto // a method has a parameter that its syntax tree lacks
		return append(append(dst, byte(p.parameters)), p.outline().sum[:]...)
	case KindTable:
		return appendText(append(dst, byte(v.Table().tag)), h.names[v])
	case KindObject:
		h.sum.Objects[v.Object()] = true
		return appendText(dst, h.object(v.Object()))
	case KindNative:
		return appendText(appendText(dst, h.names[v]), v.DeclaredName())
	}
	if v.isNaN() { // its sign depends on the processor
		v = Number(v.Float())
	}
	return endian.BigEndian.AppendUint64(dst, v.n)
}
