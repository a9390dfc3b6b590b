package lint

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"

	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// The limits of a flow. Beyond them, values are unknown.
const (
	maxFrames = 64      // of one function
	maxNodes  = 400_000 // of all frames
	maxDepth  = 200     // expressions that wait for the value of another
	maxPasses = 4
)

// flow finds the values that the expressions of a script may have.
//
// It begins at the functions that the loaded script has returned, with their real upvalues, so it
// needs no model of modules or of the code that has loaded them. A function gets a frame for each
// list of arguments. The order of statements and most conditions are not considered, so a name is
// wrong only if it is wrong for all values in all frames; see verdicts.
type flow struct {
	*checker
	vm *language.Inspection

	frames  []*frame
	visited int // of frames
	byOwner map[closure][]*frame
	own     map[*ast.FunctionExpr][]any // the nodes of each function that has a frame
	made    []closure                   // by the frames so far
	nodes   int
	depth   int

	rows   []*shape // by collection
	answer *shape

	// For the rules about declared types.
	annotated map[annotation]*shape
	copies    map[rowCopy]*shape
	demands   []demand
	allWrites []write
	escaped   []*shape // those with hasComputed
	upgrades  []*frame // of the functions of migrations
	outdated  []*frame // those of upgrades that write rows of an earlier version

	// replaced has the names of the fields that may be assigned in a table with a sample, and true
	// for those known when the pass began. sampled has those that were read from a sample.
	replaced, sampled map[string]bool
	assigned          map[string]bool // the names of all fields that are assigned
	loaded            map[string]bool // the keys of all loaded tables

	verdicts
}

// closure is a function of the script with its upvalues.
type closure struct {
	*tree
	expr  *ast.FunctionExpr // nil: the file
	value lua.Value         // if it was made while the script loaded
	outer *frame            // otherwise the frame that makes it, or nil if that is not known
}

// frame is a function with what is known of its arguments.
type frame struct {
	closure
	args      arguments
	captured  map[string]lua.Value
	nodes     []any
	isLoading bool // it may run only while the script loads
	isEntry   bool // a client gets its result

	isCalledByNode bool
	later          []*frame // of the timers and callbacks that it sets

	values    map[result]facts
	variables map[*variable]facts
	resolved  map[*ast.FuncCallExpr][]*call
	calls     []*call // with those that pcall makes
}

// parameters returns the number of arguments that come before "...".
func (f *frame) parameters() int {
	if f.selves[f.expr] != nil {
		return 1 + len(f.params[f.expr])
	}
	return len(f.params[f.expr])
}

// result is one of the values of an expression.
type result struct {
	expr ast.Expr
	i    int
}

// arguments has the arguments of a frame.
type arguments struct {
	list   []facts
	isOpen bool // any may follow
	isCut  bool // they stand for those of all calls beyond the limits
}

func (a arguments) at(i int) facts {
	switch {
	case i < len(a.list):
		return a.list[i]
	case a.isCut:
		return tested
	case a.isOpen:
		return anything
	}
	return nil
}

// follow returns the flow of the script, or nil in version 5 of the language.
func (c *checker) follow() *flow {
	vm, replaced := language.Inspect(c.Script), map[string]bool{}
	if vm == nil {
		return nil
	}
	for pass := 1; ; pass++ {
		w := &flow{
			checker: c, vm: vm, byOwner: map[closure][]*frame{}, own: map[*ast.FunctionExpr][]any{},
			replaced: replaced, sampled: map[string]bool{}, assigned: map[string]bool{},
			loaded: map[string]bool{}, verdicts: verdicts{},
			annotated: map[annotation]*shape{}, copies: map[rowCopy]*shape{},
		}
		w.enterAll(pass < maxPasses)
		isSettled := true
		for name, wasKnown := range replaced {
			replaced[name], isSettled = true, isSettled && (wasKnown || !w.sampled[name])
		}
		if isSettled || pass == maxPasses {
			return w
		}
	}
}

// closureOf returns the function of the script that a value is.
func (w *flow) closureOf(f fact) (_ closure, ok bool) {
	if f.kind == functionKind {
		return closure{tree: f.in.tree, expr: f.node.(*ast.FunctionExpr), outer: f.in}, true
	}
	o, ok := w.vm.OriginOf(f.value)
	if !ok {
		return closure{}, false
	}
	t := w.treeOf(o.Module + ".lua")
	return closure{tree: t, expr: t.numbered[o.Number], value: f.value}, true
}

// enter returns the frame of a function for some arguments.
func (w *flow) enter(c closure, args arguments) *frame {
	if w.nodes > maxNodes {
		c = closure{tree: c.tree, expr: c.expr}
	}
	if w.nodes > maxNodes || len(w.byOwner[c]) >= maxFrames {
		args = arguments{isOpen: true, isCut: true}
	}
	for _, f := range w.byOwner[c] {
		if f.args.isOpen == args.isOpen && f.args.isCut == args.isCut &&
			slices.EqualFunc(f.args.list, args.list, slices.Equal) {
			return f
		}
	}
	f := &frame{
		closure: c, args: args, nodes: w.own[c.expr], values: map[result]facts{},
		variables: map[*variable]facts{}, resolved: map[*ast.FuncCallExpr][]*call{},
		isLoading: c.expr == nil || c.outer != nil && c.outer.isLoading,
	}
	if f.nodes == nil || c.expr == nil {
		f.nodes = c.ownNodes(c.expr)
		w.own[c.expr] = f.nodes
	}
	if o, ok := w.vm.OriginOf(c.value); ok {
		f.captured = o.Captured
	}
	w.frames, w.byOwner[c] = append(w.frames, f), append(w.byOwner[c], f)
	w.nodes += 1 + len(f.nodes)
	return f
}

// visitAll records the calls and the writes of all frames. A function that they make and do not
// call is called by something else, with unknown arguments.
func (w *flow) visitAll() {
	for w.visited < len(w.frames) || len(w.made) > 0 {
		if w.visited < len(w.frames) {
			w.visited++
			w.visit(w.frames[w.visited-1])
			continue
		}
		c := w.made[0]
		w.made = w.made[1:]
		if _, hasFrame := w.own[c.expr]; w.byOwner[c] == nil && !(hasFrame && c.outer.isLoading) {
			w.enter(c, arguments{isOpen: true})
		}
	}
}

func (w *flow) visit(f *frame) {
	for _, node := range f.nodes { // first, because a call may depend on its options
		if table, ok := node.(*ast.TableExpr); ok {
			for _, field := range table.Fields {
				w.store(site{f, table}, w.valueOf(f, table), field.Key, source{expr: field.Value})
			}
		}
	}
	for _, node := range f.nodes {
		switch n := node.(type) {
		case *ast.FuncCallExpr:
			w.callsOf(f, n)
		case *ast.FunctionExpr:
			w.made = append(w.made, closure{tree: f.tree, expr: n, outer: f})
		case *ast.AssignStmt:
			for i, target := range n.Lhs {
				w.assign(f, target, sourceOf(n.Rhs, i, nil))
			}
		case *ast.FuncDefStmt:
			w.assign(f, n.Name.Func, source{expr: n.Func})
			if n.Name.Method != "" {
				w.assigned[n.Name.Method] = true
			}
		}
	}
}

// assign records an assignment, if its target is a field.
func (w *flow) assign(f *frame, target ast.Expr, from source) {
	get, ok := target.(*ast.AttrGetExpr)
	if !ok {
		return
	}
	tables := w.valueOf(f, get.Object)
	w.store(site{f, f.parent(get)}, tables, get.Key, from)
	mayHaveSample := slices.ContainsFunc(tables, func(t fact) bool {
		return t.kind != tableKind || t.shape.sample != nil || t.shape.parent != nil
	})
	for _, key := range w.valueOf(f, get.Key) {
		if key.isLiteral() {
			name := key.value.Text()
			w.assigned[name] = true
			if mayHaveSample && !w.replaced[name] {
				w.replaced[name] = false
			}
		}
	}
}

// store records that a field of some tables gets a value. key is nil for the next one of a list.
func (w *flow) store(at site, tables facts, key ast.Expr, from source) {
	values, keys := w.resultOf(at.in, from.expr, from.result), w.valueOf(at.in, key)
	x := write{site: at, name: element, key: key, value: from.expr, tables: tables, values: values}
	if len(keys) == 0 {
		w.record(x)
	}
	for _, k := range keys {
		x.name = element
		if k.isLiteral() {
			x.name = k.value.Text()
		} else {
			w.markComputed(tables)
		}
		w.record(x)
	}
}

func (w *flow) record(x write) {
	w.allWrites = append(w.allWrites, x)
	for _, t := range x.tables {
		if t.kind != tableKind {
			continue
		}
		if x.name != element {
			t.shape.writes = append(t.shape.writes, x)
		}
		t.shape.field(x.name).put(x.values)
	}
}

// markComputed records that some tables may get fields of any name.
func (w *flow) markComputed(tables facts) {
	for _, t := range tables {
		if t.kind == tableKind && !t.shape.hasComputed {
			t.shape.hasComputed, w.escaped = true, append(w.escaped, t.shape)
		}
	}
}
