package tidy

import (
	"bytes"
	"go/ast"
	"go/types"
	"path"
	"slices"
	"strconv"
	"strings"
)

// pure are the trees under rule 30.
var pure = []string{
	"core/raft", "core/engine", "core/quorum",
	inServer + "storage/capacity", inServer + "members/roster",
}

// impure are the trees of the standard library that the pure core must not import: clocks,
// chance, concurrency, input and output, and maps, whose iterators come in any order.
var impure = []string{
	"time", "sync", "math/rand", "crypto/rand", "log", "os", "net", "io", "syscall", "runtime",
	"context", "maps", "unsafe", Module + "/core/sleep",
}

// isPure reports whether rule 30 holds for the package.
func isPure(dir string) bool { return withinAny(dir, pure) }

// checkPure is rule 30.
func checkPure(p *Package, report Report) {
	if !isPure(p.Path) {
		return
	}
	p.inspect(false, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.GoStmt:
			report(n.Pos(), "go statement")
		case *ast.ImportSpec:
			if imported := importPath(n); withinAny(imported, impure) {
				report(n.Pos(), "import of %s", imported)
			}
		case *ast.RangeStmt:
			if t := p.Info.TypeOf(n.X); t != nil && isMap(t) {
				report(n.Pos(), "range over a map")
			}
		}
	})
}

// isMap reports whether t is a map, or may be one by a type parameter.
func isMap(t types.Type) bool {
	if _, ok := t.Underlying().(*types.Map); ok {
		return true
	}
	union, ok := t.Underlying().(*types.Interface)
	if !ok {
		return false
	}
	for embedded := range union.EmbeddedTypes() {
		if either, ok := embedded.(*types.Union); ok {
			for term := range either.Terms() {
				if isMap(term.Type()) {
					return true
				}
			}
		} else if isMap(embedded) {
			return true
		}
	}
	return false
}

// arrow says what the packages of a tree may import of this module, beside their own tree, and
// whether they may import other modules. The first arrow whose tree holds the package counts.
type arrow struct {
	from    string
	to      []string
	foreign bool
}

// inServer begins the paths of the parts of a node.
const inServer = "plugins/server/internal/"

// levels are the folders of inServer. Each may import only those on later lines.
var levels = [][]string{
	{"groups"},
	{"members", "serving", "web"},
	{"storage", "base"},
}

// part returns the arrow of a part of a node, which may import the parts in its own folder and on
// lower levels, and the trees in to.
func part(name string, to ...string) arrow {
	own := path.Dir(name)
	level := slices.IndexFunc(levels, func(l []string) bool { return slices.Contains(l, own) })
	for _, folder := range append(slices.Concat(levels[level+1:]...), own) {
		to = append(to, inServer+folder)
	}
	return arrow{from: inServer + name, to: to}
}

// withModules returns an arrow that also allows other modules.
func (a arrow) withModules() arrow {
	a.foreign = true
	return a
}

// inMachine begins the paths of the parts of the Lua machine, and of the packages that they use.
const inMachine = "scripting/internal/"

// machinePart returns the arrow of a part of the Lua machine, which may import other parts, the
// further packages in inMachine, and what all parts need.
func machinePart(name, parts, further string) arrow {
	to := []string{"core!", "core/access", "core/msgpack", "core/garbage",
		"scripting/lua", "scripting/internal/state", "scripting/value", "scripting/deploy"}
	for other := range strings.FieldsSeq(parts + " " + further + " calls effects installed script") {
		to = append(to, inMachine+other)
	}
	return arrow{from: inMachine + name, to: to}
}

// layers are the folders of cli/internal. Each may import only those that follow it.
var layers = []string{"lab", "cmd", "process", "recovery", "connect", "config", "input", "program"}

// layer returns the arrow of one of layers.
func layer(name string) arrow {
	to := []string{"core", "plugins", "transport", "persist", "scripting"}
	for _, lower := range layers[slices.Index(layers, name)+1:] {
		to = append(to, "cli/internal/"+lower)
	}
	return arrow{"cli/internal/" + name, to, true}
}

var arrows = []arrow{
	{"core/internal", []string{"core/internal"}, false},
	{"core/quorum", []string{"core!", "core/internal"}, false},
	{"core/raft", []string{"core!", "core/quorum", "core/internal"}, false},
	{"core/engine", []string{"core!", "core/raft", "core/quorum", "core/internal"}, false},
	{"core/raftscript", []string{"core"}, false},
	{"core/access", []string{"core!", "core/internal"}, false},
	{"core/directory", []string{"core!", "core/internal"}, false},
	{"core/session", []string{"core!", "core/access", "core/directory", "core/internal",
		"core/garbage"}, false},
	{"core/librarytest", []string{"core!", "scripting!", "scripting/value!"}, false},
	{"core/machinetest", []string{"core!"}, false},
	{"core/node", []string{"core!", "core/engine", "core/raft", "core/session", "core/internal",
		"core/directory", "core/access", "core/quorum"}, false},
	{"core", nil, false},
	{"plugins/defaults", nil, false},
	{"plugins/standard", []string{"plugins", "transport", "persist", "scripting"}, false},
	{"plugins/minimal", []string{"plugins", "transport", "persist", "scripting"}, false},
	{"plugins/server/sim", []string{"core", "transport", "persist", "scripting",
		inServer + "groups/placement", inServer + "groups/reconcile", inServer + "members/roster",
		inServer + "web/outbox", inServer + "storage/capacity", inServer + "storage/space"}, true},
	part("groups/commands", "core", "transport/api!"),
	part("groups/dispatch", "core", "scripting", "transport/api!"),
	part("groups/machines", "core", "persist/nodedir", "scripting!", "scripting/value",
		"transport/api!", "transport/api/diagnose"),
	{inServer + "groups/placement", []string{"core", inServer + "storage/capacity"}, false},
	part("groups/reconcile", "core", "scripting/value"),
	part("groups/replicas", "core", "persist", "scripting", "transport/api!"),
	part("groups/seeds", "core", "persist"),
	part("members/cluster", "core", "plugins/defaults", "transport/api!"),
	part("members/discovery", "core!", "core/raft", "persist/nodedir", "persist/vfs",
		"transport/secure", "transport/api/port", "transport/api/wire"),
	part("members/peers",
		"core!", "persist", "plugins!", "transport/multi", "transport/secure", "transport/trace"),
	{inServer + "members/roster", []string{"core!", "core/raft"}, false},
	part("serving/guard", "core", "persist", "scripting", "transport/api"),
	part("serving/issuer", "core!", "core/access", "transport/secure", "transport/api/login",
		"transport/api/port").withModules(),
	part("serving/relay", "core", "transport/api!"),
	part("serving/requests", "core!", "persist/backup"),
	part("web/outbox", "core", "scripting", "transport/secure", "transport/api/port").withModules(),
	part("web/routes", "core", "scripting/value", "transport/api", "transport/secure"),
	part("web/webhook", "core", "scripting/value"),
	{inServer + "storage/capacity", []string{"core"}, false},
	part("storage/purge", "core!", "core/engine"),
	part("storage/records", "core!", "core/node", "persist", "plugins!"),
	part("storage/scrub", "core!", "persist/vfs").withModules(),
	part("storage/space", "core", "persist/vfs"),
	{inServer + "base", []string{"core!"}, false},
	{"plugins/server", []string{"core", "plugins!", "plugins/defaults", "plugins/clients",
		"transport", "persist", "scripting"}, false},
	{"plugins/monitor", []string{"core", "scripting"}, true},
	{"plugins/clients", []string{"core!", "plugins!", "transport/api", "transport/secure"}, false},
	{"plugins", []string{"core!", "persist/vfs!"}, false},
	{"transport/client", []string{"core!", "core/access", "core/directory", "core/session",
		"transport"}, true},
	{"transport/tidelock", []string{"core!", "transport/api!", "transport/client", "scripting/value"},
		false},
	{"transport/api/apitest", []string{"core!", "core/session", "transport", "scripting/value"},
		false},
	{"transport/api/internal/hosttest", []string{"core!", "core/session", "core/access",
		"transport/api/apitest", "scripting"}, false},
	{"transport/api/redisapi", []string{"core!", "core/session", "core/access", "core/directory",
		"transport", "scripting/value"}, true},
	{"transport/api/httpapi", []string{"core!", "core/session", "core/access", "core/directory",
		"core/garbage", "core/msgpack", "transport", "scripting/value"}, true},
	{"transport/api/diagnose", []string{"core!", "core/access", "core/directory", "core/garbage",
		"core/msgpack", "transport", "scripting/value", "scripting/zoneinfo!"}, true},
	{"transport/api", []string{"core!", "core/access", "core/directory", "core/garbage",
		"core/msgpack", "core/session", "transport", "scripting/value"}, true},
	{"transport/http", []string{"core!", "core/session", "transport", "scripting/value"}, true},
	{"transport", []string{"core!", "core/msgpack"}, true},
	{"persist/archive/s3", []string{"core!", "persist", "transport/api/port"}, true},
	{"persist", []string{"core!"}, true},
	{"scripting/gomachine", []string{"core!", "core/access", "core/msgpack", "core/garbage",
		"core/session", "scripting"}, true},
	machinePart("views", "takeover stored requests", "bundle language lint rowfilter watch"),
	machinePart("deferred", "current stored requests", "stats"),
	machinePart("upkeep", "takeover current stored requests", "watch"),
	machinePart("takeover", "current stored requests", "bundle rowdiff"),
	machinePart("current", "stored requests", ""),
	machinePart("stored", "requests", "libraries"),
	machinePart("requests", "", "bundle"),
	{"scripting", []string{"core!", "core/access", "core/msgpack", "core/garbage"}, true},
	layer("lab"), layer("cmd"), layer("process"), layer("recovery"),
	layer("connect"), layer("config"), layer("input"), layer("program"),
	{"cli", []string{"core", "plugins", "transport", "persist", "scripting"}, true},
	{"examples/stock", []string{"cli!", "core!", "plugins", "scripting"}, false},
	{"examples/visits", []string{"cli!", "core!", "plugins", "scripting", "transport/secure"}, false},
	{"examples", []string{"core", "plugins", "transport", "persist", "scripting"}, true},
}

// plumbing are the packages that all others but core may import.
var plumbing = []string{"core/quote", "core/sleep"}

// checkArrows is rule 31. Tests may import what they like.
func checkArrows(p *Package, report Report) {
	i := slices.IndexFunc(arrows, func(a arrow) bool { return within(p.Path, a.from) })
	p.inspect(false, func(n ast.Node) {
		spec, ok := n.(*ast.ImportSpec)
		if !ok {
			return
		}
		file := path.Base(p.Fset.Position(spec.Pos()).Filename)
		switch imported := importPath(spec); {
		case i < 0:
			report(spec.Pos(), "no arrow says what %s may import", p.Path)
		case !arrows[i].allows(file, imported):
			report(spec.Pos(), "%s must not import %s", p.Path, imported)
		}
	})
}

// allows decides on one import. An arrow to core! is one to that package and none below it. The
// plugins are for the file of that name alone, which makes a plugin of the package.
func (a arrow) allows(file, imported string) bool {
	imported, inside := strings.CutPrefix(imported, Module+"/")
	if !inside {
		isWording := within(imported, "github.com/dustin/go-humanize") && !within(a.from, "core")
		return a.foreign || isWording || !strings.Contains(strings.Split(imported, "/")[0], ".")
	}
	if slices.Contains(plumbing, imported) {
		return a.from != "core"
	}
	if imported == "plugins" && file == "plugin.go" {
		return a.foreign
	}
	return a.from != "core" && within(imported, a.from) ||
		slices.ContainsFunc(a.to, func(to string) bool {
			exact, only := strings.CutSuffix(to, "!")
			return imported == exact || !only && within(imported, to)
		})
}

func importPath(s *ast.ImportSpec) string {
	unquoted, err := strconv.Unquote(s.Path.Value)
	if err != nil {
		return s.Path.Value
	}
	return unquoted
}

// skips are the methods by which a test would not run.
var skips = []string{"Skip", "Skipf", "SkipNow"}

// checkTests is rule 39.
func checkTests(p *Package, report Report) {
	p.inspect(true, func(n ast.Node) {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return
		}
		called, ok := call.Fun.(*ast.SelectorExpr)
		if !ok {
			return
		}
		if name(called) == "time.Sleep" || slices.Contains(skips, called.Sel.Name) {
			report(call.Pos(), "call of %s", name(called))
		}
	})
}

// checkAllocations is rule 40. The race detector makes sync.Pool drop elements at random, also in
// the standard library, so a count of allocations would vary from run to run.
func checkAllocations(p *Package, report Report) {
	for _, f := range p.Files {
		if !bytes.Contains(f.Source, []byte("AllocsPerRun")) ||
			bytes.HasPrefix(f.Source, []byte("//go:build !race\n")) ||
			bytes.HasPrefix(f.Source, []byte("//go:build !race && ")) {
			continue
		}
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && name(call.Fun) == "testing.AllocsPerRun" {
				report(call.Pos(), "AllocsPerRun in a file without //go:build !race")
			}
			return true
		})
	}
}
