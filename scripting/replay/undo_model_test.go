package replay

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// undoScript runs lists of undoOp. A row of users or items has a unique field if its number is 10
// or more. put has the form that needs no interpreter.
const undoScript = `
local unique = { u = { "u", unique = true } }
local users = state.map("users", { expires = true, changes = true, indexes = unique })
local items = state.map("items", { of = users, indexes = unique })
local kv = state.map("kv", { expires = true, keep_expiry = false, changes = true })
local count = state.value("count", 0)

local function run(ops)
  for _, op in ipairs(ops) do
    local verb, name, owner, key, n = unpack(op)
    local m = name == "items" and items:of(owner) or name == "users" and users or kv
    if name == "count" then count:set(count:get() + n % 2)
    elseif verb == "set" and name == "kv" then m:set(key, n)
    elseif verb == "set" then m:set(key, { n = n, u = n >= 10 and math.floor(n / 10) or nil })
    elseif verb == "delete" then m:delete(key)
    elseif verb == "expire" then m:expire(key, n > 0 and ctx.time() + n or nil)
    elseif verb == "rename" then m:rename(key, tostring(n))
    elseif verb == "remove" then m:remove { from = key }
    else fail("refused") end
  end
end

local function list(all, name, owner, m)
  local indexed = 0
  for key, v in m:pairs() do
    if name ~= "kv" and v.u then indexed = indexed + 1 end
    all[#all + 1] = string.format("{%s %s %s} {%d %d}", name, owner, key, name == "kv" and v or v.n,
      owner == "" and m:expires(key) or 0)
    if name == "users" then list(all, "items", key, items:of(key)) end
  end
  assert(name == "kv" or #m:keys { by = "u" } == indexed)
  return all
end

return { name = "model", version = 1, limits = { steps = 50000 },
  commands = {
    a = function(ops) run(ops) end,
    b = function(ops) run(ops) end,
    put = function(key, value) kv:set(key, value) return "OK" end,
    later = function(ops) timer.at(ctx.time(), "fired", ops) end,
    spin = function() while true do end end,
  },
  internal = { fired = function(ops) run(ops) end },
  queries = { all = function()
    return list(list({ "{count  } {" .. count:get() .. " 0}" }, "kv", "", kv), "users", "", users)
  end },
}`

// undoVersion returns undoScript in another version, with further fields.
func undoVersion(version int, fields string) string {
	fields = fmt.Sprint("version = ", version, ", ", fields)
	return strings.Replace(undoScript, "version = 1,", fields, 1)
}

// undoInvariant is undoState.holds. It takes more than the steps of a call.
const undoInvariant = `invariant = function()
  local sum = count:get()
  for _, n in kv:pairs() do sum = sum + n end
  for _ = 1, 60000 do end
  return sum % 4 ~= 3
end,`

// undoKey names a row of the model.
type undoKey struct{ name, owner, key string }

func (k undoKey) ownerKey() undoKey { return undoKey{"users", "", k.owner} }

// undoCell is the content of a row. The zero value is a missing row, except for count.
type undoCell struct{ n, expires int64 }

// undoState is a state of undoScript, computed without Tidelock.
type undoState map[undoKey]undoCell

func (s undoState) lines() (all []string) {
	for k, c := range s {
		all = append(all, fmt.Sprint(k, c))
	}
	slices.Sort(all)
	return all
}

// clashes reports whether another row has the unique field of a content.
func (s undoState) clashes(k undoKey, c undoCell) bool {
	for other, has := range s {
		if other.name == k.name && other.owner == k.owner && other != k && isSameUnique(k, c, has) {
			return true
		}
	}
	return false
}

func isSameUnique(k undoKey, a, b undoCell) bool {
	return (k.name == "users" || k.name == "items") && a.n >= 10 && a.n/10 == b.n/10
}

// undoOp is one write of a call.
type undoOp struct {
	verb string
	undoKey
	n int64
}

// undoAct is what a call, a step of an undo or the passing of time has done.
type undoAct struct {
	index          core.Index
	function, user string    // no function: rows have expired, or were migrated
	undoes         Selection // by a step
	before, after  undoState

	written map[undoKey]bool // also with an equal result
	lives   map[undoKey]bool // owners that it has created or deleted
	listed  map[undoKey]bool // the rows of a step
}

func newUndoAct(from undoState) *undoAct {
	return &undoAct{
		before: from, after: maps.Clone(from), written: map[undoKey]bool{}, lives: map[undoKey]bool{},
		listed: map[undoKey]bool{},
	}
}

// blocks reports whether a row must not be restored, or deleted, after the act.
func (a *undoAct) blocks(k undoKey, deletes bool) bool {
	for w := range a.written {
		if w == k || deletes && w.name == "items" && w.ownerKey() == k {
			return true
		}
	}
	return k.name == "items" && a.lives[k.ownerKey()]
}

func (a *undoAct) set(k undoKey, c undoCell) {
	if _, ok := a.after[k]; !ok {
		a.lives[k] = true
	}
	a.after[k], a.written[k] = c, true
}

func (a *undoAct) delete(k undoKey) {
	maps.DeleteFunc(a.written, func(x undoKey, _ bool) bool {
		return x.name == "items" && x.ownerKey() == k
	})
	a.written[k], a.lives[k] = true, true
	maps.DeleteFunc(a.after, func(x undoKey, _ undoCell) bool {
		return x == k || x.name == "items" && x.ownerKey() == k
	})
}

func (a *undoAct) rename(from, to undoKey) {
	was, written := maps.Clone(a.after), maps.Clone(a.written)
	a.delete(to)
	a.delete(from)
	a.set(to, was[from])
	for k, c := range was {
		if k.name == "items" && k.ownerKey() == from {
			a.after[undoKey{k.name, to.key, k.key}] = c
		}
	}
	for k := range written {
		if k.name == "items" && k.ownerKey() == from {
			a.written[undoKey{k.name, to.key, k.key}] = true
		}
	}
}

// run carries out an operation, and reports whether it succeeds.
func (a *undoAct) run(op undoOp, now int64) bool {
	k := op.undoKey
	c, exists := a.after[k]
	if _, ok := a.after[k.ownerKey()]; k.name == "items" && !ok {
		return false
	}
	switch to := (undoKey{k.name, k.owner, fmt.Sprint(op.n)}); {
	case k.name == "count":
		a.set(k, undoCell{n: c.n + op.n%2})
	case op.verb == "set" && k.name == "kv":
		a.set(k, undoCell{n: op.n})
	case op.verb == "set":
		a.set(k, undoCell{op.n, c.expires})
		return !a.after.clashes(k, a.after[k])
	case op.verb == "delete":
		a.delete(k)
	case op.verb == "expire" && exists:
		a.set(k, undoCell{c.n, min(op.n, 1) * (now + op.n)})
	case op.verb == "rename" && exists && to != k:
		a.rename(k, to)
	case op.verb == "remove":
		for x := range maps.Clone(a.after) {
			if x.name == k.name && x.owner == k.owner && x.key >= k.key {
				a.delete(x)
			}
		}
	}
	return op.verb != "fail"
}

// undoModel is the history of undoScript.
type undoModel struct {
	state undoState
	acts  []*undoAct
}

func (m *undoModel) add(a *undoAct, index core.Index, function, user string) {
	a.index, a.function, a.user = index, function, user
	m.state, m.acts = a.after, append(m.acts, a)
}

// pass deletes the rows that expire before an entry.
func (m *undoModel) pass(index core.Index, now int64) {
	a := newUndoAct(m.state)
	for k, c := range m.state {
		if c.expires != 0 && c.expires <= now {
			a.delete(k)
		}
	}
	if len(a.written) > 0 {
		m.add(a, index, "", "")
	}
}

func (a *undoAct) isIn(s Selection) bool {
	return a.function != "" && s.From <= a.index && a.index <= s.To &&
		(s.Command == "" || s.Command == a.function) && (s.User == "" || s.User == a.user)
}

func (a *undoAct) changes(k undoKey) bool { return a.before[k] != a.after[k] }

func (a *undoAct) isStepOf(s Selection) bool {
	return a.function == "@undo" && a.undoes.String() == s.String()
}

// first returns the position of the first act that a selection has, and that changes a row, or -1.
func (m *undoModel) first(s Selection, k undoKey) int {
	return slices.IndexFunc(m.acts, func(a *undoAct) bool { return a.isIn(s) && a.changes(k) })
}

// standing returns the acts from a position on that have written a row, and that no undo but s has
// taken back. A step takes the row back to the moment before an act that it undoes.
func (m *undoModel) standing(s Selection, k undoKey, from int) (acts []*undoAct) {
	before := map[int][]*undoAct{}
	for i := from; i < len(m.acts); i++ {
		a := m.acts[i]
		before[i] = acts
		isUndone := func(b *undoAct) bool {
			return b.isIn(a.undoes) && b.changes(k) && b.before[k] == a.after[k]
		}
		if at := slices.IndexFunc(m.acts[from:i], isUndone); a.listed[k] && !a.isStepOf(s) && at >= 0 {
			acts = before[from+at]
			if !a.isIn(s) {
				continue
			}
		}
		if a.written[k] || a.changes(k) || a.listed[k] {
			acts = append(slices.Clip(acts), a)
		}
	}
	return acts
}

// undoFate is what the history says of a row and a selection.
type undoFate struct {
	isTarget   bool     // a selected call has changed it
	want, left undoCell // before the first of those, and after the last that stands
	isBlocked  bool     // another has written it since, and that stands
	isRestored bool
	isFreed    bool // another has written it since, and that is taken back
}

// fate follows a row through the history. deletes says that the undo would delete it.
func (m *undoModel) fate(s Selection, k undoKey, deletes bool) (f undoFate) {
	at := m.first(s, k)
	if at < 0 {
		return f
	}
	f = undoFate{isTarget: true, want: m.acts[at].before[k], left: m.acts[at].before[k]}
	isOther := func(a *undoAct) bool { return !a.isIn(s) && !a.isStepOf(s) }
	for _, a := range m.standing(s, k, at) {
		if a.isIn(s) && a.changes(k) {
			f.left = a.after[k]
		}
		f.isRestored = f.isRestored || a.isStepOf(s) && a.listed[k]
		f.isBlocked = f.isBlocked || isOther(a)
	}
	if k.name == "items" {
		for _, a := range m.standing(s, k.ownerKey(), at) {
			f.isBlocked = f.isBlocked || isOther(a) && a.lives[k.ownerKey()]
			f.isRestored = f.isRestored || a.isStepOf(s) && a.after[k.ownerKey()] == undoCell{}
		}
	}
	for _, key := range []string{"1", "2", "3", "4"} {
		if deletes && k.name == "users" {
			inner := m.standing(s, undoKey{"items", k.key, key}, at)
			f.isBlocked = f.isBlocked || slices.ContainsFunc(inner, isOther)
		}
	}
	f.isFreed = !f.isBlocked && slices.ContainsFunc(m.acts[at:], func(a *undoAct) bool {
		return isOther(a) && a.blocks(k, deletes)
	})
	return f
}

// holds is the invariant of undoScript. Its commands do not keep it.
func (s undoState) holds() bool {
	sum := s[undoKey{name: "count"}].n
	for k, c := range s {
		if k.name == "kv" {
			sum += c.n
		}
	}
	return sum%4 != 3
}

// targets returns the rows that the selected calls have changed.
func (m *undoModel) targets(s Selection) map[undoKey]bool {
	all := map[undoKey]bool{}
	for _, a := range m.acts {
		for _, state := range []undoState{a.before, a.after} {
			for k := range state {
				if a.isIn(s) && a.before[k] != a.after[k] && !isKeptBy(s, k) {
					all[k] = true
				}
			}
		}
	}
	return all
}

func isKeptBy(s Selection, k undoKey) bool {
	return slices.Contains(s.Keep, k.name) || k.name == "items" && slices.Contains(s.Keep, "users")
}
