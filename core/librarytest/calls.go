package librarytest

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// maxSteps is the price above which a call is not made.
const maxSteps = 2_000_000

// call is an example or a mutation of one.
type call struct {
	name     string
	function core.LibraryFunction
	args     []byte
}

func (c call) String() string {
	args, _ := value.ToAny(c.args) // it was encoded here
	return fmt.Sprintf("%s with %.200s", c.name, fmt.Sprintf("%#v", args)[len("[]interface {}"):])
}

// outcome is all that a script can learn from a call.
type outcome struct {
	steps   int64
	results string
	err     string // empty: none
	panic   string // empty: none
}

func (o outcome) String() string {
	return fmt.Sprintf("{price %d, results %.100q, error %.200q}", o.steps, o.results, o.err+o.panic)
}

// run makes the call on a copy of its arguments.
func (c call) run() outcome { return c.runOn(nil, slices.Clone(c.args)) }

func (c call) runOn(dst, args []byte) (o outcome) {
	defer func() {
		if p := recover(); p != nil {
			o.panic = fmt.Sprint("panic: ", p)
		}
	}()
	if o.steps = c.function.Price(args); o.steps > maxSteps {
		return o
	}
	results, err := c.function.Call(dst, args)
	if err != nil {
		o.err = "error: " + err.Error()
	} else {
		o.results = string(results)
	}
	return o
}

// smallCalls returns the examples, and then mutations of about their size.
func smallCalls(l core.Library) ([]call, error) {
	var all []call
	for i, e := range l.Examples {
		c, err := callOf(l, e.Function, e.Arguments)
		if err != nil {
			return nil, fmt.Errorf("example %d: %w", i+1, err)
		}
		all = append(all, c)
	}
	return append(all, mutations(l, damaged)...), nil
}

func callOf(l core.Library, name string, args []any) (c call, err error) {
	c = call{name: name, function: l.Functions[name]}
	if c.function.Price == nil || c.function.Call == nil {
		return c, fmt.Errorf("there is no function %q with Price and Call", name)
	}
	for len(args) > 0 && args[len(args)-1] == nil {
		args = args[:len(args)-1]
	}
	c.args, err = value.FromAny(nil, args)
	return c, err
}

// mutations returns the distinct calls in which one value of an example is replaced, or one is
// added.
func mutations(l core.Library, replacements func(any) []any) (all []call) {
	seen := map[string]bool{}
	for _, e := range l.Examples {
		for _, args := range within(append(slices.Clone(e.Arguments), nil), replacements) {
			c, err := callOf(l, e.Function, args.([]any))
			if key := c.name + string(c.args); err == nil && !seen[key] {
				seen[key], all = true, append(all, c)
			}
		}
	}
	return all
}

// within returns copies of a table in each of which one value is replaced, at any depth.
func within(v any, replacements func(any) []any) (all []any) {
	switch table := v.(type) {
	case []any:
		for i, old := range table[:min(len(table), maxMutated)] {
			for _, next := range append(replacements(old), within(old, replacements)...) {
				all = append(all, slices.Replace(slices.Clone(table), i, i+1, next))
			}
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(table))[:min(len(table), maxMutated)] {
			for _, next := range append(replacements(table[key]), within(table[key], replacements)...) {
				changed := maps.Clone(table)
				changed[key] = next
				if next == nil {
					delete(changed, key)
				}
				all = append(all, changed)
			}
		}
	}
	return all
}

// maxMutated is the number of values of a table that are replaced.
const maxMutated = 8

// damaged returns small replacements of a value.
func damaged(v any) []any {
	all := []any{nil, true, 0, -1, 1.5, math.NaN(), "", "x", "\xff\x00", []any{}, []any{nil, "x"},
		map[string]any{"a": 1, "b": "x", "c": []any{2}}}
	if s := textOf(v); s != "" {
		all = append(all, s[1:], s[:len(s)-1], s+s, s[:len(s)/2]+"\xff"+s[len(s)/2:])
	}
	return all
}

// enlarged returns a function that returns replacements of a value with a size of about n.
func enlarged(n int) func(any) []any {
	return func(v any) []any {
		if s := textOf(v); s != "" {
			return []any{strings.Repeat(s, 1+n/len(s)), strings.Repeat(s[len(s)-1:], n)}
		}
		switch table := v.(type) {
		case []any:
			return []any{slices.Repeat(table, 1+n/16/max(len(table), 1))}
		case map[string]any:
			large := maps.Clone(table)
			for i := range n / 16 {
				large[fmt.Sprint("k", i)] = i
			}
			return []any{large}
		case int, int64, float64:
			return []any{n, -n, 16 * n}
		}
		return nil
	}
}

// extreme returns the largest replacements of a number.
func extreme(v any) []any {
	switch v.(type) {
	case int, int64, float64:
		return []any{int64(1 << 53), int64(-1 << 53), math.Inf(1), -1e300}
	}
	return nil
}

func textOf(v any) string {
	b, _ := v.([]byte)
	s, _ := v.(string)
	return s + string(b)
}
