package diagnose

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

const (
	// mixedFor is how long two scripts may run side by side in a fleet before that is a finding. A
	// push to 1,000 machines takes about a minute.
	mixedFor = 15 * time.Minute
	// minFleet is the number of machines from which on a common beginning of their names makes them a
	// fleet. Fewer may be stages of one application, such as shop-test and shop-live.
	minFleet = 5
)

var causeVersionsDiffer = declareCause(cause{
	name: "script_versions_differ", severity: Warning, subject: subjectScripts,
	page:  "docs/operate/tenants.md#a-tenant-that-has-missed-a-version",
	scope: ofMachine,
	meaning: "Machines that share a script have run different versions or sources of it " +
		"for 15 minutes.",
})

// scripted is a machine whose script is known.
type scripted struct {
	name, like string
	script     ScriptID
	age        time.Duration // it has run the script at least this long
}

// differentVersions detects fleets in which a push has not reached all machines.
func differentVersions(v *View) (list []Finding) {
	var all []scripted
	for _, m := range v.machines {
		if s := v.scriptOf(m); s.script.Hash != "" {
			all = append(all, s)
		}
	}
	for _, fleet := range fleetsOf(all) {
		if age := mixedSince(fleet); age >= mixedFor {
			list = append(list, v.mixedFleet(fleet, age))
		}
	}
	return list
}

// scriptOf returns the script of the newest replica of a machine. Each node counts the age from its
// own start, so the greatest age counts.
func (v *View) scriptOf(m *machine) scripted {
	s := scripted{name: m.group.Name, like: m.group.Like}
	if m.newest == nil {
		return s
	}
	newest := m.newest.Group
	s.script = ParseScriptID(newest.Machine)
	for _, r := range m.answered() {
		if r.Group.Machine == newest.Machine && r.Group.Installed == newest.Installed {
			one := v.surveyed[replicaID{m.group.ID, r.ID}]
			s.age = max(s.age, time.Duration(one.ScriptAgeMS)*time.Millisecond)
		}
	}
	return s
}

// stem returns a name up to its first - or _, or else without its last digits. It is empty if the
// name has none of them.
func stem(name string) string {
	if at := strings.IndexAny(name, "-_"); at >= 0 {
		return name[:at+1]
	}
	if rest := strings.TrimRight(name, digits); rest != name {
		return rest
	}
	return ""
}

// fleetsOf partitions machines into fleets, and keeps their order. Machines belong together if
// their scripts have one name, and one was created like the other, both like a third, or at least
// minFleet share their stem. Unrelated applications may all run kv, so the name is not enough.
func fleetsOf(all []scripted) (fleets [][]scripted) {
	type key struct{ script, name string } // the name of a machine, or a stem and a *
	parents, sizes := map[key]key{}, map[key]int{}
	var root func(key) key
	root = func(k key) key {
		if parent, ok := parents[k]; ok {
			parents[k] = root(parent)
			return parents[k]
		}
		return k
	}
	join := func(a, b key) {
		if a, b = root(a), root(b); a != b {
			parents[a] = b
		}
	}
	for _, m := range all {
		sizes[key{m.script.Name, stem(m.name) + "*"}]++
	}
	for _, m := range all {
		own, ofStem := key{m.script.Name, m.name}, key{m.script.Name, stem(m.name) + "*"}
		if ofStem.name != "*" && sizes[ofStem] >= minFleet {
			join(own, ofStem)
		}
		if m.like != "" {
			join(own, key{m.script.Name, m.like})
		}
	}
	at := map[key]int{}
	for _, m := range all {
		k := root(key{m.script.Name, m.name})
		if _, ok := at[k]; !ok {
			at[k], fleets = len(fleets), append(fleets, nil)
		}
		fleets[at[k]] = append(fleets[at[k]], m)
	}
	return fleets
}

// mixedSince returns a time for which a fleet has certainly run two scripts without a break.
func mixedSince(fleet []scripted) (age time.Duration) {
	oldest := slices.MaxFunc(fleet, func(a, b scripted) int { return cmp.Compare(a.age, b.age) })
	for _, m := range fleet {
		if m.script != oldest.script {
			age = max(age, m.age)
		}
	}
	return age
}

// mixedFleet returns the finding about a fleet. Its machines are those that lack the newest script:
// of the sources with the highest version, the most common one.
func (v *View) mixedFleet(fleet []scripted, age time.Duration) Finding {
	running := map[ScriptID][]string{}
	for _, m := range fleet {
		running[m.script] = append(running[m.script], m.name)
	}
	scripts := slices.SortedFunc(maps.Keys(running), func(a, b ScriptID) int {
		return cmp.Or(cmp.Compare(b.Version, a.Version), len(running[b])-len(running[a]), a.compare(b))
	})
	newest := scripts[0]
	f := finding(Warning, causeVersionsDiffer, nil, "%d machines have run different versions of the "+
		"script %s for at least %v", len(fleet), newest.Name, age.Truncate(time.Minute))
	for _, s := range scripts[:min(len(scripts), maxNamed)] {
		slices.SortFunc(running[s], CompareNames)
		f.saw("%s runs on %s", s.label(), machineNames(running[s]))
	}
	if n := len(scripts) - maxNamed; n > 0 {
		f.saw("and %s", english.Plural(n, "more version", ""))
	}
	for _, m := range fleet {
		if m.script != newest {
			f.Machines = append(f.Machines, m.name)
		}
	}
	purpose := quote.Sprintf("with version %d in FILE", newest.Version)
	if scripts[1].Version == newest.Version { // no push replaces a source by one of equal version
		purpose = quote.Sprintf("with a version above %d in FILE", newest.Version)
		newest = ScriptID{}
	}
	target := fleet[slices.IndexFunc(fleet, func(m scripted) bool { return m.script != newest })].name
	if v.isPatternOf(fleet, stem(target)) {
		target = stem(target) + "*"
	}
	f.advise(run("tidelock script push FILE --on-machine %s", target).saying("%s", purpose))
	return f
}

// isPatternOf reports whether several machines begin with a prefix, and all of them are in a fleet.
// A machine whose script is unknown now is taken to be.
func (v *View) isPatternOf(fleet []scripted, prefix string) bool {
	if strings.HasPrefix(core.DefaultMachine, prefix) {
		return false
	}
	n := 0
	for _, m := range v.machinesFrom(prefix) {
		if !strings.HasPrefix(m.group.Name, prefix) {
			break
		}
		_, isInFleet := slices.BinarySearchFunc(fleet, m.group.Name, func(s scripted, name string) int {
			return strings.Compare(s.name, name)
		})
		n++
		if !isInFleet && m.newest != nil {
			return false
		}
	}
	return n > 1
}
