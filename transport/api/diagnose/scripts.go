package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// hashPrefix precedes the hash in core.GroupStatus.Machine.
const hashPrefix = "sha256:"

// ScriptID identifies the script of a machine. The zero value stands for an unknown one, or for a
// machine in Go. Its JSON form is stable.
type ScriptID struct {
	Name    string `json:"script_name,omitempty"`
	Version int    `json:"script_version,omitempty"`
	Hash    string `json:"script_hash,omitempty"` // the first hexadecimal digits of its SHA-256
}

// ParseScriptID reads a core.GroupStatus.Machine such as "kv v4 sha256:543df98c1803", which nodes
// of all versions report. Any other text gives the zero value.
func ParseScriptID(text string) (s ScriptID) {
	s.Name, s.Version, s.Hash = wire.ParseScript(text)
	return s
}

func (s ScriptID) compare(o ScriptID) int {
	return cmp.Or(strings.Compare(s.Name, o.Name), cmp.Compare(s.Version, o.Version),
		strings.Compare(s.Hash, o.Hash))
}

// label is the inverse of ParseScriptID.
func (s ScriptID) label() string {
	return fmt.Sprintf("%s v%d %s%s", s.Name, s.Version, hashPrefix, s.Hash)
}

// ScriptCount is the number of machines that run a script. Its JSON form is stable.
type ScriptCount struct {
	ScriptID
	Machines int `json:"machines"`
}

// CountScripts counts the machines of each known script, the most common first. The result is never
// nil.
func CountScripts(machines []Listed) []ScriptCount {
	counts := map[ScriptID]int{}
	for _, m := range machines {
		if m.Script.Hash != "" {
			counts[m.Script]++
		}
	}
	list := []ScriptCount{}
	for s, n := range counts {
		list = append(list, ScriptCount{s, n})
	}
	slices.SortFunc(list, func(a, b ScriptCount) int {
		return cmp.Or(b.Machines-a.Machines, a.compare(b.ScriptID))
	})
	return list
}
