package lint

import (
	"strings"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// enterAll gives every function a frame: first those that a node calls, then the others that the
// loaded script has, and last the code that has loaded it.
func (w *flow) enterAll(hasSamples bool) {
	for _, c := range w.Collections {
		w.rows = append(w.rows, &shape{isStored: true, isOpen: c.Initial != nil})
	}
	w.answer = &shape{isOpen: true}
	if hasSamples {
		w.answer = sampleOf("answer", w.Answer)
	}
	for _, name := range sortedKeys(w.Commands) {
		w.enterEntry(script.Command, name, w.declaredArguments(name, false))
	}
	for _, name := range sortedKeys(w.Queries) {
		w.enterEntry(script.Query, name, w.declaredArguments(name, true))
	}
	for _, pattern := range sortedKeys(w.Routes.ByPattern) {
		request := &shape{isOpen: true}
		if hasSamples {
			request = w.requestOf(pattern)
		}
		w.enterEntry(script.Route, pattern, arguments{list: []facts{tableOf(request)}})
	}
	for _, s := range w.Schedules {
		w.enterEntry(script.Command, s.Command, arguments{})
	}
	w.enterMigrations()
	w.visitAll()
	for _, c := range w.loadedFunctions() {
		if w.byOwner[c] == nil {
			w.enter(c, arguments{isOpen: true})
			w.visitAll()
		}
	}
	for _, t := range w.trees {
		w.enter(closure{tree: t}, arguments{isOpen: true})
	}
	w.visitAll()
}

// enterMigrations gives the functions of migrations their frames.
func (w *flow) enterMigrations() {
	for _, m := range w.vm.MigrationFunctions() {
		c, ok := w.closureOf(fact{value: m.Value})
		if !ok {
			continue
		}
		var f *frame
		isOutdated := m.IsReverse || !m.IsLast
		if m.Map < 0 || isOutdated {
			f = w.enter(c, arguments{isOpen: true})
		} else {
			f = w.enterConverter(m.Map, c)
		}
		if m.Map >= 0 {
			f.isCalledByNode = true
			w.rows[m.Map].put(w.returned(&call{callee: f}, 0).without(unknownKind))
		}
		w.upgrades = append(w.upgrades, f)
		if isOutdated {
			w.outdated = append(w.outdated, f)
		}
	}
}

// enterConverter returns the frame of a function of convert whose rows must have the declared type.
func (w *flow) enterConverter(number int, c closure) *frame {
	args, d := arguments{isOpen: true}, w.rowType(number, "", "")
	if d != nil {
		args.list = []facts{tableOf(&shape{isOpen: true, declared: d, isRow: true})}
	}
	f := w.enter(c, args)
	for _, node := range f.nodes {
		if s, ok := node.(*ast.ReturnStmt); ok && len(s.Exprs) > 0 {
			w.demands = append(w.demands, demand{site{f, s}, w.valueOf(f, s.Exprs[0]), d, true})
		}
	}
	return f
}

// enterEntry returns the frame of a function that a node calls, or nil if there is none.
func (w *flow) enterEntry(kind script.Kind, name string, args arguments) *frame {
	c, ok := w.closureOf(fact{value: w.vm.Function(kind, name)})
	if !ok {
		return nil
	}
	f := w.enter(c, args)
	f.isEntry, f.isCalledByNode = true, true
	return f
}

// declaredArguments returns what the checked types say of the arguments of a command or a query.
func (w *flow) declaredArguments(name string, isQuery bool) arguments {
	args := arguments{isOpen: true}
	for _, d := range w.Description.Functions {
		if d.Name == name && d.IsQuery == isQuery && w.Description.ChecksTypes {
			for _, a := range d.Annotations {
				args.list = append(args.list, factsOfType(a))
			}
		}
	}
	return args
}

func factsOfType(a core.Annotation) facts {
	if strings.TrimSuffix(a.Type, "?") == "string" {
		return anyText
	}
	return anything
}

// requestOf returns the argument of a route, from a request that has every header.
func (w *flow) requestOf(pattern string) *shape {
	method, path, _ := strings.Cut(pattern, " ")
	m, _, ok := w.Routes.Table.Match(method, path) // a parameter matches its own name
	if !ok || m.Pattern != pattern {
		return &shape{isOpen: true}
	}
	call, _ := value.ToAny(m.Encode(reserved.RouteRequest{Header: strings.Clone}))
	parts := call.([]any)
	request := parts[len(parts)-1].(map[string]any)
	if _, ok := request["params"].(map[string]any); !ok { // an empty table is encoded as a list
		request["params"] = map[string]any{}
	}
	return &shape{what: "request", sample: request}
}

// sampleOf returns the shape of an encoded table. It is open if that has no fields.
func sampleOf(what string, encoded []byte) *shape {
	v, _ := value.ToAny(encoded)
	sample, _ := v.(map[string]any)
	for name, field := range sample {
		if inner, ok := field.(map[string]any); ok && len(inner) == 0 { // it may have any fields
			sample[name] = nil
		}
	}
	return &shape{what: what, sample: sample, isOpen: sample == nil}
}

// loadedFunctions returns the functions that the loaded script can reach, and fills w.loaded.
func (w *flow) loadedFunctions() (all []closure) {
	open, seen := []lua.Value{w.vm.Result()}, map[lua.Value]bool{}
	for _, name := range w.vm.Globals() {
		open = append(open, w.vm.Global(name))
	}
	for ; len(open) > 0; open = open[1:] {
		v := open[0]
		if v.Kind() != lua.KindTable && v.Kind() != lua.KindClosure || seen[v] {
			continue
		}
		seen[v] = true
		if o, ok := w.vm.OriginOf(v); ok {
			c, _ := w.closureOf(fact{value: v})
			all = append(all, c)
			for _, name := range sortedKeys(o.Captured) {
				open = append(open, o.Captured[name])
			}
		} else if t := v.Table(); t != nil {
			open = w.appendFields(open, t)
		}
	}
	return all
}

func (w *flow) appendFields(dst []lua.Value, t *lua.Table) []lua.Value {
	for k, v := range t.All {
		dst = append(dst, k, v)
		if k.IsString() {
			w.loaded[k.Text()] = true
		}
	}
	if t.Meta() != nil {
		dst = append(dst, lua.FromTable(t.Meta()))
	}
	return dst
}
