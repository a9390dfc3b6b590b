package garbage

import (
	"path"
	"slices"
	"strings"
)

// hierarchy is a mounted tree of control groups with memory limits: of version 2, or of the memory
// controller of version 1.
type hierarchy struct {
	top   string   // where it is mounted
	root  string   // the group that is mounted there
	files []string // the files with the limits of a group
}

// controlGroups returns the limits of the process's group and of all groups above it, which hold
// for it as well.
func (s system) controlGroups() (limits []Limit) {
	v1, v2 := s.groupsOfProcess()
	for _, h := range s.hierarchies() {
		group := v2
		if len(h.files) == 1 {
			group = v1
		}
		for _, dir := range h.dirs(group) {
			for _, name := range h.files {
				file := path.Join(dir, name)
				limits = append(limits, Limit{number(s.read(file)), file})
			}
		}
		if len(h.files) == 1 { // the only trace of the groups above the mount
			stat := path.Join(h.top, "memory.stat")
			limits = append(limits, Limit{s.field(stat, "hierarchical_memory_limit "), stat})
		}
	}
	return limits
}

// groupsOfProcess returns the paths of the process's groups in versions 1 and 2.
func (s system) groupsOfProcess() (v1, v2 string) {
	for line := range strings.Lines(s.read("proc/self/cgroup")) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // number:controllers:path
		switch {
		case len(parts) < 3:
		case parts[1] == "":
			v2 = parts[2]
		case slices.Contains(strings.Split(parts[1], ","), "memory"):
			v1 = parts[2]
		}
	}
	return v1, v2
}

// hierarchies finds where groups are mounted: see proc_pid_mountinfo(5).
func (s system) hierarchies() (found []hierarchy) {
	for line := range strings.Lines(s.read("proc/self/mountinfo")) {
		mount, source, _ := strings.Cut(line, " - ")
		where, what := strings.Fields(mount), strings.Fields(source)
		if len(where) < 5 || len(what) < 3 {
			continue
		}
		h := hierarchy{top: where[4], root: where[3]}
		switch {
		case what[0] == "cgroup2":
			h.files = []string{"memory.max", "memory.high"}
		case what[0] == "cgroup" && slices.Contains(strings.Split(what[2], ","), "memory"):
			h.files = []string{"memory.limit_in_bytes"}
		default:
			continue
		}
		found = append(found, h)
	}
	return found
}

// dirs returns the directories of a group and of those above it. In a container, the mount may have
// the process's own group at the top, while its path is that of the host.
func (h hierarchy) dirs(group string) []string {
	below, ok := strings.CutPrefix(group, strings.TrimSuffix(h.root, "/"))
	if !ok || strings.HasPrefix(group, "/..") {
		below = ""
	}
	dirs := []string{h.top}
	for _, name := range strings.Split(strings.Trim(below, "/"), "/") {
		if name != "" {
			dirs = append(dirs, path.Join(dirs[len(dirs)-1], name))
		}
	}
	return dirs
}
