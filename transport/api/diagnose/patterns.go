package diagnose

import (
	"slices"
	"strconv"
	"strings"
)

// adviseByPattern makes a rollback or an upgrade act on a pattern where several machines that run
// one script have findings of one cause. scripts has the script of each machine with a finding.
func (v *View) adviseByPattern(findings []Finding, scripts map[string]ScriptID) {
	type fault struct {
		cause  string
		script ScriptID
	}
	faultOf := func(f *Finding) fault { return fault{f.Cause, scripts[f.Machines[0]]} }
	machines := map[fault][]string{}
	for i := range findings {
		k := faultOf(&findings[i])
		machines[k] = append(machines[k], findings[i].Machines...)
	}
	patterns := map[fault]string{}
	for k, names := range machines {
		patterns[k] = v.patternOfScript(slices.Compact(names), k.script)
	}
	for i := range findings {
		k := faultOf(&findings[i])
		if patterns[k] == "" {
			continue
		}
		findings[i].rewrite(func(c []string) []string {
			switch {
			case len(c) != 5 || c[1] != "script": // the last two words name the machine
			case c[2] == "upgrade":
				return append(c[:4], patterns[k])
			case c[2] == "rollback" && k.script.Version > 1:
				return append(c[:3], "--to", strconv.Itoa(k.script.Version-1), "--on-machine", patterns[k])
			}
			return c
		})
	}
}

// patternOfScript returns a pattern for several machines that run a script, or nothing. It matches
// no machine that is known to run another script, or a later version.
func (v *View) patternOfScript(names []string, script ScriptID) string {
	pattern := patternFor(names)
	if len(names) == 1 || script.Hash == "" {
		return ""
	}
	prefix := strings.TrimSuffix(pattern, "*")
	for _, m := range v.machinesFrom(prefix) {
		if !strings.HasPrefix(m.group.Name, prefix) {
			break
		}
		s := v.scriptOf(m).script
		if s.Hash != "" && (s.Name != script.Name || s.Version > script.Version) {
			return ""
		}
	}
	return pattern
}
