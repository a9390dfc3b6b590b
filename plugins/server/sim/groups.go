package sim

import (
	"fmt"
	"slices"
	"strings"
)

// groups holds the groups of fault kinds. A group extends to the first kind of the next one.
var groups = []struct {
	name  string
	first FaultKind
}{
	{"network", FaultDelay}, {"process", FaultKill}, {"clock", FaultDrift}, {"disk", FaultReadError},
	{"membership", FaultJoin},
}

// Groups returns the names of the groups of faults.
func Groups() []string {
	var names []string
	for _, g := range groups {
		names = append(names, g.name)
	}
	return names
}

// Group returns the name of the group.
func (k FaultKind) Group() string {
	switch k { // these follow the other kinds, which keep their numbers
	case FaultCrawl:
		return FaultLatency.Group()
	case FaultNoMemory:
		return FaultSlowApply.Group()
	}
	name := ""
	for _, g := range groups {
		if k >= g.first {
			name = g.name
		}
	}
	return name
}

// FaultKinds returns the kinds of a group, or the single kind of that name, in which hyphens may
// replace spaces.
func FaultKinds(name string) ([]FaultKind, error) {
	var kinds []FaultKind
	for k := FaultKind(1); k < faultKinds; k++ {
		if k.Group() == name || strings.ReplaceAll(k.String(), " ", "-") ==
			strings.ReplaceAll(name, " ", "-") {
			kinds = append(kinds, k)
		}
	}
	if len(kinds) == 0 {
		return nil, fmt.Errorf("unknown faults %q; choose from %s, or single kinds such as power-cut",
			name, strings.Join(Groups(), ", "))
	}
	return kinds, nil
}

// Of returns the faults of the given kinds.
func (s Schedule) Of(kinds []FaultKind) Schedule {
	only := Schedule{}
	for _, f := range s {
		if slices.Contains(kinds, f.Kind) {
			only = append(only, f)
		}
	}
	return only
}
