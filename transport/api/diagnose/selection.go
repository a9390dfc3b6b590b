package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// Listed is what a Selection reads of a machine.
type Listed struct {
	Name       string
	State      string // as in machine list
	IsDegraded bool   // one of Replicas does not answer
	Replicas   []core.NodeID
	Leader     core.NodeID
	Script     ScriptID
	Size       int64
}

// Selection filters and sorts the machines of machine list and of GET /v1/machines. The zero value
// selects all, with their names in the order of bytes, on which released programs may depend.
type Selection struct {
	filters    []filter
	order      order // nil: by the bytes of the name
	isReversed bool
	limit      int // zero: none
}

type (
	filter func(*Listed) bool
	order  func(a, b *Listed) int
)

// SelectionParameters are the names of the parameters of ParseSelection.
var SelectionParameters = []string{
	"name", "state", "node", "script", "version", "hash", "sort", "reverse", "limit",
}

// listedStates are the values of the parameter state.
var listedStates = []string{
	"leaderless", "unrestored", "unknown", "degraded", "creating", "moving", "dropping", "ready",
}

// orders has the values of the parameter sort. Each begins with what a reader looks for: the
// largest machines, the oldest versions, the worst states.
var orders = map[string]order{
	"name":    func(_, _ *Listed) int { return 0 }, // like all ties
	"size":    func(a, b *Listed) int { return cmp.Compare(b.Size, a.Size) },
	"version": func(a, b *Listed) int { return a.Script.compare(b.Script) },
	"leader":  func(a, b *Listed) int { return cmp.Compare(a.Leader, b.Leader) },
	"state":   func(a, b *Listed) int { return a.rank() - b.rank() },
}

// rank returns the place of the worst state of a machine in listedStates.
func (m *Listed) rank() int { return slices.IndexFunc(listedStates, m.hasState) }

func (m *Listed) hasState(state string) bool {
	return m.State == state || state == "degraded" && m.IsDegraded
}

// ParseSelection reads the SelectionParameters. value returns an empty string for one that is not
// given. The text of an error begins with the name of the parameter.
func ParseSelection(value func(name string) string) (s Selection, err error) {
	for _, name := range SelectionParameters {
		if text := value(name); text != "" {
			if want := s.set(name, text); want != "" {
				return Selection{}, fmt.Errorf("%s must be %s, got %.80q", name, want, text)
			}
		}
	}
	return s, nil
}

// set sets a parameter. If the text is invalid, set returns a description of the valid ones.
func (s *Selection) set(name, text string) (want string) {
	var ok bool
	var f filter
	switch name {
	case "name":
		want = "a name of lower-case letters, digits, - and _, or its beginning and a *"
		pattern := access.Machines{text}
		f, ok = func(m *Listed) bool { return pattern.Has(m.Name) }, pattern.Check() == nil
	case "state":
		want = "one or more of " + strings.Join(listedStates, ", ")
		f, ok = stateFilter(text)
	case "node":
		want = "the id of a node"
		id, err := strconv.ParseUint(text, 10, 64)
		f = func(m *Listed) bool { return slices.Contains(m.Replicas, core.NodeID(id)) }
		ok = err == nil && id > 0
	case "script":
		f, ok = func(m *Listed) bool { return m.Script.Name == text }, true
	case "version":
		want = "a number, which may follow <, <=, >, >= or !="
		f, ok = versionFilter(text)
	case "hash":
		want = "hexadecimal digits"
		f, ok = hashFilter(text)
	case "sort":
		want = "one of " + strings.Join(slices.Sorted(maps.Keys(orders)), ", ")
		s.order, ok = orders[text]
	case "reverse":
		want = "true or false"
		s.isReversed, ok = text == "true", text == "true" || text == "false"
	case "limit":
		want = "a positive number"
		n, err := strconv.Atoi(text)
		s.limit, ok = n, err == nil && n > 0
	}
	if !ok {
		return want
	}
	if f != nil {
		s.filters = append(s.filters, f)
	}
	return ""
}

func stateFilter(text string) (_ filter, ok bool) {
	var states []string
	for state := range strings.SplitSeq(text, ",") {
		if !slices.Contains(listedStates, state) {
			return nil, false
		}
		if !slices.Contains(states, state) {
			states = append(states, state)
		}
	}
	return func(m *Listed) bool { return slices.ContainsFunc(states, m.hasState) }, true
}

// relations has the results of cmp.Compare that satisfy each operator.
var relations = map[string][]int{
	"": {0}, "=": {0}, "<": {-1}, "<=": {-1, 0}, ">": {1}, ">=": {0, 1}, "!=": {-1, 1},
}

// versionFilter returns a filter that no machine passes whose script is unknown.
func versionFilter(text string) (_ filter, ok bool) {
	number := strings.TrimLeft(text, "<>=!")
	results, ok := relations[text[:len(text)-len(number)]]
	version, err := strconv.Atoi(strings.TrimPrefix(number, "v"))
	return func(m *Listed) bool {
		return m.Script.Hash != "" && slices.Contains(results, cmp.Compare(m.Script.Version, version))
	}, ok && err == nil
}

// hashFilter takes the beginning of a hash, or more digits than a status has.
func hashFilter(text string) (_ filter, ok bool) {
	hex := strings.TrimPrefix(strings.ToLower(text), hashPrefix)
	return func(m *Listed) bool {
		hash := m.Script.Hash
		return hash != "" && (strings.HasPrefix(hash, hex) || strings.HasPrefix(hex, hash))
	}, hex != "" && strings.Trim(hex, "0123456789abcdef") == ""
}

// Select returns the machines that a selection shows, which is never nil, and all that pass its
// filters. Machines that are equal in its order are sorted by CompareNames, with the default one
// first.
func Select[M any](s Selection, all []M, listed func(M) Listed) (shown []M, matched []Listed) {
	type row struct {
		*Listed
		at int
	}
	var rows []row
	for i := range all {
		m := listed(all[i])
		if !slices.ContainsFunc(s.filters, func(passes filter) bool { return !passes(&m) }) {
			rows, matched = append(rows, row{&m, i}), append(matched, m)
		}
	}
	slices.SortFunc(rows, func(a, b row) int {
		if s.order == nil {
			return cmp.Or(strings.Compare(a.sortName(), b.sortName()), a.at-b.at)
		}
		return cmp.Or(s.order(a.Listed, b.Listed), CompareNames(a.sortName(), b.sortName()), a.at-b.at)
	})
	if s.isReversed {
		slices.Reverse(rows)
	}
	shown = make([]M, min(len(rows), cmp.Or(s.limit, len(rows))))
	for i := range shown {
		shown[i] = all[rows[i].at]
	}
	return shown, matched
}

func (m *Listed) sortName() string {
	if m.Name == core.DefaultMachine {
		return ""
	}
	return m.Name
}

// CompareNames compares names in natural order, in which runs of digits count as numbers: tenant-9
// is before tenant-10. Only equal names give zero.
func CompareNames(a, b string) int {
	x, y := a, b
	for x != "" && y != "" {
		restX, restY := strings.TrimLeft(x, digits), strings.TrimLeft(y, digits)
		if len(restX) == len(x) || len(restY) == len(y) {
			if x[0] != y[0] {
				return cmp.Compare(x[0], y[0])
			}
			x, y = x[1:], y[1:]
			continue
		}
		m := strings.TrimLeft(x[:len(x)-len(restX)], "0")
		n := strings.TrimLeft(y[:len(y)-len(restY)], "0")
		if c := cmp.Or(cmp.Compare(len(m), len(n)), strings.Compare(m, n)); c != 0 {
			return c
		}
		x, y = restX, restY
	}
	return cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(a, b))
}

const digits = "0123456789"
