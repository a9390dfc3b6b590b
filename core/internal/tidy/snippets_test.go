package tidy

import (
	"strings"
)

// badSources are snippets with the number of findings of one rule, and how the first reads after
// the file's name. A count of zero is a snippet that the rule must let pass.
var badSources = []struct {
	rule   int
	name   string
	file   string // default core/x/x.go
	source string
	count  int
	first  string
}{
	{4, "constant", "", "package x\nconst a = core.FeatureLevel3", 1, "2: numbered level"},
	{4, "number", "", "package x\nvar a = g.FeatureLevel < 3 || m.FeatureLevel() > 1", 2, "2: numb"},
	{4, "feature", "", "package x\nvar a = core.FeatureLevel(g.FeatureLevel) < core.LevelUndo", 0, ""},
	{4, "unknown", "", "package x\nvar a = g.FeatureLevel == 0", 0, ""},
	{4, "languages", "scripting/language.go", "package x\nconst a = core.FeatureLevel3", 0, ""},

	{6, "named", "", "package x\nvar a, ok = s.(core.RoomStore)", 1, "2: type assertion on s"},
	{6, "literal", "", "package x\nvar a, ok = c.Store.(interface{ F() })", 1, "2: type assertion"},
	{6, "snapshots", "", "package x\nvar a, ok = store.(core.SnapshotStore)", 0, ""},

	{8, "no comment", "", "package x", 1, "1: no package comment"},
	{8, "blank line between", "", "// Package x is.\n\npackage x", 1, "3: no package comment"},
	{8, "wrong name", "", "// Package y is.\npackage x", 1, "1: the comment does not begin with"},
	{8, "command", "cli/x/x.go", "// Raft-node is.\npackage main", 0, ""},
	{8, "test only", "core/x/x_test.go", "package x", 0, ""},

	{9, "function", "", "package x\nfunc F() {}", 1, "2: F has no comment"},
	{9, "other name", "", "package x\n// It is.\nfunc F() {}", 1, `3: the comment of F begins w`},
	{9, "name is prefix", "", "package x\n// Fun is.\nfunc F() {}", 1, `3: the comment of F begins`},
	{9, "method", "", "package x\n// T is.\ntype T[A any] int\nfunc (t *T[A]) F() {}", 1, "4: F has"},
	{9, "hidden method", "", "package x\ntype t int\nfunc (x t) F() {}", 0, ""},
	{9, "type", "", "package x\ntype T int", 1, "2: T has no comment"},
	{9, "type in group", "", "package x\n// Ts.\ntype (\nT int\n)", 1, "4: T has no comment"},
	{9, "constants", "", "package x\nconst (\nA = 1 // one\n// It.\nB = 2\nC = 3\n)", 2, "5: the"},
	{9, "constant group", "", "package x\n// These.\nconst (\nA = 1\nB = 2\n)", 0, ""},
	{9, "variable", "", "package x\nvar V = 1", 1, "2: V has no comment"},
	{9, "good", "", "package x\n// F is.\nfunc F() {}\n// T, too.\ntype T int", 0, ""},

	{15, "mark", "", "package x\n// TO" + "DO: more\n", 1, "2: TO" + "DO"},
	{15, "in a test", "core/x/x_test.go", "package x\nvar a = 1 // FIX" + "ME\n", 1, "2: FIX" + "ME"},

	{16, "error", "", "package x\nvar a = strings.Contains(err.Error(), `b`)", 1, "2: strings.Cont"},
	{16, "failure", "", "package x\nvar a = strings.HasPrefix(f.Message, `b`)", 1, "2: strings.HasP"},
	{16, "input", "", "package x\nvar a = strings.HasPrefix(line, `b`)", 0, ""},
	{16, "texts", "core/x/texts.go", "package x\nvar a = strings.Contains(f.Message, `b`)", 0, ""},

	{17, "either", "", nilError("err != nil || a != b"), 1, "3: err may be nil"},
	{17, "case", "", "package x\nfunc f() error {\nswitch {\ncase a, err != nil:\n" +
		"return fmt.Errorf(\"%w\", err)\n}}", 1, "5: err may be nil"},
	{17, "both", "", nilError("err != nil && a != b"), 0, ""},
	{17, "asked again", "", nilError("err != nil || a != b { if err != nil"), 0, ""},

	{22, "function", "", "package x\nfunc f() {" + lines(70) + "}", 1, "2: f has 71 lines"},
	{22, "function just so", "", "package x\nfunc f() {" + lines(69) + "}", 0, ""},
	{22, "file", "", "package x\n" + lines(600), 1, "1: the file has 601 lines"},
	{22, "file just so", "", "package x\n" + lines(599), 0, ""},

	{23, "wide", "", "package x\n\n//" + strings.Repeat("é", 99), 1, "3: the line has 101 columns"},
	{23, "just so", "", "package x\n\n//" + strings.Repeat("é", 98), 0, ""},

	{25, "condition", "", "package x\nvar a = k == core.RequestA || k == core.RequestB ||\n" +
		"!(k != core.RequestC) || b", 1, "2: core.RequestA, core.RequestB, core.RequestC are listed"},
	{25, "case", "", "package x\nfunc f() { switch k {\ncase wire.OpA, wire.OpB, wire.OpC:\n}}", 1,
		"3: wire.OpA, wire.OpB, wire.OpC are listed"},
	{25, "list", "core/x.go", "package core\nvar a = []RequestKind{RequestA, RequestB, RequestC}", 1,
		"2: core.RequestA"},
	{25, "two", "", "package x\nvar a = k == core.RequestA || k == core.RequestB && " +
		"j != core.RequestA", 0, ""},
	{25, "table", "", "package x\nvar a = []int{wire.OpA: 1, wire.OpB: 2, wire.OpC: 3}", 0, ""},

	{28, "counter", "", "package x\nvar n, m int", 2, "2: n is neither error"},
	{28, "pool", "", "package x\nvar pool = sync.Pool{}", 1, "2: pool is"},
	{28, "called", "", "package x\nvar a = f()\nfunc f() int { return 1 }", 1, "2: a is"},
	{28, "struct", "", "package x\nvar a = t{}\ntype t struct{}", 1, "2: a is"},
	{28, "good", "", goodVariables, 0, ""},
	{28, "init", "", "package x\nfunc init() {\nRegister(1)\na := 1\n_ = a\n}", 2, "4: init does"},
	{28, "init registers", "", "package x\nfunc init() { y.RegisterStore[int](1) }", 0, ""},

	{30, "go", "core/raft/x.go", "package x\nfunc f() { go f() }", 1, "2: go statement"},
	{30, "clock", "core/raft/x.go", "package x\nimport _ \"time\"", 1, "2: import of time"},
	{30, "below", "core/engine/y/x.go", "package x\nimport _ \"log/slog\"", 1, "2: import of log"},
	{30, "map", "core/quorum/x.go", "package x\ntype m map[int]int\n" +
		"func f(a m, b []m) {\nfor range b {\nfor range a {}}}", 1, "5: range over a map"},
	{30, "generic map", "core/quorum/x.go", "package x\n" +
		"func f[M ~map[int]int](a M) {\nfor range a {}}", 1, "3: range over a map"},
	{30, "machine's go", inMachine + "upkeep/x.go", "package x\nfunc f() { go f() }", 1, "2: go"},
	{30, "machine's clock", inMachine + "deferred/x.go", "package x\nvar f = time.Now", 1, "2: use"},
	{30, "machine's rand", inMachine + "takeover/x.go", imports("math/rand/v2"), 1, "2: import"},
	{30, "time of the log", inMachine + "stored/x.go", "package x\nvar f = time.UnixMilli", 0, ""},
	{30, "view's clock", inMachine + "views/x.go", "package x\nvar f = time.Now", 0, ""},
	{30, "elsewhere", "core/node/x.go", "package x\nfunc f() { go f() }", 0, ""},
	{30, "test", "core/raft/x_test.go", "package x\nimport _ \"time\"", 0, ""},

	{31, "other module", "core/x.go", imports("example.org/x"), 1, "2: core must not import exam"},
	{31, "standard library", "core/x.go", imports("net/http"), 0, ""},
	{31, "core down", "core/x.go", imports(Module + "/core/raft"), 1, "2: core must not import"},
	{31, "raft up", "core/raft/x.go", imports(Module + "/core/engine"), 1, "2: core/raft must not"},
	{31, "node", "core/node/x.go", imports(Module + "/persist/wal"), 1, "2: core/node must not"},
	{31, "node's test", "core/node/x_test.go", imports(Module + "/persist/wal"), 0, ""},
	{31, "store", "persist/wal/x.go", imports(Module + "/core/node"), 1, "2: persist/wal must not"},
	{31, "store's own", "persist/wal/x.go", imports(Module + "/persist/vfs"), 0, ""},
	{31, "store and core", "persist/wal/x.go", imports(Module + "/core"), 0, ""},
	{31, "transport", "transport/tcp/x.go", imports(Module + "/cli/x"), 1, "2: transport/tcp must"},
	{31, "plugins", "transport/tcp/x.go", imports(Module + "/plugins"), 1, "2: transport/tcp must"},
	{31, "plugin.go", "transport/tcp/plugin.go", imports(Module + "/plugins"), 0, ""},
	{31, "core's plugin.go", "core/node/plugin.go", imports(Module + "/plugins"), 1, "2: core/node"},
	{31, "registry", "plugins/x.go", imports(Module + "/persist/wal"), 1, "2: plugins must not"},
	{31, "standard", "plugins/standard/x.go", imports(Module + "/persist/wal"), 0, ""},
	{31, "to server", inServer + "web/routes/x.go", imports(Module + "/plugins/server"), 1, "2: "},
	{31, "part up", inServer + "web/routes/x.go", importsPart("groups/replicas"), 1, "2: "},
	{31, "part sideways", inServer + "web/routes/x.go", importsPart("serving/guard"), 1, "2: "},
	{31, "part down", inServer + "web/routes/x.go", importsPart("storage/records"), 0, ""},
	{31, "part in its folder", inServer + "web/routes/x.go", importsPart("web/outbox"), 0, ""},
	{31, "layer up", "cli/internal/connect/x.go", imports(Module + "/cli/internal/cmd/log"), 1, "2: "},
	{31, "layer down", "cli/internal/cmd/log/x.go", imports(Module + "/cli/internal/connect"), 0, ""},
	{31, "view", inMachine + "views/x.go", imports(Module + "/" + inMachine + "current"), 1, "2: "},
	{31, "to views", inMachine + "upkeep/x.go", imports(Module + "/" + inMachine + "views"), 1, "2: "},
	{31, "view down", inMachine + "views/x.go", imports(Module + "/" + inMachine + "stored"), 0, ""},
	{31, "cli", "cli/x/x.go", imports(Module + "/core/node"), 0, ""},
	{31, "new tree", "new/x.go", imports("fmt"), 1, "2: no arrow says what new may import"},

	{24, "call", "", "package x\nfunc f() { if g(); ok {} }", 1, "2: the statement before"},
	{24, "other variable", "", "package x\nfunc f() { if m.a = 1; m.b > 0 {} }", 1, "2: the state"},
	{24, "test", "core/x/x_test.go", "package x\nfunc f() { if n++; ok {} }", 1, "2: the statement"},
	{24, "operand", "", "package x\nfunc f() { if m.a, b = g(); m.a > 0 {} }", 0, ""},
	{24, "declaration", "", "package x\nfunc f() { if a := g(); ok { h(a) } }", 0, ""},
	{24, "frozen", "scripting/internal/sandbox/x.go", "package x\nfunc f() { if g(); ok {} }", 0, ""},

	{39, "sleep", "core/x/x_test.go", "package x\nfunc f() { time.Sleep(1) }", 1, "2: call of time."},
	{39, "skip", "core/x/x_test.go", "package x\nfunc f(t T) { t.Skipf(\"\") }", 1, "2: call of t."},
	{39, "no test", "", "package x\nfunc f() { time.Sleep(1) }", 0, ""},
	{40, "race", "core/x/x_test.go", "package x\nvar n = testing.AllocsPerRun(1, f)", 1, "2: Allocs"},
	{40, "no race", "core/x/x_test.go",
		"//go:build !race\n\npackage x\nvar n = testing.AllocsPerRun(1, f)", 0, ""},
}

const goodVariables = `package x
var _ I = (*T)(nil)
var (
	ErrA = errors.New("x")
	errB = fmt.Errorf("y")
)
var names = [...]string{}
var byName = map[string]int{}
var typed table
var made = make(table)
var built = build()
var bytes = []byte(f())
var shut = func() chan int { return nil }()
var little = binary.LittleEndian
var point = &table{}
var registry struct{}
var expression = regexp.MustCompile("x")
//go:embed x
var embedded string
// version is set by -ldflags.
var version = "devel"
type table map[int]int
func build() [4]int { return [4]int{} }
`

func lines(n int) string { return strings.Repeat("\n", n) }

func imports(path string) string { return "package x\nimport _ \"" + path + "\"" }

// nilError wraps an error behind a condition.
func nilError(condition string) string {
	end := strings.Repeat("}", 1+strings.Count(condition+"{", "{"))
	return "package x\nfunc f() error { if " + condition + " {\nreturn fmt.Errorf(\"%w\", err)" + end
}

func importsPart(name string) string { return imports(Module + "/" + inServer + name) }
