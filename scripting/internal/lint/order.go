package lint

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// callersOf returns the calls of each frame. A function that is only made counts as called there.
func (w *flow) callersOf() map[*frame][]site {
	callers := map[*frame][]site{}
	for _, f := range w.frames {
		for _, c := range f.calls {
			if c.callee != nil {
				callers[c.callee] = append(callers[c.callee], site{f, c.expr})
			}
		}
	}
	for _, f := range w.frames {
		if callers[f] == nil && f.outer != nil {
			callers[f] = []site{{f.outer, f.expr}}
		}
	}
	return callers
}

// reached returns some frames and those that they call, also through timers and services if
// isLater is set.
func (c *typeChecker) reached(from []*frame, isLater bool) map[*frame]bool {
	next := map[*frame][]*frame{}
	for _, f := range c.frames {
		for _, caller := range c.callers[f] {
			next[caller.in] = append(next[caller.in], f)
		}
		if isLater {
			next[f] = append(next[f], f.later...)
		}
	}
	all := map[*frame]bool{}
	for open := slices.Clone(from); len(open) > 0; open = open[1:] {
		if !all[open[0]] {
			all[open[0]], open = true, append(open, next[open[0]]...)
		}
	}
	return all
}

// reachedOnly returns the frames that run only on behalf of some.
func (c *typeChecker) reachedOnly(from []*frame) map[*frame]bool {
	only := c.reached(from, true)
	others := slices.DeleteFunc(slices.Clone(c.frames), func(f *frame) bool { return only[f] })
	for f := range c.reached(others, true) {
		delete(only, f)
	}
	return only
}

// stackOf returns up to maxFrames of the calls that lead to a frame, by their frames.
func (c *typeChecker) stackOf(f *frame) map[*frame][]any {
	if stack, ok := c.stacks[f]; ok {
		return stack
	}
	stack, n := map[*frame][]any{}, 0
	for open := []*frame{f}; len(open) > 0; open = open[1:] {
		callers := c.callers[open[0]]
		for _, caller := range callers[:min(len(callers), maxFrames-n)] {
			n++
			if stack[caller.in] == nil && caller.in != f {
				open = append(open, caller.in)
			}
			stack[caller.in] = append(stack[caller.in], caller.node)
		}
	}
	c.stacks[f] = stack
	return stack
}

// precedes reports whether one site runs before another in some call.
func (c *typeChecker) precedes(first, second site) bool {
	later := c.stackOf(second.in)
	leadsOn := func(f *frame, from any) bool {
		c.types.work += len(later[f])
		return f == second.in && f.leadsTo(from, second.node) ||
			slices.ContainsFunc(later[f], func(to any) bool { return f.leadsTo(from, to) })
	}
	for f, calls := range c.stackOf(first.in) {
		if slices.ContainsFunc(calls, func(from any) bool { return leadsOn(f, from) }) {
			return true
		}
	}
	return leadsOn(first.in, first.node)
}

// leadsTo reports whether a function can go on from one of its nodes to another further down.
func (t *tree) leadsTo(from, to any) bool {
	if t.contains(from, to) || t.spans[from].hi > t.spans[to].hi {
		return false
	}
	for node := from; node != nil && !t.contains(node, to); node = t.parent(node) {
		if is[*ast.ReturnStmt](node) {
			return false
		}
		branch, ok := t.parent(node).(*ast.IfStmt)
		if !ok || node == branch.Condition {
			continue
		}
		block := branch.Else
		if len(block) == 0 || t.spans[node].lo < t.spans[block[0]].lo {
			block = branch.Then
		}
		last := block[len(block)-1]
		if t.spans[to].lo >= t.spans[last].hi && (is[*ast.ReturnStmt](last) || t.contains(branch, to)) {
			return false
		}
	}
	return true
}

// contains reports whether a node is another, or a part of it.
func (t *tree) contains(outer, node any) bool {
	return t.spans[outer].lo <= t.spans[node].lo && t.spans[node].lo < t.spans[outer].hi
}
