package deploys

import (
	"maps"
	"slices"
)

const (
	initialFee = 2
	maxHistory = 8
	maxInEntry = 10_000
	largeRows  = maxInEntry + 50
)

// order is what a user has written. It does not depend on the form in which it is stored.
type order struct {
	euros    int64
	hasPhone bool
	typed    []int // the notes that are not empty
}

// model is what a machine must hold. It shares no code with the machine.
type model struct {
	runs    *release
	history []*release // the newest first
	orders  map[int]order
	fee     int64    // zero: the machine has never had it
	carts   int      // also while they are hidden
	alarms  []string // the migrations whose timers are pending
}

// cause is a reason to refuse a change, as the words that the refusal has.
type cause string

const (
	lowVersion   cause = "a higher version"
	edited       cause = "differs from the one"
	diverged     cause = "has applied"
	unknownWork  cause = "from before migrations"
	retired      cause = "retired"
	loses        cause = " loses "
	leaves       cause = "the reverse of"
	undeclared   cause = "does not declare"
	seedsRows    cause = "to an empty machine"
	noWayBack    cause = "one-way"
	rollbackLoss cause = "the rollback loses"
	tooLarge     cause = "one entry takes at most"
	oldFunctions cause = "migrate"
)

func (m *model) clone() *model {
	c := *m
	c.orders, c.alarms = maps.Clone(m.orders), slices.Clone(m.alarms)
	return &c
}

func (m *model) any(f func(key int, o order) bool) bool {
	for key, o := range m.orders {
		if f(key, o) {
			return true
		}
	}
	return false
}

// isScaledBy reports whether a migration changes an amount of the machine.
func (m *model) isScaledBy(s migration) bool {
	return s.kind == scalesFee && m.fee != 0 ||
		m.any(func(key int, _ order) bool { return s.scalings(key) > 0 })
}

// between returns the migrations that the data of later has, and that of earlier lacks. If the
// lists do not tell, it returns why.
func between(earlier, later *release) ([]migration, []cause) {
	named := func(r *release) []migration {
		return slices.DeleteFunc(slices.Clone(r.list()), func(s migration) bool { return s.since > 0 })
	}
	has, wants := named(earlier), named(later)
	for i, s := range has {
		if i >= len(wants) || s.work != wants[i].work {
			return nil, []cause{edited, diverged}
		}
	}
	old := slices.IndexFunc(later.list(), func(s migration) bool {
		return s.since == 0 || s.since > earlier.version
	})
	if old < 0 {
		old = len(later.list())
	}
	needsSince := later.version != earlier.version+1 || oldFields[earlier.version] != ""
	if earlier.isOld && old == 0 && needsSince {
		return nil, []cause{unknownWork}
	}
	return later.list()[old+len(has):], nil
}

// push returns the machine after a push, or all causes to refuse it. If assumed is not negative,
// the operator states that the data has had so many migrations of the list.
func (m *model) push(r *release, assumed int) (_ *model, causes []cause) {
	if r.version <= m.runs.version {
		return nil, []cause{lowVersion}
	}
	next := m.clone()
	next.history = append([]*release{m.runs}, m.history...)
	next.history = next.history[:min(len(next.history), maxHistory)]
	pending, causes := between(m.runs, r)
	if assumed >= 0 {
		pending, causes, next.history = r.list()[assumed:], nil, nil
	}
	for _, s := range pending {
		causes = append(causes, next.apply(s)...)
	}
	if m.runs.hasCarts && !r.hasCarts && next.carts > 0 {
		causes = append(causes, undeclared)
	}
	if m.runs.hasFee && !r.hasFee {
		if m.fee != initialFee {
			causes = append(causes, undeclared)
		}
		next.fee = 0
	}
	next.switchTo(r)
	return next, causes
}

// apply applies one migration, and returns the causes to refuse it.
func (m *model) apply(s migration) []cause {
	_, hasFirst := m.orders[1]
	switch {
	case s.id != "":
		return []cause{retired}
	case s.kind == seeds:
		return []cause{seedsRows}
	case s.reverse == idle && (s.kind == addsNote && len(m.orders) > 0 ||
		s.kind == setsAlarm && hasFirst):
		return []cause{leaves}
	case s.reverse != right && !s.discards && m.isScaledBy(s):
		return []cause{loses, leaves}
	case s.kind == erases:
		if !s.discards && m.any(func(_ int, o order) bool { return o.hasPhone }) {
			return []cause{loses}
		}
		for key, o := range m.orders {
			m.orders[key] = order{euros: o.euros, typed: o.typed}
		}
	case s.kind == setsAlarm && hasFirst:
		m.alarms = append(m.alarms, s.name)
	case s.kind == dropsCarts:
		m.carts = 0
	}
	return nil
}

// rollBack returns the machine after a rollback, or all causes to refuse it.
func (m *model) rollBack(to *release, discard []string) (_ *model, causes []cause) {
	if m.runs.isOld && m.runs.version > 1 {
		return nil, []cause{oldFunctions}
	}
	next := m.clone()
	next.history = slices.DeleteFunc(slices.Clone(m.history), func(r *release) bool {
		return r.version >= to.version
	})
	pending, causes := between(to, m.runs)
	for _, s := range slices.Backward(pending) {
		causes = append(causes, next.reverse(s, discard)...)
		if s.hasConvert() && len(m.orders) > maxInEntry { // unless its conversion still runs
			causes = append(causes, tooLarge)
		}
	}
	next.switchTo(to)
	return next, causes
}

// reverse reverses one migration, and returns the causes to refuse that.
func (m *model) reverse(s migration, discard []string) []cause {
	_, hasFirst := m.orders[1]
	switch {
	case s.id != "":
		return []cause{retired}
	case s.reverse == oneWay:
		return []cause{noWayBack}
	case s.reverse == idle && m.isScaledBy(s):
		return []cause{rollbackLoss}
	case s.kind == addsNote:
		if !slices.Contains(discard, "orders."+s.field()) &&
			m.any(func(_ int, o order) bool { return slices.Contains(o.typed, s.note) }) {
			return []cause{rollbackLoss}
		}
		for key, o := range m.orders {
			o.typed = slices.DeleteFunc(slices.Clone(o.typed), func(n int) bool { return n == s.note })
			m.orders[key] = o
		}
	case s.kind == setsAlarm: // a new timer would have another id
		isSet := slices.Contains(m.alarms, s.name)
		if (hasFirst || isSet) && !slices.Contains(discard, "alarms") ||
			hasFirst != isSet && !slices.Contains(discard, "@timers") {
			return []cause{rollbackLoss}
		}
		m.alarms = slices.DeleteFunc(m.alarms, func(name string) bool { return name == s.name })
	}
	return nil
}

func (m *model) switchTo(r *release) {
	m.runs = r
	if r.hasFee && m.fee == 0 {
		m.fee = initialFee
	}
}

// all returns what the query all must answer.
func (m *model) all() map[string]any {
	orders := []any{}
	for _, key := range slices.Sorted(maps.Keys(m.orders)) {
		orders = append(orders, []any{int64(key), m.runs.row(key, m.orders[key])})
	}
	all := map[string]any{"orders": orders, "alarms": int64(len(m.alarms))}
	if m.runs.hasFee {
		all["fee"] = m.runs.fee(m.fee)
	}
	if m.runs.hasCarts {
		all["carts"] = int64(m.carts)
	}
	return all
}
