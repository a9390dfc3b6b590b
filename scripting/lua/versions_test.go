package lua

import (
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestVersionsDiffer checks results of each switch that changes one, in versions 6 and 7.
func TestVersionsDiffer(t *testing.T) {
	const notInteger = "number has no integer representation"
	for _, c := range []struct{ source, in6, in7 string }{
		{`return ("%#08x"):format(255)`, "00000xff", "0x0000ff"},
		{`return ("%+.3u|%.0d|%#g|%5q|%E"):format(1, 0, 1, "", 1/0)`,
			`+1|0|1|   ""|inf`, `001||1.00000|""|INF`},
		{`return ("%d"):format(2^63)`, notInteger, notInteger},
		{`return ("%x"):format(2^64)`, notInteger, notInteger},
		{`return tonumber("+0x10")`, "nil", "16"},
		{`return "0x.8p1" + 0`, "attempt to perform arithmetic", "1"},
		{`return tonumber("+11", 2)`, "nil", "3"},
		{`return tonumber("1\0")`, "nil", "nil"},
		{`return tonumber("0." .. ("0"):rep(200000) .. "1e200001")`, "nil", "1"},
		{`return tonumber("9007199254740993" .. ("0"):rep(900) .. "1e-901")`, "nil", "9007199254740994"},
		{`return ("abc"):sub(2, math.huge)`, "bc", notInteger},
		{`return ("abc"):sub(2, 2^53)`, "bc", "bc"},
		{`return (("abc"):gsub(".", "x", 2^32))`, "xxx", notInteger},
		{`local t = {} table.insert(t, 2^40, 1) return next(t)`, "2147483647", notInteger},
		{`return math.ldexp(1, 2^32)`, "inf", notInteger},
		{`return ("%c"):format(2^32 + 65)`, "\xff", notInteger},
		{`error{message = "no such order"}`, "an error that is a table", "failed: no such order"},
		{`error{code = 404, message = 12}`, "an error that is a table", "failed: 12"},
		{`error{}`, "an error that is a table", "an error that is a table"},
		// A call that an error has ended is no longer nested.
		{`for i = 1, 3000 do pcall(pcall, error) end return 1`, "1", "1"},
		{`local t = setmetatable({}, {__tostring = type}) ` +
			`local function f(n) if n == 0 then return (tostring(t)) end return (f(n - 1)) end ` +
			`return (f(1998))`, "table", "stack overflow"},
	} {
		for version, want := range map[uint32]string{6: c.in6, 7: c.in7} {
			got := runIn(version, c.source)
			if got != want && !(strings.HasPrefix(got, "failed: ") && len(want) > 10 &&
				strings.Contains(got, want)) {
				t.Errorf("version %d: %s: got %q, want %q", version, c.source, got, want)
			}
		}
	}
}

// TestStackCountsAsMemory checks that each way to a deep stack ends at the limit of bytes.
func TestStackCountsAsMemory(t *testing.T) {
	for _, source := range []string{
		"tostring(setmetatable({}, {__tostring = tostring}))",
		"local function f() return " + strings.Repeat("not ", 300) + "f() end f()",
		"local function g(f) return " + strings.Repeat("not ", 300) + "f() end " +
			"local function f() return g(f) end f()",
		"local function f(...) return 1 + f(1, ...) end f()",
		"return setmetatable({}, {__index = function(t, k) return t[k] end}).x",
	} {
		p, err := Compile(File{Name: "deep.lua", Text: []byte(source)})
		if err != nil {
			t.Fatal(err)
		}
		_, err = RulesOf(7).New(Limits{Steps: 1e7, Bytes: 1 << 20}).Load(p)
		if e, ok := errors.AsType[*Error](err); !ok || !e.Limit ||
			!strings.Contains(err.Error(), "more than 1 MiB of memory") {
			t.Errorf("%.60s: got %v, want the limit of memory", source, err)
		}
	}
}

func TestFmodEqualsMathMod(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	numbers := []float64{0, math.Copysign(0, -1), 1, -1, 2, 0.1, 5e-324, 3e-310, 0x1p-1022,
		math.MaxFloat64, math.Inf(1), math.Inf(-1), math.NaN()}
	for range 60 {
		numbers = append(numbers, math.Float64frombits(r.Uint64()), float64(r.IntN(200)-100)/8)
	}
	for _, x := range numbers {
		for _, y := range numbers {
			if got, want := Number(fmod(x, y)), Number(math.Mod(x, y)); got != want {
				t.Errorf("fmod(%g, %g): got %g, want %g", x, y, got.Float(), want.Float())
			}
		}
	}
}

func TestIndexTextEqualsStringsIndex(t *testing.T) {
	c := converter{rand.New(rand.NewPCG(3, 4))}
	f := &RulesOf(7).New(Limits{1 << 40, 1 << 40}).first
	for range 5000 {
		s, sought := c.some("aaaaaaaaaaaaaaaaaaab", 200), c.some("aaaaaaaaaaaaaaaaaaab", 60)
		if got, want := f.indexText(s, sought), strings.Index(s, sought); got != want {
			t.Fatalf("%q in %q: got %d, want %d", sought, s, got, want)
		}
	}
}
