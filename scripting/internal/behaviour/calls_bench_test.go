package behaviour

import (
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	stock "github.com/yuin/gopher-lua"
)

// onTables are functions that work on tables alone, so that any interpreter of Lua can run them.
const onTables = `return {
  put = function(t, key, value)
    local k = key
    t[k] = value
  end,
  transfer = function(t, from, to, amount)
    local a, b = t[from] or 0, t[to] or 0
    if a < amount then error("insufficient") end
    t[from] = a - amount
    t[to] = b + amount
    return a - amount
  end,
  total = function(order)
    local total = 0
    for i = 1, #order do
      local item = order[i]
      total = total + item.price * item.count
    end
    return total
  end,
  state = function()
    local t = { alice = 1e15, bob = 0 }
    for i = 1, 20 do t[i] = { name = "item", price = i, count = 2 } end
    return t
  end,
}`

// BenchmarkCalls measures calls of functions without a machine around them: in version 6 of the
// language and in version 5, with their meters, and in gopher-lua as it is, without one.
func BenchmarkCalls(b *testing.B) {
	for name, args := range map[string][]any{
		"put": {"alice", 1e15}, "transfer": {"alice", "bob", 1.0}, "total": nil,
	} {
		b.Run(name+"/6", func(b *testing.B) { benchModern(b, name, args) })
		b.Run(name+"/5", func(b *testing.B) { benchLegacy(b, name, args) })
		b.Run(name+"/gopher-lua", func(b *testing.B) { benchStock(b, name, args) })
	}
}

func benchModern(b *testing.B, name string, args []any) {
	p, err := lua.Compile(lua.File{Name: "plain.lua", Text: []byte(onTables)})
	if err != nil {
		b.Fatal(err)
	}
	vm := lua.New(lua.DefaultLimits())
	functions, err := vm.Load(p)
	if err != nil {
		b.Fatal(err)
	}
	state, err := vm.Call(functions.Table().Field("state"))
	if err != nil {
		b.Fatal(err)
	}
	f, values := functions.Table().Field(name), []lua.Value{state}
	for _, a := range args {
		if s, ok := a.(string); ok {
			values = append(values, lua.String(s))
		} else {
			values = append(values, lua.Number(a.(float64)))
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := vm.Call(f, values...); err != nil {
			b.Fatal(err)
		}
	}
}

// stockValues converts arguments for gopher-lua, behind the table that functions work on.
func stockValues(state stock.LValue, args []any) []stock.LValue {
	values := []stock.LValue{state}
	for _, a := range args {
		if s, ok := a.(string); ok {
			values = append(values, stock.LString(s))
		} else {
			values = append(values, stock.LNumber(a.(float64)))
		}
	}
	return values
}

func benchLegacy(b *testing.B, name string, args []any) {
	p, err := sandbox.Compile("plain.lua", []byte(onTables))
	if err != nil {
		b.Fatal(err)
	}
	vm := sandbox.New()
	result, err := vm.Load(p)
	if err != nil {
		b.Fatal(err)
	}
	call := func(name string, values []stock.LValue) stock.LValue {
		vm.Begin(vm.L.GetField(result, name).(*stock.LFunction))
		for _, v := range values {
			vm.L.Push(v)
		}
		v, problem := vm.Run(len(values))
		if problem != nil {
			b.Fatal(problem.Text())
		}
		return v
	}
	values := stockValues(call("state", nil), args)
	b.ReportAllocs()
	for b.Loop() {
		call(name, values)
	}
}

func benchStock(b *testing.B, name string, args []any) {
	L := stock.NewState()
	defer L.Close()
	if err := L.DoString(onTables); err != nil {
		b.Fatal(err)
	}
	functions := L.Get(-1)
	call := func(f stock.LValue, values []stock.LValue) stock.LValue {
		if err := L.CallByParam(stock.P{Fn: f, NRet: 1, Protect: true}, values...); err != nil {
			b.Fatal(err)
		}
		v := L.Get(-1)
		L.Pop(1)
		return v
	}
	values := stockValues(call(L.GetField(functions, "state"), nil), args)
	f := L.GetField(functions, name)
	b.ReportAllocs()
	for b.Loop() {
		call(f, values)
	}
}
