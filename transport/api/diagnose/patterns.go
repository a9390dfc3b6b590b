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
	patterns, targets := map[fault]string{}, map[fault][]string{}
	for k, names := range machines {
		patterns[k] = v.patternOfScript(slices.Compact(names), k.script)
		if patterns[k] != "" {
			targets[k] = v.rollbackTarget(names, patterns[k], k.script)
		}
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
			case c[2] == "rollback" && targets[k] != nil:
				return slices.Concat(c[:3], targets[k], []string{"--on-machine", patterns[k]})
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

// rollbackTarget returns the flag and the value by which a rollback undoes the last change of some
// machines that run a script. If none of them tells that change, as after a sign-up, the others of
// the pattern do. It returns nil if the change is unknown, or is not the same for all.
func (v *View) rollbackTarget(names []string, pattern string, script ScriptID) []string {
	var own, others []string
	prefix := strings.TrimSuffix(pattern, "*")
	for _, m := range v.machinesFrom(prefix) {
		if !strings.HasPrefix(m.group.Name, prefix) {
			break
		}
		s, target := v.scriptOf(m), ""
		switch {
		case s.script != script || s.previous == 0:
			continue
		case s.upgradedFrom != 0:
			target = "--to-language " + strconv.Itoa(int(s.upgradedFrom))
		case s.previous < script.Version:
			target = "--to " + strconv.Itoa(script.Version-1)
		}
		if slices.Contains(names, s.name) {
			own = append(own, target)
		} else {
			others = append(others, target)
		}
	}
	if own == nil {
		own = others
	}
	if own = slices.Compact(own); len(own) != 1 || own[0] == "" {
		return nil
	}
	return strings.Fields(own[0])
}
