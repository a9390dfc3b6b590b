package session

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// MaxCommandsBytes bounds the JSON of Commands.
const MaxCommandsBytes = 1 << 20

// Commands says which commands of a core.CommandLister are enabled. It is the content of a stamp
// access.OfCommands, and replaces the Commands before it. Until the first, the machine gets every
// call. The JSON form is part of the formats of the log and of snapshots.
//
// A call is judged when it is applied, after its session or key was looked up. So the result
// follows from the log alone, and a repeated call that has run before is never refused.
type Commands struct {
	Number  uint64   `json:"number"`            // 1 for the first, 2 for the next
	Machine string   `json:"machine"`           // its name, for the failures of calls
	Enabled []string `json:"enabled,omitempty"` // sorted

	// Waiting has the commands that only some nodes have, each with the nodes that have not reported
	// it.
	Waiting map[string][]core.NodeID `json:"waiting,omitempty"`
	// Suspended has the waiting commands that were enabled before, sorted.
	Suspended []string `json:"suspended,omitempty"`
}

// IsEnabled reports whether calls of a command run.
func (c *Commands) IsEnabled(name string) bool {
	_, ok := slices.BinarySearch(c.Enabled, name)
	return ok
}

// Has reports whether a command is enabled or waiting.
func (c *Commands) Has(name string) bool { return c.IsEnabled(name) || len(c.Waiting[name]) > 0 }

// refusal returns the failure of a call of a command that is not enabled. Sessions record it, so
// its text must never change.
func (c *Commands) refusal(name string) core.Result {
	if nodes := c.Waiting[name]; len(nodes) > 0 {
		return failure(core.CodeNotEnabled, fmt.Sprintf("the command %.64q of %s is not enabled yet; "+
			"run %s with a binary that has it", name, c.Machine, listNodes(nodes)))
	}
	return failure("unknown_command", fmt.Sprintf("%s has no command %.64q; it has: %s",
		c.Machine, name, strings.Join(c.Enabled, ", ")))
}

// listNodes returns a text such as "node 1" or "nodes 1, 3".
func listNodes(ids []core.NodeID) string {
	list := make([]string, len(ids))
	for i, id := range ids {
		list[i] = fmt.Sprint(uint64(id))
	}
	if len(list) == 1 {
		return "node " + list[0]
	}
	return "nodes " + strings.Join(list, ", ")
}

func decodeCommands(data []byte) (*Commands, error) {
	c := new(Commands)
	if err := strictjson.Decode(data, c, MaxCommandsBytes); err != nil {
		return nil, fmt.Errorf("list of commands: %w", err)
	}
	if c.Number == 0 || !slices.IsSorted(c.Enabled) {
		return nil, fmt.Errorf("list of commands: number %d is zero, or the list is not sorted", c.Number)
	}
	return c, nil
}

// Commands returns the enabled commands, or nil if the log has not listed any. It may be called
// from any goroutine, and the result must not be changed.
func (m *Machine) Commands() *Commands { return m.commands.Load() }

// setCommands replaces the commands by c, which may be nil.
func (m *Machine) setCommands(c *Commands) {
	m.commands.Store(c)
	m.commandsDigest = 0
	if c != nil {
		m.commandsDigest = strictjson.Digest(c)
	}
}

// applyCommands applies the content of a stamp access.OfCommands. Nothing may be staged.
func (m *Machine) applyCommands(content []byte) core.Result {
	next, err := decodeCommands(content)
	if err != nil {
		return failure(access.CodeInvalid, "the entry has no valid list of commands")
	}
	number := uint64(1)
	if c := m.Commands(); c != nil {
		number = c.Number + 1
	}
	if next.Number != number {
		return failure(access.CodeInvalid, "the list of commands is outdated")
	}
	m.setCommands(next)
	return core.Result{}
}

// applyEnabled passes the staged calls of enabled commands to the inner machine, and refuses the
// others. Errors: core.ErrLacksCommand, and those of the machine.
func (m *Machine) applyEnabled(c *Commands) (results []core.Result, err error) {
	lister := m.contract.CommandLister
	if lister == nil {
		return nil, fmt.Errorf("%w: the cluster checks the commands of %s, but the machine of this "+
			"binary does not list its commands; run the binary that the other nodes run",
			core.ErrLacksCommand, c.Machine)
	}
	results, lo := m.results[:0], 0
	for i := range m.staged {
		switch name := lister.CommandName(m.staged[i].Data); {
		case name == "":
		case !c.IsEnabled(name):
			if results, err = m.applyRange(results, lo, i); err != nil {
				return results, err
			}
			results, lo = append(results, c.refusal(name)), i+1
		case !m.runnable[name]:
			return nil, fmt.Errorf("%w: entry %d calls the command %.64q of %s, which this binary "+
				"lacks; run a binary that has it", core.ErrLacksCommand, m.staged[i].Index, name, c.Machine)
		}
	}
	return m.applyRange(results, lo, len(m.staged))
}

// runnableOf returns the set of the commands of a machine, which may be nil.
func runnableOf(lister core.CommandLister) map[string]bool {
	if lister == nil {
		return nil
	}
	set := map[string]bool{}
	for _, name := range lister.Commands() {
		set[name] = true
	}
	return set
}

// WithoutCommands is WithoutBound for the enabled commands, which versions before
// core.LevelCommands cannot read.
func (s *snapshot) WithoutCommands() core.Snapshot {
	rest := *s
	rest.commands = nil
	return &rest
}

// appendCommands appends the part of a snapshot that has the commands, if there are any.
func (s *snapshot) appendCommands(dst []byte) []byte {
	if s.commands == nil {
		return dst
	}
	bounds := uint64(0)
	if s.standing.bound != nil {
		bounds = 1
	}
	return binary.AppendUvarint(appendBytes(dst, strictjson.Encode(s.commands)), bounds)
}

// commands reads the commands of a snapshot, and whether a bound follows them.
func (d *decoder) commands() *Commands {
	if !d.hasCommands {
		return nil
	}
	c, err := decodeCommands(d.lengthPrefixed(MaxCommandsBytes))
	d.setErr(err)
	d.hasBound = d.uvarint(1) == 1
	return c
}
