package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// canary is a change to the history of one key after which the named check must fail. spoil makes
// the change, and returns false if the history lacks the necessary operations.
type canary struct {
	name  string
	check string
	spoil func(history []operation, final *operation) bool
}

// canaries are applied to the history of each run, to show that the checks can fail.
var canaries = []canary{
	{"a read shows what was overwritten before it", "linearizable", staleRead},
	{"a write is lost", "linearizable", func(history []operation, final *operation) bool {
		return final.Kind == "get" && final.Result != "" && lost(history, final)
	}},
	{"a cas succeeds on another value", "linearizable", func(h []operation, _ *operation) bool {
		i := slices.IndexFunc(h, func(o operation) bool { return o.Result == conflict })
		if i >= 0 {
			h[i].Result, h[i].Old = "1", "nobody's"
		}
		return i >= 0
	}},
	{"an acknowledged element is lost", "exactly once", func(h []operation, f *operation) bool {
		i := strings.LastIndexByte(f.Result, ',')
		if f.Kind != "elements" || i < 0 || !isAcked(h, f.Result[i+1:]) {
			return false
		}
		f.Result = f.Result[:i]
		return true
	}},
	{"an element is there twice", "exactly once", func(_ []operation, f *operation) bool {
		if f.Kind != "elements" || f.Result == "" {
			return false
		}
		f.Result += "," + split(f.Result)[0]
		return true
	}},
	{"an increment is done twice", "exactly once", func(h []operation, f *operation) bool {
		n, _ := strconv.Atoi(f.Result)
		unknown := slices.ContainsFunc(h, func(o operation) bool { return o.Fate == Unknown })
		f.Result = strconv.Itoa(n + 1)
		return f.Kind == "count" && !unknown
	}},
	{"a refused write is there", "refused left nothing", func(h []operation, f *operation) bool {
		i := slices.IndexFunc(h, func(o operation) bool {
			return o.writes() && slices.Contains(split(f.Result), o.Arg)
		})
		if i >= 0 {
			h[i].Fate = Refused
		}
		return i >= 0
	}},
	{"a stale read shows the future", "nothing is invented", func(h []operation, _ *operation) bool {
		i := slices.IndexFunc(h, func(o operation) bool {
			return o.Kind == "get" && o.Level == core.Stale && o.Fate == Acked
		})
		last := slices.IndexFunc(h, func(o operation) bool {
			return o.writes() && i >= 0 && o.Call > h[i].Return
		})
		if last >= 0 {
			h[i].Result = h[last].Arg
		}
		return last >= 0
	}},
}

// isAcked reports whether the write of a value was acknowledged.
func isAcked(history []operation, value string) bool {
	return slices.ContainsFunc(history, func(o operation) bool {
		return o.Arg == value && o.Fate == Acked
	})
}

// staleRead makes a read return a value that was replaced before the call of the read.
func staleRead(history []operation, _ *operation) bool {
	isPut := func(o *operation) bool { return o.Kind == "put" && o.Fate == Acked }
	for r := range history {
		read := &history[r]
		if read.Kind != "get" || read.Fate != Acked || read.Level == core.Stale {
			continue
		}
		for b := range r {
			after := &history[b]
			for a := range b {
				before := &history[a]
				if isPut(before) && isPut(after) && before.Return < after.Call &&
					after.Return < read.Call {
					read.Result = before.Arg
					return true
				}
			}
		}
	}
	return false
}

// lost makes the last read return nothing although a put was acknowledged.
func lost(history []operation, final *operation) bool {
	final.Result = ""
	return slices.ContainsFunc(history, func(o operation) bool {
		return o.Kind == "put" && o.Fate == Acked
	})
}

// unnoticed applies a canary to the first key with the necessary operations. It reports whether
// there was one, and whether the check passed nevertheless.
func (c canary) unnoticed(keys []key) (played, silent bool) {
	for _, k := range keys {
		history, final := slices.Clone(k.history), k.final
		if !c.spoil(history, &final) {
			continue
		}
		for _, rule := range checks {
			if rule.name == c.check {
				return true, rule.holds(history, final) == nil
			}
		}
	}
	return false, false
}
